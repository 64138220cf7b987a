/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Election timers, which distinguish a silent peer from a stall of this process.
 */
#include "log/consensus_impl.h"

#define STAGGER_MS 12  /* The delay between candidates after the leader has exited. */
#define BACKOFF_MS 150 /* Added after a failed election, and doubled after each further one. */
#define BACKOFFS_MAX 5

/* A stall of this process must not count as silence of its peers: nothing is read during it, and
 * they may be stalled too. Up to one heartbeat interval of each stall, or a fifth of a derived
 * timeout, still counts, so that a server that stalls repeatedly does detect a dead leader. */
void consensus_listen(struct consensus *consensus)
{
    uint64_t now = consensus_now(consensus);
    uint64_t from = consensus->turn_time;
    uint64_t most_ms = consensus->options.heartbeat_ms;

    if (consensus->options.election_ms == 0) {
        most_ms = consensus->timeouts.leader_ms / 5;
    }
    if (most_ms < CONSENSUS_TICK_MS) {
        most_ms = CONSENSUS_TICK_MS;
    }
    if (consensus->raft.election_timer_start >= from) {
        from = consensus->raft.election_timer_start;
        consensus->listened_ms = 0;
    }
    consensus->listened_ms += now - from < most_ms ? now - from : most_ms;
    consensus->turn_time = now;
}

void consensus_set_timeouts(struct consensus *consensus, const struct consensus_timeouts *timeouts)
{
    consensus->timeouts = *timeouts;
    consensus->raft.election_timeout = timeouts->leader_ms;
}

void consensus_set_degraded(struct consensus *consensus, bool is_degraded)
{
    consensus->is_degraded = is_degraded;
}

void consensus_restart_timer(struct consensus *consensus)
{
    consensus->raft.election_timer_start = consensus_now(consensus);
    consensus->timer_start = consensus->raft.election_timer_start;
}

/* The timeout that applies now, without its random part. */
static uint64_t timeout_ms(const struct consensus *consensus)
{
    const struct raft *raft = &consensus->raft;

    if (consensus->is_timing_leader) {
        return consensus->timeouts.leader_ms;
    }
    if (raft->state == RAFT_CANDIDATE && raft->candidate_state.in_pre_vote) {
        return consensus->timeouts.pre_vote_ms;
    }
    return consensus->timeouts.vote_ms +
           (uint64_t)BACKOFF_MS * ((1U << consensus->failed_elections) - 1);
}

/* The rest of the election timeout, not counting stalls. */
static uint64_t timeout_left_ms(const struct consensus *consensus)
{
    uint64_t election_ms = timeout_ms(consensus);

    return consensus->listened_ms < election_ms ? election_ms - consensus->listened_ms : 0;
}

/* How long a degraded server leaves the election to the others. It cannot abstain, because it may
 * have the only log that can win. */
static uint64_t deference_ms(const struct consensus *consensus)
{
    if (!consensus->is_degraded || consensus->raft.state != RAFT_FOLLOWER) {
        return 0;
    }
    return (uint64_t)consensus->timeouts.leader_spread_ms + consensus->timeouts.vote_ms;
}

/* When the timer expires next. Stalls extend it, except on the leader. */
static uint64_t due_time(const struct consensus *consensus)
{
    uint64_t earliest = consensus->turn_time + timeout_left_ms(consensus);
    uint64_t spread_ms =
        consensus->is_timing_leader ? consensus->timeouts.leader_spread_ms : timeout_ms(consensus);
    uint64_t due = consensus->raft.election_timer_start + timeout_ms(consensus) +
                   (spread_ms * consensus->jitter >> 32) + deference_ms(consensus);

    if (consensus->raft.state == RAFT_LEADER) {
        return raft_timeout(&consensus->raft);
    }
    return due < earliest ? earliest : due;
}

uint64_t consensus_wait_ms(const struct consensus *consensus)
{
    uint64_t due = due_time(consensus);
    uint64_t now = consensus_now(consensus);

    return due > now ? due - now : 0;
}

/* Whether libraft would postpone an election, because entries or a snapshot are not on disk yet. */
static bool has_pending_writes(const struct consensus *consensus)
{
    return consensus->raft.snapshot.installing ||
           consensus->raft.last_stored < consensus_last_index(consensus);
}

