/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Removing bodies from the LMDB archive, and moving entries out of tomes into its tables.
 *
 * Thread   W in archive.h.
 */
#ifndef LOG_ARCHIVE_LMDB_PURGE_H
#define LOG_ARCHIVE_LMDB_PURGE_H

#include "log/archive_lmdb_env.h"
#include "log/archive_lmdb_tome.h"

/* As purge_body in archive.h. ERR_BUSY: the journal may still replay the record, or a backup reads
 * it. What is left to do then is done by the next call, for whichever entry. */
MUST_USE enum err archive_lmdb_purge_body(struct archive *archive, uint64_t index);

/* Move everything out of the tomes into the tables. */
MUST_USE enum err archive_lmdb_take_in_all(struct archive *archive);

/* Move some entries from `*next` on out of the segments up to number `last`, and advance `*next`.
 * It becomes 0 when these segments are no longer needed. */
MUST_USE enum err archive_lmdb_take_in_step(struct archive *archive, uint64_t last, uint64_t *next);

/* Store the entries of `reference` as groups. `payload` is that of its journal record. */
MUST_USE enum err archive_lmdb_take_in_payload(struct archive *archive, MDB_txn *txn,
    const struct archive_reference *reference, struct bytes payload);

#endif
