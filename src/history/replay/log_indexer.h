/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The cataloguer makes the catalogs that a log lacks (log_index.h), one at a time: first those of
 * the newest entries, whose effects the server has noted, then the others, for which the log is
 * played.
 *
 * Owner    the caller's storage; a zeroed one has seen nothing, and deinit makes it one.
 * Thread   one at a time: log_indexer_draft() any that may call the archive's R functions,
 *          log_indexer_store() the archive worker.
 * Limit    one whole state while there are older catalogs to be made.
 */
#ifndef HISTORY_REPLAY_LOG_INDEXER_H
#define HISTORY_REPLAY_LOG_INDEXER_H

#include "history/replay/entry_outcome.h"

struct log_indexer {
    uint64_t last;         /* Entry of the draft; 0: there is none. */
    struct buffer draft;   /* Encoded. */
    struct effects learnt; /* For who notes effects: of the entries before the first that it saw. */
    uint64_t newer;        /* Private: the noted entries up to this one have catalogs, */
    uint64_t older;        /* private: and so have those from the oldest state on up to this, */
    uint64_t base;         /* private: which was behind this one. */
    struct entry_outcome entry_outcome; /* Private. */
};

/* Make the next catalog, or learn effects, or find that nothing is missing. Errors as
 * entry_outcome_effect(). */
MUST_USE enum err log_indexer_draft(struct log_indexer *log_indexer, const struct past_log *log);

/* Put the draft into the archive. */
MUST_USE enum err log_indexer_store(
    struct log_indexer *log_indexer, const struct archive_ops *ops, struct archive *archive);

void log_indexer_deinit(struct log_indexer *log_indexer);

#endif
