/* SPDX-License-Identifier: Apache-2.0 */
/*
 * How much a folder holds on disk.
 *
 * Thread   any; blocks, for seconds where there are many files.
 * Limit    DISK_USE_ENTRIES_MAX files and folders, at any depth. With more, all that is used of the
 *          file system counts, which is an upper bound, and a warning is logged.
 */
#ifndef AGENT_HOST_DISK_USE_LINUX_H
#define AGENT_HOST_DISK_USE_LINUX_H

#include <stdint.h>

#define DISK_USE_ENTRIES_MAX (1u << 24)

/* The bytes that the folder's files and folders take, without holes; a file with several names
 * counts once. No link is followed and no other file system entered. What cannot be read, because
 * it goes meanwhile for example, counts nothing. */
uint64_t disk_use_measure(const char *path);

/* The same, and how many files and folders there are, itself included. */
uint64_t disk_use_count(const char *path, uint64_t *out_files);

/* The same with another limit. */
uint64_t disk_use_count_up_to(const char *path, unsigned entries_max, uint64_t *out_files);

#endif