/* libraft makes a sole voter leader without a new term. An earlier leader of that term, or this
 * server before a restart, may have replicated entries that we lack, so two different entries could
 * get the same index and term. Start a new term to prevent that (Raft thesis 3.4). */
static void open_term(struct consensus *consensus)
{
    consensus->raft.current_term++;
    consensus->raft.voted_for = consensus->options.id;
    consensus->is_term_opened = true;
}

/* libraft's timer has run out. */
static void expire(struct consensus *consensus)
{
    struct raft *raft = &consensus->raft;
    struct input input = {.event = {.type = RAFT_TIMEOUT}};

    if (raft->state == RAFT_FOLLOWER && !has_pending_writes(consensus) &&
        members_is_sole_voter(&consensus->members, consensus->options.id)) {
        input.is_passive = consensus_needs_peers(consensus);
        if (input.is_passive) {
            raft->follower_state.current_leader.id = 0; /* So that it votes. */
        } else {
            open_term(consensus);
        }
    }
    if (raft->state == RAFT_FOLLOWER && has_pending_writes(consensus) &&
        !raft->snapshot.installing) {
        /* libraft restarts the timer, which must not make this server refuse votes. */
        raft->follower_state.current_leader.id = 0;
    }
    if (raft->state != RAFT_LEADER) {
        consensus->guard.count = 0;     /* A new election counts only its own votes. */
        raft->election_timer_start = 0; /* libraft's own timeout may be longer. */
        env_random(consensus->env, &consensus->jitter, sizeof consensus->jitter);
    }
    if (raft->state == RAFT_CANDIDATE) {
        consensus->failed_elections += !raft->candidate_state.in_pre_vote &&
                                       consensus->options.election_ms == 0 &&
                                       consensus->failed_elections < BACKOFFS_MAX;
        /* Go back to pre-voting after a lost election (Raft thesis 9.6). libraft would keep raising
         * its term, which the others ignore as long as they have a leader. */
        raft->candidate_state.in_pre_vote = true;
        raft->candidate_state.disrupt_leader = false;
    }
    (void)consensus_step(consensus, &input);
}

void consensus_tick(struct consensus *consensus)
{
    struct raft *raft = &consensus->raft;
    uint64_t now = consensus_now(consensus);
    uint64_t election_ms = consensus->timeouts.leader_ms;

    if (raft->state == RAFT_LEADER && timeout_left_ms(consensus) > 0 &&
        now - raft->election_timer_start >= election_ms) {
        /* Keep libraft from stepping down just because this process stalled. */
        raft->election_timer_start = now - consensus->listened_ms;
    }
    if (consensus->gone_ms != 0 && now >= consensus->gone_ms && !has_pending_writes(consensus)) {
        consensus->gone_ms = 0;
        if (raft->state == RAFT_FOLLOWER) {
            expire(consensus);
            return;
        }
    }
    if (now >= due_time(consensus)) {
        expire(consensus);
    }
}

/* This server's position among the remaining voters. They start elections in this order, to avoid a
 * split vote. */
static unsigned candidate_rank(const struct consensus *consensus, uint64_t gone_id)
{
    const struct members *members = &consensus->members;
    unsigned rank = 0;

    for (uint32_t i = 0; i < members->count; i++) {
        if (members->items[i].id == consensus->options.id) {
            break;
        }
        rank += members->items[i].is_voter && members->items[i].id != gone_id;
    }
    return rank;
}

/* A follower forgets the leader, so that it can grant votes, and schedules its own election. */
void consensus_leader_gone(struct consensus *consensus)
{
    struct raft *raft = &consensus->raft;
    uint64_t leader = consensus_leader(consensus);

    if (raft->state == RAFT_FOLLOWER && leader != 0 && consensus->gone_ms == 0) {
        raft->follower_state.current_leader.id = 0;
        consensus->gone_ms = consensus_now(consensus) + 1 + deference_ms(consensus) +
                             (uint64_t)candidate_rank(consensus, leader) *
                                 (STAGGER_MS + 2 * consensus->timeouts.rtt_ms);
    }
}
