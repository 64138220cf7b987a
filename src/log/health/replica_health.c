/* SPDX-License-Identifier: Apache-2.0 */
#include "log/health/replica_health.h"

#include <inttypes.h>
#include <sys/param.h>

#include "base/trace.h"
#include "log/replica_propose.h"

enum {
    PING_MS = 50,             /* To and from the leader. */
    FOLLOWER_PING_MS = 200,   /* Between followers. */
    HANDOVER_PAUSE_MS = 1000, /* Writes wait during a handover, so let them through in between. */
    HUNG_FLUSH_MS = 5000,
    HUNG_WARNING_PAUSE_MS = 60000,
};

/* -- Reports ----------------------------------------------------------------------------------- */

static bool send_report(struct replica *replica, uint64_t id, enum peers_health kind)
{
    uint8_t head[MESSAGE_HEAD_MAX];
    struct message_health report = {.term = replica->term,
        .leader_id = replica->leader_id,
        .applied = replica->applied,
        .health = replica->health,
        .is_degraded = health_monitor_degradation(&replica->monitor) != NULL};

    memcpy(report.delays_ms, replica->monitor.delays_ms, sizeof report.delays_ms);
    /* The first report after a pause precedes the step that measures it, and may be the only one.
     */
    if (replica->monitor.step_ms != 0) {
        const uint64_t gap_ms = env_now_ms(replica->env) - replica->monitor.step_ms;

        report.delays_ms[HEALTH_STALL] =
            MAX(report.delays_ms[HEALTH_STALL], (uint32_t)MIN(gap_ms, UINT32_MAX));
    }
    return peers_send_health(
        replica->peers, id, kind, bytes_of(head, message_health_put(head, &report)));
}

void replica_health_receive(
    void *data, uint64_t id, enum peers_health kind, struct bytes payload, uint32_t rtt_ms)
{
    struct replica *replica = data;
    struct remote *remote = replica_remote(replica, id);
    uint64_t now_ms = env_now_ms(replica->env);
    struct message_health report;

    if (!replica->is_started || replica->is_stopped ||
        message_health_get(payload, &report) != ERR_OK) {
        return;
    }
    if (kind == PEERS_PING) {
        (void)send_report(replica, id, PEERS_PONG);
    }
    if (chain_check_differs(replica->chains, id)) {
        return;
    }
    /* A report bridges a retransmission on the connection for messages. If that stays silent,
     * nothing is replicated, and an election is right. */
    if (report.term == replica->term && report.leader_id == replica->leader_id &&
        peers_silence_ms(replica->peers, id) < UINT64_C(2) * replica->election_ms) {
        consensus_note_contact(replica->consensus, id);
    }
    /* Only a keepalive is ordered after the leader's heartbeats. */
    if (kind == PEERS_KEEPALIVE && id == replica->leader_id && report.term == replica->term &&
        report.leader_id == 0) {
        replica_on_peer_down(replica, id, true);
    }
    if (remote == NULL) {
        return;
    }
    remote->health.has_report = true;
    remote->health.report = report;
    remote->health.report_ms = now_ms;
    if (kind == PEERS_PONG) {
        health_monitor_add_rtt(&replica->monitor, &remote->health, rtt_ms, now_ms);
        if (rtt_ms <= health_peer_rtt_ms(&remote->health) + HEALTH_NORMAL_MS) {
            peers_reconnect_silent(
                replica->peers, id, replica->election_ms + FOLLOWER_PING_MS + 2 * rtt_ms);
        }
    }
}

void replica_health_resign(struct replica *replica)
{
    for (struct list *at = replica->remotes.next; at != &replica->remotes; at = at->next) {
        (void)send_report(replica, LIST_ITEM(at, struct remote, link)->id, PEERS_KEEPALIVE);
    }
}

static void keep_in_touch(struct replica *replica, struct remote *remote, uint64_t now_ms)
{
    bool is_leader = replica->leader_id == remote->id;
    uint32_t pause_ms = is_leader || replica->role == REPLICA_LEADER ? PING_MS : FOLLOWER_PING_MS;
    /* Heartbeats and their replies queue up behind a large frame, so its bytes stand in for them.
     */
    bool is_receiving = !chain_check_differs(replica->chains, remote->id) &&
                        peers_is_receiving(replica->peers, remote->id) &&
                        peers_silence_ms(replica->peers, remote->id) < PING_MS;

    if (is_receiving) {
        consensus_note_contact(replica->consensus, remote->id);
    }
    if (is_receiving && now_ms >= remote->keepalive_ms + PING_MS) {
        remote->keepalive_ms = now_ms;
        (void)send_report(replica, remote->id, PEERS_KEEPALIVE);
    }
    if (now_ms >= remote->ping_ms + pause_ms && send_report(replica, remote->id, PEERS_PING)) {
        remote->ping_ms = now_ms;
    }
    if (replica->leader_id == 0 && remote->health.report.leader_id == remote->id) {
        remote->health.has_report = false; /* The election cannot count on the lost leader. */
    }
}

