/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Entries on their way into the LMDB archive: committed ones at its end, and older ones that
 * another server has given back in front of its floor.
 *
 * Thread   as the functions of the same names in archive.h.
 */
#ifndef LOG_ARCHIVE_LMDB_APPEND_H
#define LOG_ARCHIVE_LMDB_APPEND_H

#include "log/archive_lmdb_env.h"

MUST_USE enum err archive_lmdb_append(struct archive *archive, const struct archive_piece *pieces,
    size_t count, const struct journal_position *journal, struct archive_mark *out_mark);

/* Write the archive's group, whose entries take the revisions from `revision` to before
 * `revision_end`. */
MUST_USE enum err archive_lmdb_put_group(
    struct archive *archive, MDB_txn *txn, uint64_t revision, uint64_t revision_end);

/* Write `run` as one bundle. The caller stores `state` afterwards. */
MUST_USE enum err archive_lmdb_put_bundle(struct archive *archive, MDB_txn *txn,
    struct archive_state *state, struct archive_reference head, const struct run *run);

/* Note where the group is that takes the revisions from this one on. */
MUST_USE enum err archive_lmdb_put_revision(
    struct archive *archive, MDB_txn *txn, uint64_t revision, uint64_t first_index);

/* The chain value behind the entry before `index`, where the floor is now. */
MUST_USE enum err archive_lmdb_floor_put(
    struct archive *archive, MDB_txn *txn, uint64_t index, const struct chain *chain);

/* Write the groups of entries that lie before the mark. `start` describes the first of them. */
MUST_USE enum err archive_lmdb_put_old(struct archive *archive, MDB_txn *txn,
    const struct archive_piece *piece, const struct archive_floor *start);

MUST_USE enum err archive_lmdb_get_floor(struct archive *archive, struct archive_floor *out_floor);
MUST_USE enum err archive_lmdb_prepend(struct archive *archive, const struct archive_piece *piece,
    const struct chain *before, struct archive_floor *out_floor);

/* The chain value before entry `index`, at which retention has cut the log. Unlike the floor's
 * record, it does not make the server fetch older entries. get: false if it is unknown. */
MUST_USE enum err archive_lmdb_trimmed_put(
    struct archive *archive, MDB_txn *txn, uint64_t index, const struct chain *chain);
bool archive_lmdb_trimmed_get(
    struct archive *archive, MDB_txn *txn, uint64_t index, struct chain *out_chain);

#endif
