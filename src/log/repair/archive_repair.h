/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Repairs the LMDB archive in place: replaces damaged entries, and scrubs the other tables.
 *
 * Thread   as the functions of the same names in archive.h.
 */
#ifndef LOG_REPAIR_ARCHIVE_REPAIR_H
#define LOG_REPAIR_ARCHIVE_REPAIR_H

#include "log/archive_lmdb_env.h"

/* Delete the groups and revision records from `start` up to `end`, however damaged they are. */
MUST_USE enum err archive_repair_delete(struct archive *archive, MDB_txn *txn,
    struct archive_state *state, const struct archive_floor *start,
    const struct archive_floor *end);

MUST_USE enum err archive_repair_replace(
    struct archive *archive, const struct archive_piece *piece, const struct archive_floor *start);

MUST_USE enum err archive_repair_scrub(
    struct archive *archive, size_t size, struct archive_scrub *scrub);

MUST_USE enum err archive_repair_unmap(struct archive *archive);

#endif
