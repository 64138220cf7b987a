/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Hindsight: what entries do not say of themselves. Whether one changed objects is in its catalog,
 * or the server has noted it; else the log is played up to it. What a purged one did stands behind
 * it.
 *
 * Owner    the caller's storage; a zeroed one knows nothing yet. It may serve one log after the
 *          other, each a later look at the same, as long as nothing is purged.
 * Thread   one at a time, any that may call the archive's R functions.
 * Limit    one whole state, where the log has to be played.
 */
#ifndef HISTORY_REPLAY_ENTRY_OUTCOME_H
#define HISTORY_REPLAY_ENTRY_OUTCOME_H

#include "history/replay/log_index_store.h"
#include "history/replay/redacted.h"
#include "history/replay/replay.h"

struct entry_outcome {
    struct log_index_store shelf;
    struct replay *replay;  /* NULL: none was needed yet. */
    struct effects played;  /* By it. */
    struct redacted purged; /* For redacted_open(). */
};

void entry_outcome_deinit(struct entry_outcome *entry_outcome);

/* Whether the entry at `index` changed objects. ERR_GONE: no state before it is kept. Other errors
 * as past_log_read(), and ERR_NO_MEMORY. */
MUST_USE enum err entry_outcome_effect(struct entry_outcome *entry_outcome,
    const struct past_log *log, uint64_t index, bool *out_has_effect);

/* Have `played` know of the entry at `index`, and of all since the last chapter before `first`.
 * Errors as above. */
MUST_USE enum err entry_outcome_play(struct entry_outcome *entry_outcome,
    const struct past_log *log, uint64_t first, uint64_t index);

#endif
