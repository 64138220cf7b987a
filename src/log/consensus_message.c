/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Converts Raft messages between the wire format and libraft's. Messages that libraft would
 * mishandle are dropped or corrected.
 */
#include "log/consensus_impl.h"

#include "base/auto.h"
#include "base/check.h"
#include "base/trace.h"

/* -- Incoming messages ------------------------------------------------------------------------- */

/* libraft requires an address in each message, although we route by server ID. */
static const char *address_of(const struct consensus *consensus, uint64_t id)
{
    const struct member *member = members_find(&consensus->members, id);

    return member != NULL ? member->address : "";
}

static void receive(struct consensus *consensus, uint64_t id, struct input *input)
{
    input->event.type = RAFT_RECEIVE;
    input->message.server_id = id;
    input->message.server_address = address_of(consensus, id);
    (void)consensus_step(consensus, input);
}

void consensus_receive_append(struct consensus *consensus, uint64_t id,
    const struct message_append *append, struct run *run, bool is_quiet)
{
    struct input input = {.run = run, .is_quiet = is_quiet};

    input.message.type = RAFT_APPEND_ENTRIES;
    input.message.append_entries = (struct raft_append_entries){.version = 0,
        .term = append->term,
        .prev_log_index = append->prev_index,
        .prev_log_term = append->prev_term,
        .leader_commit = append->commit};
    if (append->commit > consensus->guard.commit) {
        consensus->guard.commit = append->commit;
    }
    receive(consensus, id, &input);
}

static struct snapshot_request *find_snapshot_request(struct consensus *consensus, uint64_t id)
{
    for (size_t i = 0; i < PEERS_MAX; i++) {
        if (consensus->snapshot_requests[i].index != 0 &&
            consensus->snapshot_requests[i].id == id) {
            return &consensus->snapshot_requests[i];
        }
    }
    return NULL;
}

/* During a snapshot transfer, libraft's heartbeats refer to our newest snapshot, but it recognizes
 * a rejection only at the index of the snapshot that it requested. If there is a newer one by now,
 * rewrite the rejection to the old index, so that libraft sends the new snapshot instead of timing
 * out. */
static void adjust_snapshot_rejection(
    struct consensus *consensus, uint64_t id, struct message_append_result *result)
{
    struct snapshot_request *request = find_snapshot_request(consensus, id);

    if (request == NULL) {
        return;
    }
    if (result->rejected == 0) {
        request->index = result->last_index < request->index ? request->index : 0;
    } else if (result->rejected == consensus->raft.trail.snapshot.index &&
               result->rejected > request->index) {
        result->rejected = request->index;
        if (result->last_index >= result->rejected) {
            result->last_index = result->rejected - 1;
        }
        request->index = 0;
    }
}

/* The layout of libraft 0.22.1's private record of a follower. */
struct progress {
    unsigned short state, catch_up, features, capacity;
    raft_index next_index, match_index;
    raft_time last_send, last_recv;
    raft_index snapshot_index;
    raft_time snapshot_last_send;
};

enum { PROGRESS_PROBE = 0, REGRESSIONS_MAX = 3 };

void consensus_note_contact(struct consensus *consensus, uint64_t id)
{
    struct raft *raft = &consensus->raft;

    if (raft->state == RAFT_FOLLOWER && consensus_leader(consensus) == id) {
        consensus_restart_timer(consensus);
    }
    for (unsigned i = 0; raft->state == RAFT_LEADER && i < raft->configuration.n; i++) {
        if (raft->configuration.servers[i].id == id) {
            ((struct progress *)(void *)raft->leader_state.progress)[i].last_recv =
                consensus_now(consensus);
        }
    }
}

/* libraft has no such event. Its check of the quorum finds that no follower has answered. */
void consensus_step_down(struct consensus *consensus)
{
    struct raft *raft = &consensus->raft;
    const uint64_t now = consensus_now(consensus);

    if (raft->state != RAFT_LEADER || consensus->is_stepping || now <= raft->election_timeout) {
        return;
    }
    for (unsigned i = 0; i < raft->configuration.n; i++) {
        ((struct progress *)(void *)raft->leader_state.progress)[i].last_recv = 0;
    }
    raft->election_timer_start = now - raft->election_timeout;
    (void)consensus_step(consensus, &(struct input){.event = {.type = RAFT_TIMEOUT}});
}

