/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The shelf of the LMDB archive: see archive.h.
 *
 * Thread   as archive.h says.
 */
#ifndef LOG_ARCHIVE_LMDB_SHELF_H
#define LOG_ARCHIVE_LMDB_SHELF_H

#include "log/archive_lmdb_env.h"

MUST_USE enum err archive_lmdb_shelf_put(struct archive *archive, uint64_t index, uint32_t part,
    const struct bytes *contents, uint32_t count);
MUST_USE enum err archive_lmdb_shelf_get(
    struct archive *archive, uint64_t index, uint32_t part, struct buffer *out_content);
MUST_USE enum err archive_lmdb_shelf_find(
    struct archive *archive, uint64_t index, uint64_t *out_index);
MUST_USE enum err archive_lmdb_shelf_next(
    struct archive *archive, uint64_t index, uint64_t *out_index);

/* Take away some of what stands before entry `index`, in a transaction that drops entries. */
MUST_USE enum err archive_lmdb_shelf_trim(struct archive *archive, MDB_txn *txn, uint64_t index);

/* Take away all that stands at entry `index` and behind it. */
MUST_USE enum err archive_lmdb_shelf_clear(struct archive *archive, uint64_t index);

/* Take away all that can be made again from a log whose oldest entry is `floor`. */
MUST_USE enum err archive_lmdb_shelf_thin(struct archive *archive, uint64_t floor);

#endif