/* -- Handover ---------------------------------------------------------------------------------- */

static bool is_degraded(const struct remote *remote)
{
    return health_peer_is_fresh(&remote->health, env_now_ms(remote->replica->env)) &&
           remote->health.report.is_degraded;
}

bool replica_health_is_degraded(struct replica *replica, uint64_t id)
{
    const struct remote *remote = replica_remote(replica, id);

    return remote != NULL && is_degraded(remote);
}

static bool is_responsive_voter(const struct replica *replica, const struct remote *remote)
{
    return !remote->is_removed && replica_is_voter(replica, remote->id) &&
           peers_is_up(replica->peers, remote->id) &&
           peers_silence_ms(replica->peers, remote->id) < replica->election_ms;
}

/* A server that has just recovered is better than a leader whose disk hangs now. */
static bool may_succeed(const struct replica *replica, const struct remote *remote, uint64_t match)
{
    return !is_degraded(remote) ||
           (replica->monitor.is_flushing && replica->monitor.flush_ms >= replica->election_ms &&
               match > consensus_stored_index(replica->consensus) &&
               remote->health.report.delays_ms[HEALTH_DISK] <= HEALTH_NORMAL_MS);
}

/* One pause does not make a server degraded, but may be the first of many. A server whose report
 * is overdue may be in one. */
static bool has_stalled(const struct remote *remote)
{
    const struct health_peer *peer = &remote->health;
    const uint64_t due_ms = peer->report_ms + HEALTH_NORMAL_MS + health_peer_rtt_ms(peer);

    return peer->has_report && (peer->report.delays_ms[HEALTH_STALL] > HEALTH_NORMAL_MS ||
                                   env_now_ms(remote->replica->env) > due_ms);
}

uint64_t replica_health_successor(const struct replica *replica)
{
    uint64_t best_id = 0;
    uint64_t best_rank = 0;

    for (struct list *at = replica->remotes.next; at != &replica->remotes; at = at->next) {
        const struct remote *remote = LIST_ITEM(at, struct remote, link);
        uint64_t match = consensus_match_index(replica->consensus, remote->id);
        bool is_ready = match >= consensus_commit_index(replica->consensus) && !has_stalled(remote);
        uint64_t rank = is_degraded(remote) ? 1 : 1 + match + (is_ready ? UINT64_MAX / 2 : 0);

        if (rank > best_rank && match > 0 && is_responsive_voter(replica, remote) &&
            !remote->is_disk_full && may_succeed(replica, remote, match)) {
            best_id = remote->id;
            best_rank = rank;
        }
    }
    return best_id;
}

/* Whether the other voters can elect a leader without this server. Their reports may be late. */
static bool can_do_without_self(const struct replica *replica)
{
    uint32_t count = 0;

    for (struct list *at = replica->remotes.next; at != &replica->remotes; at = at->next) {
        const struct remote *remote = LIST_ITEM(at, struct remote, link);

        count +=
            !remote->is_removed && replica_is_voter(replica, remote->id) &&
            peers_silence_ms(replica->peers, remote->id) < UINT64_C(4) * replica->election_ms &&
            !remote->health.report.is_degraded && !remote->is_disk_full;
    }
    return 2 * count > members_voters(consensus_members(replica->consensus));
}

/* A handover must cross the same bad network, and writes wait during each attempt. An election
 * among the others needs no message from this server. */
static void step_down_if_handover_failed(struct replica *replica)
{
    if (replica->handover_term != replica->term || consensus_is_transferring(replica->consensus)) {
        return;
    }
    replica->handover_term = 0;
    if (replica->monitor.buckets[HEALTH_JITTER].is_degraded && can_do_without_self(replica)) {
        trace(TRACE_WARNING, "log", "server %" PRIu64 ": the handover has failed: stepping down",
            replica->options.id);
        consensus_step_down(replica->consensus);
    }
}

/* This needs no disk: the entries are in memory, and the others elect the successor. */
static void hand_over(struct replica *replica, uint64_t now_ms)
{
    const char *cause = store_is_full(replica->store)
                            ? "the disk is full"
                            : health_monitor_degradation(&replica->monitor);
    bool has_recovered = !store_is_full(replica->store) &&
                         replica->monitor.buckets[HEALTH_DISK].is_degraded &&
                         replica->monitor.delays_ms[HEALTH_DISK] <= HEALTH_NORMAL_MS;
    uint64_t successor;

    if (cause == NULL || has_recovered || now_ms < replica->handover_ms ||
        consensus_is_transferring(replica->consensus)) {
        return;
    }
    successor = replica_health_successor(replica);
    if (successor == 0) {
        return;
    }
    replica->handover_ms = now_ms + MAX(HANDOVER_PAUSE_MS, 2 * replica->election_ms);
    replica_propose_flush(replica);
    if (consensus_transfer(replica->consensus, successor) == ERR_OK) {
        replica->handover_term = replica->term;
        trace(TRACE_WARNING, "log", "server %" PRIu64 ": %s: handing leadership to server %" PRIu64,
            replica->options.id, cause, successor);
    }
}

