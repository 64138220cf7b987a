/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Mounts persistent storage for a pod.
 *
 * A `local` volume with a relative path is a directory that the node creates in DATA/persistent.
 * NFS shares are mounted with the system's mount.nfs. A Block volume is not mounted: a device node
 * is created at its path.
 *
 * Thread   any; blocks.
 * Promise  only volume_mount_follow() changes an existing mount, and no directory is ever removed
 * here.
 */
#ifndef AGENT_VOLUMES_VOLUME_MOUNT_LINUX_H
#define AGENT_VOLUMES_VOLUME_MOUNT_LINUX_H

#include "agent/volumes/csi_linux.h"
#include "agent/volumes/csi_plan.h"
#include "agent/volumes/mount_options_linux.h"
#include "base/arena.h"
#include "base/doc.h"
#include "base/err.h"
#include "base/error.h"

struct volume_mount {
    const char *data_dir;       /* The node's data directory. */
    struct csi_driver_way way;  /* How to reach a CSI volume's driver. */
    const struct csi_plan *csi; /* The fetched objects of a CSI volume. */
    const struct doc *pod;
    const struct doc *claim;      /* The volume's claim, or NULL. */
    const char *staging;          /* A CSI volume's staging path ... */
    const struct doc *attachment; /* ... and attachment metadata. */
    const char *pod_uid;
    const char *name;         /* The PersistentVolume's name; NULL for a pod's own volume. */
    const struct doc *source; /* A PersistentVolume's spec, or a pod's volume. */
    const char *path;         /* The mount point; created if missing. */
    bool is_read_only;
    int64_t group;      /* The fsGroup for node-local volume types, or VOLUME_NO_GROUP. */
    bool is_shared;     /* Another pod has mounted this `local` volume: fsGroup is not applied. */
    bool is_group_kept; /* fsGroupChangePolicy is OnRootMismatch. */
    bool *out_is_group_skipped;   /* Required with `is_shared`: set if the group differs. */
    struct mount_options options; /* Computed by volume_mount(). */
};

/* Whether the specification of a PersistentVolume says that it is a block device. */
bool volume_is_device(const struct doc *source);

/* Fails with ERR_UNSUPPORTED for an unsupported volume type, ERR_NOT_FOUND if the source does not
 * exist, or an error from errno. */
MUST_USE enum err volume_mount(
    const struct volume_mount *mount, struct arena *arena, struct error *error);

/* Publish a mounted CSI volume again. */
MUST_USE enum err volume_mount_republish(
    const struct volume_mount *mount, struct arena *arena, struct error *error);

/* If the CSI driver has replaced its mount at `target`, as FUSE drivers do after a restart, bind
 * the new one at `path`, with the mount flags `flags`. */
MUST_USE enum err volume_mount_follow(
    const char *path, const char *target, unsigned long flags, struct error *error);

/* Expand a mounted `local` volume if its capacity exceeds that in the claim's status, and then set
 * `out_has_grown`. Only a file system on a block device needs any work. */
MUST_USE enum err volume_mount_expand_local(const struct volume_mount *mount, struct arena *arena,
    bool *out_has_grown, struct error *error);

#endif
