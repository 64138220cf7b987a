/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Implements `reckon log verify --decisions`. It replays the log, runs each logged reconcile again
 * (reconcile.h) on the state that the controller read, and compares the result with the log.
 *
 * A controller's entry records the index of the earlier state that it read. The check queues
 * entries ahead of the replay to learn which states they need. It keeps only those states, each
 * until the last entry that needs it has been checked.
 *
 * If the leader logged a hash of the whole state (state/origin.h), the replayed state must match
 * it. This also verifies the state from which the replay started.
 *
 * Events are not recomputed. The check only verifies that the entry recorded as their cause is an
 * earlier one that took effect.
 *
 * Owner    the caller's storage; deinit accepts a zeroed struct.
 * Thread   any that may read the archive; slow, so never the loop thread.
 * Limit    at most DECISION_CHECK_AHEAD entries and DECISION_CHECK_AHEAD_SIZE bytes are queued.
 */
#ifndef HISTORY_VERIFY_DECISION_CHECK_H
#define HISTORY_VERIFY_DECISION_CHECK_H

#include "base/buffer.h"
#include "history/replay/past_log.h"
#include "writer/secret.h"

#define DECISION_CHECK_AHEAD 65536u
#define DECISION_CHECK_AHEAD_SIZE (64u << 20)
#define DECISION_CHECK_UNKNOWN_MAX 64
#define DECISION_CHECK_NAME_MAX 128

/* A controller version that this binary does not have. */
struct decision_check_unknown {
    char reactor[DECISION_CHECK_NAME_MAX];
    char program[DECISION_CHECK_NAME_MAX]; /* The release that ran it: "reckon/0.1.0". */
    uint32_t version;
    uint64_t decisions;
};

struct decision_check {
    uint64_t first, last; /* Range of the entries checked; 0 if none. */
    uint64_t same;        /* Decisions that were reproduced. */
    uint64_t events;      /* Event entries with a valid cause. */
    uint64_t fixes;       /* States that match a leader's state-hash record. */
    uint64_t silent;      /* Decisions by programs that did not record their input. */
    uint64_t mirrored;    /* Changes by the controllers of a mirror's source. */
    uint64_t early;       /* Decisions whose input state is not retained or is too far back. */
    uint64_t purged;      /* Decisions that were purged, or that depend on purged data. */
    struct decision_check_unknown strangers[DECISION_CHECK_UNKNOWN_MAX];
    uint32_t strangers_count;
    uint64_t others; /* Decisions by unknown versions that did not fit into the list. */
    /* Describes the first difference, in entry `last`; empty: there is none. Contains user data. */
    struct buffer difference;
};

struct decision_check_task {
    const struct past_log *log;
    uint64_t from; /* First entry whose decision is checked; earlier ones are only replayed. */
    struct secret_decrypter decrypter;              /* For policies that read encrypted objects. */
    void (*on_reached)(void *data, uint64_t index); /* Reports progress; may be NULL. */
    void *data;
};

/*
 * Check the log from its oldest state, or one near `from`, to its end or the first difference.
 * Errors as past_log_read(), ERR_NO_MEMORY. `decision_check` must be zeroed, and reports how far
 * the check got.
 */
MUST_USE enum err decision_check_run(
    const struct decision_check_task *task, struct decision_check *decision_check);

void decision_check_deinit(struct decision_check *decision_check);

#endif
