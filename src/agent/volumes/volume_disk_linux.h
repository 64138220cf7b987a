/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Volumes on Linux' file systems: folders, files that change all at once, file systems in memory,
 * paths that stay inside, removal of whatever a container left.
 *
 * Files of a volume stand in a folder of their own whose name changes with its content; what a
 * reader opens is a chain of links, and the middle one is replaced in one step:
 *
 *   volume/key ─▶ ..data/key        volume/..data ─▶ ..1a2b3c4d        volume/..1a2b3c4d/key
 *
 * Thread   any; blocks.
 * Limit    paths of VOLUMES_PATH_MAX bytes.
 */
#ifndef AGENT_VOLUMES_VOLUME_DISK_LINUX_H
#define AGENT_VOLUMES_VOLUME_DISK_LINUX_H

#include "agent/volumes/volume_plan.h"

#define VOLUME_NO_GROUP (-1)

/* Make the folder with these permission bits, for the group `group` (VOLUME_NO_GROUP: none). One
 * that is there is left as it is. */
MUST_USE enum err volume_disk_folder(
    const char *path, uint32_t mode, int64_t group, struct error *error);

/* The same as a file system in memory of at most `size_max` bytes (0: the kernel's default); one
 * that is mounted is left as it is. */
MUST_USE enum err volume_disk_memory(
    const char *path, uint64_t size_max, uint32_t mode, int64_t group, struct error *error);

/* The same as a file system of huge pages of `page_size` bytes. */
MUST_USE enum err volume_disk_huge_pages(const char *path, int64_t page_size, uint64_t size_max,
    uint32_t mode, int64_t group, struct error *error);

/* Have the folder `path`, which exists, show these files and no others. Nothing is touched where
 * it shows them already. */
MUST_USE enum err volume_disk_files(const char *path, const struct volume_file *files, size_t count,
    int64_t group, struct error *error);

/* Create the mount point `below`, a relative path, in a volume of volume_disk_files(). It survives
 * updates of the files. It is a file if `source` is one, and a directory if `source` is NULL. */
MUST_USE enum err volume_disk_mount_point(
    const char *path, const char *below, const char *source, struct error *error);

/* Check, or make, what a hostPath of this type asks for. ERR_NOT_FOUND, ERR_CONFLICT: it is not. */
MUST_USE enum err volume_disk_host_path(const char *path, const char *type, struct error *error);

/* Mount what `sub_path` names inside of `root` at `target`, which is made; where it is missing it
 * becomes a folder. No link leads out of `root`, not even one that changes meanwhile. A mount that
 * is there already is replaced. ERR_FORBIDDEN: it leads outside. */
MUST_USE enum err volume_disk_sub_path(
    const char *root, const char *sub_path, const char *target, struct error *error);

/* Whether something is mounted at `path` itself. */
bool volume_disk_is_mount(const char *path);

/* Whether the directory `name` in `parent` exists and is on another file system. */
bool volume_disk_is_separate(const char *parent, const char *name);

/* Whether NFS is mounted below the local directory `path`. Asks no server. */
bool volume_disk_has_nfs(const char *path);

/* ERR_CONFLICT if any process of the node has the directory, or something in it, mounted. A mount
 * of a parent directory does not count, because node monitors mount the whole host. Also
 * ERR_CONFLICT for a symbolic link to data that still exists. */
MUST_USE enum err volume_disk_check_erasable(const char *path, struct error *error);

/* Part of that check: ERR_CONFLICT if another process has an open file or its working directory at
 * or below `real_path`, a result of realpath(). */
MUST_USE enum err volume_disk_check_not_open(const char *real_path, struct error *error);

/* Unmount everything at and below `path` and remove it all; no link is followed. What is not there
 * is not missed. ERR_CONFLICT: a mount stays, and so does what is in it. */
MUST_USE enum err volume_disk_remove(const char *path, struct error *error);

#endif
