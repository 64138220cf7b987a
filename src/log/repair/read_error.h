/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Treats unreadable blocks as damage. Failing disks, btrfs and ZFS report damage as EIO, or as
 * SIGBUS in a mapped file.
 *
 * Thread   any; blocking.
 */
#ifndef LOG_REPAIR_READ_ERROR_H
#define LOG_REPAIR_READ_ERROR_H

#include "base/env.h"

/* A process that faults in the mapped archive creates a file with this suffix beside it. */
#define READ_ERROR_SUFFIX ".fault"

/* As env_file_read(), but a read that fails repeatedly with ERR_IO gives ERR_CORRUPT. */
MUST_USE enum err read_error_read(
    struct env_file *file, uint64_t offset, void *base, size_t size, size_t *out_size);

/* After such a fault, read the whole archive in `dir`. ERR_CORRUPT: a block is still unreadable. */
MUST_USE enum err read_error_check_archive(struct env *env, const char *dir, struct error *error);

#endif