/* libraft trusts a follower's acknowledgements until the next election. One that keeps rejecting
 * entries that it had acknowledged has lost them, so forget its progress, as a new leader would.
 * Returns whether that happened. */
static bool detect_regression(
    struct consensus *consensus, uint64_t id, const struct message_append_result *result)
{
    struct raft *raft = &consensus->raft;
    uint64_t match = consensus_match_index(consensus, id);
    struct progress *progress;
    unsigned at = 0;

    while (at < raft->configuration.n && raft->configuration.servers[at].id != id) {
        at++;
    }
    if (raft->state != RAFT_LEADER || at == raft->configuration.n ||
        result->term != consensus_term(consensus)) {
        return false;
    }
    if (result->rejected == 0) {
        consensus->regressions[at] = 0;
        return false;
    }
    if (result->rejected > match || ++consensus->regressions[at] < REGRESSIONS_MAX) {
        return false;
    }
    consensus->regressions[at] = 0;
    progress = (struct progress *)(void *)raft->leader_state.progress + at;
    CHECK(progress->match_index == match);
    progress->state = PROGRESS_PROBE;
    progress->match_index = 0;
    progress->next_index = result->rejected + 1;
    progress->snapshot_index = 0;
    if (consensus->callbacks.on_follower_regressed != NULL) {
        consensus->callbacks.on_follower_regressed(consensus->data, id, match);
    }
    return true;
}

static void receive_append_result(struct consensus *consensus, uint64_t id, struct bytes payload)
{
    struct message_append_result result;
    struct input input = {.message = {.type = RAFT_APPEND_ENTRIES_RESULT}};
    uint64_t match = consensus_match_index(consensus, id);

    if (message_append_result_get(payload, &result) != ERR_OK ||
        (result.rejected != 0 && result.last_index >= result.rejected)) {
        return;
    }
    if (detect_regression(consensus, id, &result)) {
        match = 0;
    }
    /* A rejection from a later term must reach libraft, whatever the match index is. */
    if (result.rejected != 0 && result.term == consensus_term(consensus)) {
        /* libraft stops replicating if a rejection moves it below the follower's match index. So
         * drop a rejection that a later success has overtaken, and clamp the conflict hint, which
         * can point far back to the start of a term. */
        if (result.rejected <= match) {
            return;
        }
        if (result.last_index < match) {
            result.last_index = match;
        }
    }
    adjust_snapshot_rejection(consensus, id, &result);
    /* libraft sends TimeoutNow once, at the successor's first progress. It is ignored if entries
     * remain to be flushed, so have it sent at each progress. */
    if (raft_transferee(&consensus->raft) == id) {
        consensus->raft.leader_state.transferring = false;
    }
    input.message.append_entries_result = (struct raft_append_entries_result){.version = 1,
        .term = result.term,
        .rejected = result.rejected,
        .last_log_index = result.last_index,
        .features = (uint16_t)(result.features & ~MESSAGE_DISK_BITS),
        .capacity = result.capacity};
    receive(consensus, id, &input);
}

/* Whether to ignore a competing pre-vote. Two simultaneous candidates with equal logs would grant
 * each other's pre-votes and then split the vote, so the lower ID wins. This lasts only one
 * heartbeat interval and round trip, because that server may be unable to reach a majority. */
static bool is_competing_pre_vote(
    const struct consensus *consensus, const struct message_vote *vote)
{
    const struct raft *raft = &consensus->raft;
    uint32_t window_ms = consensus->options.heartbeat_ms;

    if (window_ms > consensus->timeouts.pre_vote_ms / 2) {
        window_ms = consensus->timeouts.pre_vote_ms / 2;
    }
    window_ms += consensus->timeouts.rtt_ms;
    return consensus_now(consensus) - raft->election_timer_start < window_ms && vote->is_pre_vote &&
           raft->state == RAFT_CANDIDATE && raft->candidate_state.in_pre_vote &&
           vote->candidate_id > consensus->options.id &&
           vote->term == raft_current_term(raft) + 1 &&
           vote->last_index == consensus_last_index(consensus);
}

