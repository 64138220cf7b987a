/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps a server that may have lost acknowledged entries from voting as if it never had them
 * (docs/internals/decisions/0220-repair.md).
 *
 * Its vote for a log that may lack those entries is conditional. A candidate wins with a majority
 * of unconditional votes, or with the votes of all voters: then no intact log has more than its
 * own.
 *
 * Thread   any: pure functions. A zeroed guard restricts nothing.
 */
#ifndef LOG_REPAIR_VOTE_GUARD_H
#define LOG_REPAIR_VOTE_GUARD_H

#include "log/members.h"
#include "log/repair/log_loss.h"

enum vote_weight { VOTE_REFUSED, VOTE_CONDITIONAL, VOTE_FULL };

struct vote_grant {
    uint64_t id;
    enum vote_weight weight;
};

struct vote_guard {
    struct log_loss loss;
    uint64_t commit; /* The highest commit index that a leader has announced. */

    /* The votes of other servers in this server's current election. */
    uint64_t term;
    bool is_pre_vote;
    uint32_t count;
    struct vote_grant grants[PEERS_MAX];
};

/* What this server's vote for a log that ends at `last` is worth. */
enum vote_weight vote_guard_weigh(const struct vote_guard *guard, struct log_position last);

/* Record a vote for this server. The votes of another term or stage are forgotten. */
void vote_guard_add(
    struct vote_guard *guard, uint64_t term, bool is_pre_vote, struct vote_grant grant);

/* The outcome for server `id`, whose log ends at `last`. VOTE_FULL: a majority of full votes;
 * VOTE_CONDITIONAL: no such majority, but all voters agree; VOTE_REFUSED: it has not won yet. */
enum vote_weight vote_guard_tally(const struct vote_guard *guard, const struct members *members,
    uint64_t id, struct log_position last);

#endif
