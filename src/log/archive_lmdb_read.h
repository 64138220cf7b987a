/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reading from the LMDB archive: groups by index and by revision.
 *
 * Thread   as the functions of the same names in archive.h.
 * Limit    a transaction ends after a bounded number of groups, however much is read.
 */
#ifndef LOG_ARCHIVE_LMDB_READ_H
#define LOG_ARCHIVE_LMDB_READ_H

#include "log/archive_lmdb_tome.h"

/* Open the group that holds `index`, which the caller has found to be within the marks. Bodies, and
 * entries that lie in a tome, are there only with a `reader`, and last as long as its payload.
 * ERR_CORRUPT where it is missing or fails its check. */
MUST_USE enum err archive_lmdb_group(struct archive *archive, MDB_txn *txn, uint64_t index,
    struct archive_reader *reader, struct archive_view *out_view);

/* The index behind the bundle that holds `index`, without reading it. ERR_NOT_FOUND: that stands in
 * no bundle. */
MUST_USE enum err archive_lmdb_pass_bundle(
    struct archive *archive, MDB_txn *txn, uint64_t index, uint64_t *out_next);

MUST_USE enum err archive_lmdb_read_entries(struct archive *archive, uint64_t index,
    uint64_t entries_max, archive_entry_fn on_entry, void *data);
MUST_USE enum err archive_lmdb_read_group(
    struct archive *archive, uint64_t index, archive_entry_fn on_entry, void *data);
MUST_USE enum err archive_lmdb_find_revision(
    struct archive *archive, uint64_t revision, uint64_t *out_index);

#endif
