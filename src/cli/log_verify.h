/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Checking the log: every body against the hash in its header, every header against the chain.
 *
 * The first entry that is seen is checked against the chain before it only where it is the log's
 * first; of an older log, whose beginning is gone, its chain value is where the proof begins.
 *
 * All of that holds of a log that somebody wrote anew as well. What was written down elsewhere does
 * not: a checkpoint.
 *
 * Owner    the caller's storage.
 * Thread   any: pure functions.
 */
#ifndef CLI_LOG_VERIFY_H
#define CLI_LOG_VERIFY_H

#include "base/error.h"
#include "log/archive.h"
#include "log/checkpoint.h"

struct log_verify {
    uint64_t index; /* Last entry that was checked; 0: none. */
    uint64_t first; /* First one. */
    struct chain chain;
    uint64_t revision; /* Expected of the next entry. */
    uint64_t bodies;   /* Checked against their hashes. */
    uint64_t purged;   /* Whose body is gone. */
    /* May be set at the beginning: what the log was once, in the order of their sizes. */
    const struct checkpoint *since;
    size_t since_count;
    struct bytes origin;   /* Of this log's own checkpoints; empty: unknown. */
    uint64_t hashed;       /* Entries that are known only by their hashes (verify_prefix.h). */
    size_t since_skipped;  /* Checkpoints among those that could not be compared. */
    size_t since_next;     /* Private: the first that was not compared yet. */
    struct merkle_row row; /* Private. */
};

/* A zeroed struct begins. Check the next entry: ERR_CORRUPT says which entry and what is wrong.
 * ERR_CONFLICT: a checkpoint is that of a cluster which was restored from this log. */
MUST_USE enum err log_verify_step(
    struct log_verify *verify, const struct archive_entry *entry, struct error *error);

/* The part of a step that compares with the checkpoints, given the entry's Merkle leaf hash. */
MUST_USE enum err log_verify_leaf(
    struct log_verify *verify, uint64_t index, struct merkle_hash hash, struct error *error);

/* Compare the checkpoints of `index` entries with `row`, which has that many. */
MUST_USE enum err log_verify_compare(
    struct log_verify *verify, uint64_t index, struct error *error);

/* If a checkpoint that does not match the log with `origin` is that of a restored cluster, say so
 * with ERR_CONFLICT. */
MUST_USE enum err log_verify_check_branch(
    const struct checkpoint *checkpoint, struct bytes origin, struct error *error);

/* After the last entry: ERR_CORRUPT where the checkpoint knows of more. */
MUST_USE enum err log_verify_end(const struct log_verify *verify, struct error *error);

#endif
