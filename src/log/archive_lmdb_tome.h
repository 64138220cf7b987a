/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The tomes of the LMDB archive: slot files of the journal that it has taken over.
 *
 * A tome is known to the table `meta` from the first reference into it to the last; its file is
 * called `tome-` and its number once the journal has given it up, and the journal's slot before.
 *
 * Thread   reading as R, the rest as W in archive.h.
 */
#ifndef LOG_ARCHIVE_LMDB_TOME_H
#define LOG_ARCHIVE_LMDB_TOME_H

#include "log/archive_lmdb_env.h"

/* What one call reads from tomes with. A zeroed one is ready. */
struct archive_reader {
    struct env_file *file; /* The tome read last; NULL for none. */
    uint64_t tome;
    struct buffer payload;
    bool is_salvaging; /* A payload that fails its check is given all the same. */
};

void archive_reader_deinit(struct archive_reader *reader);

/* Read the payload of the record that `place` names; it lasts until the next one. ERR_CORRUPT where
 * it is not there or fails its check: it may have been trimmed away meanwhile. */
MUST_USE enum err archive_lmdb_tome_read(struct archive *archive, const struct journal_place *place,
    struct archive_reader *reader, struct bytes *out_payload);

/* Count one reference more or less into a tome. */
MUST_USE enum err archive_lmdb_tome_refer(struct archive *archive, MDB_txn *txn,
    struct archive_state *state, const struct journal_place *place);
MUST_USE enum err archive_lmdb_tome_release(struct archive *archive, MDB_txn *txn,
    struct archive_state *state, const struct journal_place *place);
/* Forget all of them: there are no references any more. */
MUST_USE enum err archive_lmdb_tome_drop(
    struct archive *archive, MDB_txn *txn, struct archive_state *state);

/* The same for the segments up to number `last`. No wipe may be pending in a newer one. */
MUST_USE enum err archive_lmdb_tome_drop_to(
    struct archive *archive, MDB_txn *txn, struct archive_state *state, uint64_t last);

MUST_USE enum err archive_lmdb_take_slot(
    struct archive *archive, uint32_t slot, uint64_t tome, bool *out_taken);

/* Remove the files of tomes that nothing refers to, unless a backup may still read them. What
 * cannot be removed now is next time. */
void archive_lmdb_tome_sweep(struct archive *archive);

/* Overwrite `size` bytes at `offset` of the file of `place` with zeros, durably. ERR_OK also where
 * the file is gone. */
MUST_USE enum err archive_lmdb_tome_wipe(
    struct archive *archive, const struct journal_place *place, uint64_t offset, uint64_t size);

/* As archive_ops.take_damaged_place. */
struct journal_place archive_lmdb_tome_take_damaged(struct archive *archive);

#endif