static struct vote_guard *current_guard(struct consensus *consensus)
{
    consensus->guard.loss = store_repair_state(consensus->store)->loss;
    return &consensus->guard;
}

static void receive_vote(struct consensus *consensus, uint64_t id, struct bytes payload)
{
    struct message_vote vote;
    struct input input = {.message = {.type = RAFT_REQUEST_VOTE}};
    struct raft *raft = &consensus->raft;
    enum vote_weight weight;

    if (message_vote_get(payload, &vote) != ERR_OK || vote.candidate_id != id || vote.term == 0) {
        return;
    }
    /* Refuse votes only within the minimum election timeout of hearing from a leader (Raft thesis
     * 4.2.3). libraft would refuse them for its longer, randomized timeout. */
    if (raft->state == RAFT_FOLLOWER && raft->follower_state.current_leader.id != 0 &&
        consensus_now(consensus) - raft->election_timer_start >= consensus->timeouts.leader_ms) {
        raft->follower_state.current_leader.id = 0;
    }
    weight = vote_guard_weigh(current_guard(consensus),
        (struct log_position){.term = vote.last_term, .index = vote.last_index});
    if (is_competing_pre_vote(consensus, &vote)) {
        return; /* Treat the message as lost. */
    }
    if (weight == VOTE_REFUSED) {
        /* libraft refuses an empty log, unless its own is empty too. */
        if (consensus_last_index(consensus) == 0) {
            return;
        }
        vote.last_term = vote.last_index = 0;
    }
    input.is_conditional = weight == VOTE_CONDITIONAL;
    input.message.request_vote = (struct raft_request_vote){.version = 2,
        .term = vote.term,
        .candidate_id = vote.candidate_id,
        .last_log_index = vote.last_index,
        .last_log_term = vote.last_term,
        .disrupt_leader = vote.is_disrupting,
        .pre_vote = vote.is_pre_vote};
    receive(consensus, id, &input);
}

static void pass_vote_result(
    struct consensus *consensus, uint64_t id, const struct message_vote_result *result)
{
    struct input input = {.message = {.type = RAFT_REQUEST_VOTE_RESULT}};

    input.message.request_vote_result = (struct raft_request_vote_result){.version = 3,
        .term = result->term,
        .vote_granted = result->is_granted,
        .pre_vote = result->is_pre_vote,
        .features = (uint16_t)(result->features & ~MESSAGE_CONDITIONAL_VOTE),
        .capacity = result->capacity};
    receive(consensus, id, &input);
}

/* libraft knows only full votes, so it gets none until the election is won. */
static void count_vote(struct consensus *consensus, uint64_t id, struct message_vote_result result)
{
    struct vote_guard *guard = current_guard(consensus);
    const struct raft *raft = &consensus->raft;
    enum vote_weight outcome;

    vote_guard_add(guard, result.term, result.is_pre_vote,
        (struct vote_grant){.id = id, .weight = result.is_granted ? VOTE_FULL : VOTE_CONDITIONAL});
    outcome = vote_guard_tally(
        guard, &consensus->members, consensus->options.id, store_position(consensus->store));
    if (outcome == VOTE_REFUSED) {
        return;
    }
    if (outcome == VOTE_CONDITIONAL && !result.is_pre_vote) {
        trace(TRACE_WARNING, "log",
            "no server has an intact entry after %llu: later writes were unfinished, or are "
            "damaged on every server that had them",
            (unsigned long long)consensus_last_index(consensus));
    }
    result.is_granted = true;
    for (uint32_t i = 0; i < guard->count && raft->state == RAFT_CANDIDATE &&
                         raft->candidate_state.in_pre_vote == result.is_pre_vote;
         i++) {
        pass_vote_result(consensus, guard->grants[i].id, &result);
    }
    guard->count = 0;
}

static void receive_vote_result(struct consensus *consensus, uint64_t id, struct bytes payload)
{
    struct message_vote_result result;
    const struct raft *raft = &consensus->raft;

    /* Drop stale results: libraft reads candidate state without checking its role, and mistakes a
     * late pre-vote reply for a new term. */
    if (message_vote_result_get(payload, &result) != ERR_OK || raft->state != RAFT_CANDIDATE ||
        result.is_pre_vote != raft->candidate_state.in_pre_vote) {
        return;
    }
    if (!result.is_granted && (result.features & MESSAGE_CONDITIONAL_VOTE) == 0) {
        pass_vote_result(consensus, id, &result);
    } else if (result.term == raft_current_term(raft) + result.is_pre_vote) {
        count_vote(consensus, id, result);
    }
}

