/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The leader's record of the charges (quota_charge.h) that are in its log but not applied yet.
 *
 * A charge arrives with the revision of the quota against which admission checked it. Of several
 * concurrent ones, only the first would find that revision. So before a command enters the log, the
 * leader sets the precondition of each charge:
 *
 *   removed   only charges have changed the quota since that revision, and the quota has room for
 *             this one even if all earlier charges succeed
 *   kept      no other charge is ahead of it, or the leader does not know what is
 *   failing   otherwise; the writer then builds its command again, as after any conflict
 *
 * Any other write to a quota needs its exact revision, which a stream of charges never leaves it.
 * If such a write loses to charges, further charges fail until it is repeated, but for at most 250
 * ms. That time grows to 4 s if it keeps losing.
 *
 * The outcome of an entry thus still follows from revisions alone, also after a purge
 * (docs/internals/decisions/0370-quota-charges.md).
 *
 * Owner    the caller's storage; a zeroed struct is empty.
 * Thread   one at a time.
 * Limit    one record per quota that was charged in this term, and one per pending operation.
 * Promise  a charge without a precondition never takes a quota above its hard limit.
 */
#ifndef STATE_QUOTA_QUOTA_LEDGER_H
#define STATE_QUOTA_QUOTA_LEDGER_H

#include "base/buffer.h"
#include "base/map.h"
#include "state/state.h"

/* No quota has this revision, because its namespace must be created first. */
#define QUOTA_LEDGER_FAILING_REVISION 1

struct quota_reservation;

struct quota_ledger {
    struct map accounts;                    /* By encoded key. */
    struct quota_reservation *first, *last; /* In the order of the log. */
    uint64_t term;
    uint64_t unknown_until; /* The last entry that may write quotas in unknown ways. */
};

/* A command that is about to enter the log. */
struct quota_ledger_command {
    uint64_t term;     /* Above 0. */
    uint64_t index;    /* Its place in the log. If it does not get there, the next one does. */
    uint64_t applied;  /* The last entry that the state shows. */
    uint64_t now_ms;   /* Of a monotonic clock; 0: there is none, and charges never give way. */
    struct bytes body; /* Without the salt. */
};

/* Leaves it zeroed. */
void quota_ledger_deinit(struct quota_ledger *ledger);

/*
 * Record the command. Every command of a term must pass through here or quota_ledger_skip(), in
 * order. If a precondition changes, the body to log instead is appended to `out_body`. If that is
 * NULL, the body stays, and its charges count as arbitrary writes. After ERR_NO_MEMORY or
 * ERR_TOO_BIG, the command must not be logged.
 */
MUST_USE enum err quota_ledger_admit(struct quota_ledger *ledger, const struct state *state,
    const struct quota_ledger_command *command, struct buffer *out_body);

/* Record a command that is too large to read. No precondition is removed until it is applied. */
void quota_ledger_skip(struct quota_ledger *ledger, uint64_t term, uint64_t index);

#endif
