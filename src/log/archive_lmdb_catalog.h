/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The log indexes of the LMDB archive ("catalog" in archive.h). Each is one record with a checksum
 * per piece, so a few bytes can be read without verifying the rest. Layout:
 * docs/internals/formats/archive.md.
 *
 * Thread   as archive.h says.
 */
#ifndef LOG_ARCHIVE_LMDB_CATALOG_H
#define LOG_ARCHIVE_LMDB_CATALOG_H

#include "log/archive_lmdb_env.h"

MUST_USE enum err archive_lmdb_catalog_put(
    struct archive *archive, uint64_t index, struct bytes content);
MUST_USE enum err archive_lmdb_catalog_get(
    struct archive *archive, uint64_t index, size_t offset, size_t size, struct buffer *out);

/* Delete a batch of the log indexes that end before entry `index`, as part of the transaction that
 * drops old entries. */
MUST_USE enum err archive_lmdb_catalog_trim(struct archive *archive, MDB_txn *txn, uint64_t index);

/* Whether a record of the table passes its check. */
bool archive_lmdb_catalog_is_intact(struct bytes key, struct bytes record);

#endif
