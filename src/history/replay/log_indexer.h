/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The log indexer: builds the missing log indexes (log_index.h), one at a time. It starts with the
 * newest entries, whose effects the server has recorded, then replays the log for the older ones.
 *
 * Owner    the caller's storage; a zeroed struct has seen nothing, and deinit resets it to that.
 * Thread   one at a time: log_indexer_draft() on any thread that may call the archive's R
 *          functions, log_indexer_store() on the archive worker.
 * Limit    one whole state in memory while older entries remain to be indexed.
 */
#ifndef HISTORY_REPLAY_LOG_INDEXER_H
#define HISTORY_REPLAY_LOG_INDEXER_H

#include "history/replay/entry_outcome.h"

struct log_indexer {
    uint64_t last;         /* Entry of the draft; 0: there is none. */
    struct buffer draft;   /* Encoded. */
    struct effects learnt; /* For the effects recorder: the entries before the first it saw. */
    uint64_t newer;        /* Private: the noted entries up to this one are indexed, */
    uint64_t older;        /* private: and so have those from the oldest state on up to this, */
    uint64_t base;         /* private: the entry after which that state was taken. */
    struct entry_outcome entry_outcome; /* Private. */
};

/*
 * Build the next log index, or learn effects by replay, or find that nothing is missing. Errors as
 * entry_outcome_effect().
 */
MUST_USE enum err log_indexer_draft(struct log_indexer *log_indexer, const struct past_log *log);

/* Put the draft into the archive. */
MUST_USE enum err log_indexer_store(
    struct log_indexer *log_indexer, const struct archive_ops *ops, struct archive *archive);

void log_indexer_deinit(struct log_indexer *log_indexer);

#endif