static void receive_timeout_now(struct consensus *consensus, uint64_t id, struct bytes payload)
{
    struct message_timeout_now timeout;
    struct input input = {.message = {.type = RAFT_TIMEOUT_NOW}};

    /* A sole voter ignores TimeoutNow and waits for its election timer, because libraft would make
     * it leader without starting a new term. */
    if (message_timeout_now_get(payload, &timeout) != ERR_OK ||
        members_is_sole_voter(&consensus->members, consensus->options.id)) {
        return;
    }
    input.message.timeout_now = (struct raft_timeout_now){.version = 1,
        .term = timeout.term,
        .last_log_index = timeout.last_index,
        .last_log_term = timeout.last_term};
    receive(consensus, id, &input);
}

void consensus_receive(
    struct consensus *consensus, uint64_t id, enum frame_type type, struct bytes payload)
{
    switch (type) {
    case FRAME_APPEND_RESULT:
        receive_append_result(consensus, id, payload);
        break;
    case FRAME_VOTE:
        receive_vote(consensus, id, payload);
        break;
    case FRAME_VOTE_RESULT:
        receive_vote_result(consensus, id, payload);
        break;
    case FRAME_TIMEOUT_NOW:
        receive_timeout_now(consensus, id, payload);
        break;
    default:
        UNREACHABLE();
    }
}

void consensus_receive_image(struct consensus *consensus, uint64_t id, uint64_t term,
    const struct archive_image *image, struct bytes members)
{
    struct input input = {.message = {.type = RAFT_INSTALL_SNAPSHOT}};
    struct raft_install_snapshot *install = &input.message.install_snapshot;

    install->term = term;
    install->last_index = image->index;
    install->last_term = image->term;
    install->conf_index = image->configuration_index;
    if (consensus_decode_members(members, &install->conf) == ERR_OK) {
        receive(consensus, id, &input);
    }
}

/* -- Outgoing messages ------------------------------------------------------------------------- */

/* On a log conflict, a libraft leader backs up one entry per round trip. Reporting the start of the
 * conflicting term makes that one term per round trip (Raft thesis, end of 3.5). */
static uint64_t conflict_hint(
    const struct consensus *consensus, uint64_t rejected, uint64_t last_index)
{
    uint64_t at = rejected;
    uint64_t term = 0;

    if (last_index + 1 != rejected) {
        return last_index; /* Our log is simply shorter. */
    }
    while (at > consensus_commit_index(consensus)) {
        uint32_t position;
        struct entry entry;
        AUTO(run_unref) struct run *run = store_find(consensus->store, at, &position);
        if (run == NULL) {
            break;
        }
        run_entry(run, position, &entry);
        if (term != 0 && entry.term != term) {
            break;
        }
        term = entry.term;
        at--;
    }
    return at < last_index ? at : last_index;
}

static size_t put_append_result(const struct consensus *consensus,
    const struct raft_append_entries_result *result, uint8_t *head)
{
    static const uint16_t disk_bits[] = {
        [WRITE_MAINTENANCE] = MESSAGE_DISK_FULL | MESSAGE_TAKES_MAINTENANCE,
        [WRITE_CLEANUP] = MESSAGE_DISK_FULL | MESSAGE_TAKES_CLEANUP,
        [WRITE_PRIORITIES] = MESSAGE_DISK_FULL};
    struct message_append_result out = {.term = result->term,
        .rejected = result->rejected,
        .last_index = result->last_log_index,
        .features = result->features,
        .capacity = result->capacity};

    out.features |= disk_bits[store_lowest_priority(consensus->store)];
    /* libraft 0.22.1 leaves last_log_index uninitialized when it rejects an old term. */
    if (out.last_index > consensus_last_index(consensus)) {
        out.last_index = 0;
    }
    if (out.rejected != 0 && out.last_index >= out.rejected) {
        out.last_index = out.rejected - 1;
    }
    if (out.rejected != 0) {
        out.last_index = conflict_hint(consensus, out.rejected, out.last_index);
    }
    return message_append_result_put(head, &out);
}

