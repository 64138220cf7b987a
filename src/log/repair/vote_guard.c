/* SPDX-License-Identifier: Apache-2.0 */
#include "log/repair/vote_guard.h"

enum vote_weight vote_guard_weigh(const struct vote_guard *guard, struct log_position last)
{
    /* The commit index also protects a server that does not know of its loss, such as one that was
     * restored from an old copy of its disk. */
    if (last.index < guard->commit || log_position_is_before(last, guard->loss.least)) {
        return VOTE_REFUSED;
    }
    return log_position_is_before(last, guard->loss.most) ? VOTE_CONDITIONAL : VOTE_FULL;
}

static enum vote_weight weight_of(const struct vote_guard *guard, uint64_t id)
{
    for (uint32_t i = 0; i < guard->count; i++) {
        if (guard->grants[i].id == id) {
            return guard->grants[i].weight;
        }
    }
    return VOTE_REFUSED;
}

void vote_guard_add(
    struct vote_guard *guard, uint64_t term, bool is_pre_vote, struct vote_grant grant)
{
    uint32_t at = 0;

    if (guard->term != term || guard->is_pre_vote != is_pre_vote) {
        guard->term = term;
        guard->is_pre_vote = is_pre_vote;
        guard->count = 0;
    }
    while (at < guard->count && guard->grants[at].id != grant.id) {
        at++;
    }
    if (at < PEERS_MAX) {
        guard->grants[at] = grant;
        guard->count += at == guard->count;
    }
}

enum vote_weight vote_guard_tally(const struct vote_guard *guard, const struct members *members,
    uint64_t id, struct log_position last)
{
    enum vote_weight own = vote_guard_weigh(guard, last);
    uint32_t voters = members_voters(members), full = 0, all = 0;

    if (own == VOTE_REFUSED) {
        return VOTE_REFUSED;
    }
    for (uint32_t i = 0; i < members->count; i++) {
        const struct member *member = &members->items[i];
        enum vote_weight weight = member->id == id ? own : weight_of(guard, member->id);

        full += member->is_voter && weight == VOTE_FULL;
        all += member->is_voter && weight != VOTE_REFUSED;
    }
    if (full > voters / 2) {
        return VOTE_FULL;
    }
    return all == voters ? VOTE_CONDITIONAL : VOTE_REFUSED;
}