/* -- Ticks ------------------------------------------------------------------------------------- */

static void observe(struct replica *replica, uint64_t now_ms, struct health_input *input)
{
    const struct consensus *consensus = replica->consensus;
    bool has_vote = replica_is_voter(replica, replica->options.id);
    struct peers_stat stat;

    peers_stat(replica->peers, &stat);
    *input = (struct health_input){.now_ms = now_ms,
        .tolerance_ms = MAX(replica->options.election_ms, REPLICA_ELECTION_MS),
        .is_overtaken = consensus_commit_index(consensus) > consensus_stored_index(consensus),
        .applied = replica->applied,
        .traffic = stat.bytes_sent + stat.bytes_received};
    input->is_flushing = store_is_flushing(replica->store, &input->flush_id);
    for (struct list *at = replica->remotes.next; at != &replica->remotes; at = at->next) {
        struct remote *remote = LIST_ITEM(at, struct remote, link);

        if (remote->is_removed) {
            continue;
        }
        keep_in_touch(replica, remote, now_ms);
        if (has_vote && replica_is_voter(replica, remote->id)) {
            input->voters[input->voters_count++] = &remote->health;
        }
        if (remote->id == replica->leader_id) {
            input->leader = &remote->health;
        }
    }
}

/* A leader that receives nothing still sends heartbeats until TCP's window is full, but it answers
 * no ping. Those heartbeats do not count. */
static uint32_t one_way_ms(const struct replica *replica, const struct health_input *input)
{
    uint64_t unanswered_ms, silence_ms;

    if (input->leader == NULL || !health_peer_is_fresh(input->leader, input->now_ms)) {
        return 0;
    }
    unanswered_ms = input->now_ms - input->leader->report_ms;
    silence_ms = peers_silence_ms(replica->peers, replica->leader_id);
    if (silence_ms >= unanswered_ms || unanswered_ms - silence_ms <= PING_MS) {
        return 0;
    }
    return (uint32_t)MIN(unanswered_ms - silence_ms - PING_MS, REPLICA_ELECTION_MS / 3);
}

static void set_timeouts(struct replica *replica, const struct health_input *input)
{
    struct consensus_timeouts timeouts = health_monitor_timeouts(input);

    /* A candidate's requests leave only when its vote is on disk. */
    if (replica->votes_pending > 0 && replica->leader_id == 0) {
        consensus_restart_timer(replica->consensus);
    }
    replica->election_ms = timeouts.leader_ms;
    timeouts.leader_ms -= one_way_ms(replica, input);
    consensus_set_timeouts(replica->consensus, &timeouts);
}

static void report_changes(struct replica *replica, uint64_t now_ms)
{
    const struct health_monitor *monitor = &replica->monitor;
    enum member_health health = health_monitor_health(monitor);

    if (monitor->is_flushing && monitor->flush_ms >= HUNG_FLUSH_MS &&
        now_ms >= replica->hung_warning_ms) {
        replica->hung_warning_ms = now_ms + HUNG_WARNING_PAUSE_MS;
        trace(TRACE_WARNING, "log",
            "server %" PRIu64 " has been waiting for its disk for %" PRIu32 " s",
            replica->options.id, monitor->flush_ms / 1000);
    }
    if (health == replica->health) {
        return;
    }
    replica->health = health;
    if (health == MEMBER_HEALTHY) {
        trace(TRACE_INFO, "log", "server %" PRIu64 " has recovered", replica->options.id);
    } else {
        trace(TRACE_WARNING, "log", "server %" PRIu64 " cannot keep up: %s", replica->options.id,
            member_health_cause(health));
    }
}

void replica_health_tick(struct replica *replica, uint64_t now_ms)
{
    const bool was_stalling = replica->monitor.buckets[HEALTH_STALL].is_degraded;
    struct health_input input;

    observe(replica, now_ms, &input);
    health_monitor_step(&replica->monitor, &input);
    report_changes(replica, now_ms);
    if (replica->options.election_ms == 0) {
        set_timeouts(replica, &input);
    }
    consensus_set_degraded(
        replica->consensus, health_monitor_degradation(&replica->monitor) != NULL);
    if (input.voters_count > 0 && !replica->receive.is_active &&
        health_monitor_wants_probe(&replica->monitor)) {
        store_probe(replica->store);
    }
    if (replica->role == REPLICA_LEADER) {
        step_down_if_handover_failed(replica);
    }
    /* After the pause that degrades it, a leader first reads what the others have reported. */
    if (replica->role == REPLICA_LEADER &&
        (was_stalling || !replica->monitor.buckets[HEALTH_STALL].is_degraded)) {
        hand_over(replica, now_ms);
    }
}

enum member_health replica_health(const struct replica *replica)
{
    return replica->health;
}