static size_t put_vote(const struct raft_request_vote *vote, uint8_t *head)
{
    return message_vote_put(head, &(struct message_vote){.term = vote->term,
                                      .candidate_id = vote->candidate_id,
                                      .last_index = vote->last_log_index,
                                      .last_term = vote->last_log_term,
                                      .is_disrupting = vote->disrupt_leader,
                                      .is_pre_vote = vote->pre_vote});
}

static size_t put_vote_result(
    const struct consensus *consensus, const struct raft_request_vote_result *result, uint8_t *head)
{
    uint64_t term = result->term;
    bool is_conditional = result->vote_granted && consensus->is_conditional;

    /* libraft rejects a pre-vote with the requested term; send ours instead. Otherwise a candidate
     * with a stale term and the only electable log would never catch up, and no leader could be
     * elected. */
    if (result->pre_vote && !result->vote_granted && term < consensus_term(consensus)) {
        term = consensus_term(consensus);
    }
    return message_vote_result_put(head,
        &(struct message_vote_result){.term = term,
            .is_granted = result->vote_granted && !is_conditional,
            .is_pre_vote = result->pre_vote,
            .features =
                (uint16_t)(result->features | (is_conditional ? MESSAGE_CONDITIONAL_VOTE : 0)),
            .capacity = result->capacity});
}

/* Remember which snapshot libraft requested for server `id`. Elements of removed servers are
 * reused. */
static void record_snapshot_request(struct consensus *consensus, uint64_t id, uint64_t index)
{
    struct snapshot_request *target = find_snapshot_request(consensus, id);

    for (size_t i = 0; i < PEERS_MAX && target == NULL; i++) {
        struct snapshot_request *request = &consensus->snapshot_requests[i];
        if (request->index == 0 || members_find(&consensus->members, request->id) == NULL) {
            target = request;
        }
    }
    if (target != NULL) {
        *target = (struct snapshot_request){.id = id, .index = index};
    }
}

static void translate(
    struct consensus *consensus, const struct raft_message *message, struct consensus_message *out)
{
    const struct raft_append_entries *append = &message->append_entries;
    const struct raft_timeout_now *timeout = &message->timeout_now;

    out->to = message->server_id;
    out->size = 0;
    switch (message->type) {
    case RAFT_APPEND_ENTRIES:
        out->type = FRAME_APPEND;
        out->append = (struct message_append){.term = append->term,
            .prev_index = append->prev_log_index,
            .prev_term = append->prev_log_term,
            .commit = append->leader_commit,
            .count = append->n_entries};
        break;
    case RAFT_APPEND_ENTRIES_RESULT:
        out->type = FRAME_APPEND_RESULT;
        out->size = put_append_result(consensus, &message->append_entries_result, out->head);
        break;
    case RAFT_REQUEST_VOTE:
        out->type = FRAME_VOTE;
        out->size = put_vote(&message->request_vote, out->head);
        break;
    case RAFT_REQUEST_VOTE_RESULT:
        out->type = FRAME_VOTE_RESULT;
        out->size = put_vote_result(consensus, &message->request_vote_result, out->head);
        break;
    case RAFT_INSTALL_SNAPSHOT:
        out->type = FRAME_IMAGE_BEGIN;
        record_snapshot_request(
            consensus, message->server_id, message->install_snapshot.last_index);
        break;
    case RAFT_TIMEOUT_NOW:
        out->type = FRAME_TIMEOUT_NOW;
        out->size =
            message_timeout_now_put(out->head, &(struct message_timeout_now){.term = timeout->term,
                                                   .last_index = timeout->last_log_index,
                                                   .last_term = timeout->last_log_term});
        break;
    default:
        UNREACHABLE();
    }
}

bool consensus_next_message(struct consensus *consensus, struct consensus_message *out_message)
{
    while (consensus->messages_taken < consensus->update.messages.n) {
        const struct raft_message *message =
            &consensus->update.messages.batch[consensus->messages_taken++];
        if (!consensus->is_quiet || message->type != RAFT_APPEND_ENTRIES_RESULT) {
            translate(consensus, message, out_message);
            return true;
        }
    }
    return false;
}
