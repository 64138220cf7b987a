/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Lets retention cut the LMDB archive at an exact entry.
 *
 * Thread   archive worker.
 */
#ifndef LOG_RETENTION_ARCHIVE_SPLIT_H
#define LOG_RETENTION_ARCHIVE_SPLIT_H

#include "log/archive.h"

/* As archive_ops.trim_exactly(); entry `index` is retained. A group that is damaged, or still lies
 * in a segment, is not split, so its first entries stay. */
MUST_USE enum err archive_split_trim(
    struct archive *archive, uint64_t index, uint64_t snapshot, bool *out_done);

#endif
