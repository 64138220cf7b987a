/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Membership changes, one server at a time (thesis 4.1, 4.2.1), and leadership transfer (3.10).
 *
 *   ADD       adding ──▶ catching up ──▶ promoting ──▶ answered
 *   REMOVE    removing ──▶ answered, or handing over ──▶ answered: not by us
 *   TRANSFER  transferring ──▶ answered
 *
 * A leader does not remove itself: it hands leadership over, and who asked asks the next leader.
 * Were it to crash with the entry in its log alone, it could not stand for election, and of two
 * servers the other could not win one (thesis 4.2.2).
 *
 * Catching up appends nothing, so it yields to other changes. The learner stays and asks again.
 *
 * A change that loses its leader is answered with ERR_LEADERSHIP_LOST: its entry may still be
 * committed by the next one, so who asked looks at the members again.
 */
#include "log/replica_change.h"

#include <stdio.h>

#include "base/auto.h"
#include "base/check.h"
#include "log/health/replica_health.h"
#include "log/replica_propose.h"

enum { UNREACHABLE_MS = 10000 };

enum change_phase {
    CHANGE_NONE,
    CHANGE_ADDING,       /* The learner's entry is in the log. */
    CHANGE_CATCHING_UP,  /* The learner receives the log. */
    CHANGE_PROMOTING,    /* The voter's entry is in the log. */
    CHANGE_HANDING_OVER, /* Somebody else must remove us. */
    CHANGE_REMOVING,
    CHANGE_TRANSFERRING,
};

/* Answered at the end of the turn: its replica_change() may not have returned yet. */
static void finish(struct replica *replica, enum err err, const char *text)
{
    if (replica->is_change_over) {
        return;
    }
    replica->is_change_over = true;
    replica->change_error = (struct error){0};
    if (err != ERR_OK) {
        error_set(&replica->change_error, err, "%s", text);
    }
    if (replica->change->phase == CHANGE_CATCHING_UP && err != ERR_OK) {
        consensus_unwatch(replica->consensus);
    }
}

void replica_change_answer(struct replica *replica)
{
    struct replica_change *change = replica->change;
    struct replica_change *displaced = replica->displaced;
    struct error error = replica->change_error, busy = {0};
    const bool is_over = replica->is_change_over;

    replica->displaced = NULL;
    if (is_over) {
        replica->change = NULL;
        replica->is_change_over = false;
    }
    if (displaced != NULL) {
        error_set(&busy, ERR_BUSY, "another change of the members goes first");
        displaced->on_done(displaced, &busy);
    }
    if (is_over) {
        change->on_done(change, &error);
    }
}

/* Append `members`, the present ones with one change. */
static enum err append_members(struct replica *replica, const struct members *members)
{
    AUTO(buffer_deinit) struct buffer encoded;
    enum err err;

    buffer_init(&encoded, ARCHIVE_CONFIGURATION_MAX);
    err = members_encode(members, &encoded);
    if (err == ERR_OK) {
        err = replica_append_special(replica, ENTRY_CONFIGURATION, buffer_bytes(&encoded));
        replica->change->index = consensus_next_index(replica->consensus) - 1;
    }
    return err;
}

/* Append the present members with server `id` as a learner or a voter. */
static enum err append_member(
    struct replica *replica, uint64_t id, const char *address, bool is_voter)
{
    struct members members = *consensus_members(replica->consensus);
    struct member *member = (struct member *)(uintptr_t)members_find(&members, id);
    enum err err = ERR_OK;

    if (member != NULL) {
        member->is_voter = is_voter;
    } else {
        err = members_add(&members, id, address, is_voter);
    }
    return err == ERR_OK ? append_members(replica, &members) : err;
}

static void start_catching_up(struct replica *replica)
{
    replica->change->phase = CHANGE_CATCHING_UP;
    consensus_watch(replica->consensus, replica->change->id);
}

static void check_reachable(struct replica *replica)
{
    const struct replica_change *change = replica->change;
    const uint64_t now_ms = env_now_ms(replica->env);
    struct error error = {0};

    if (peers_is_up(replica->peers, change->id)) {
        replica->learner_seen_ms = now_ms;
    } else if (now_ms - replica->learner_seen_ms >= UNREACHABLE_MS) {
        error_set(&error, ERR_CONNECTION,
            "the leader cannot connect to server %llu at %s: check the firewall and --advertise",
            (unsigned long long)change->id, change->address);
        finish(replica, error.code, error.text);
    }
}

static void advance_catching_up(struct replica *replica)
{
    struct replica_change *change = replica->change;
    enum err err;

    switch (consensus_progress(replica->consensus, change->id)) {
    case CONSENSUS_UNKNOWN:
        finish(replica, ERR_CONFLICT, "the server was removed while it was catching up");
        break;
    case CONSENSUS_STALLED:
        start_catching_up(replica); /* Until the change's own time is up. */
        check_reachable(replica);
        break;
    case CONSENSUS_CAUGHT_UP:
        consensus_unwatch(replica->consensus);
        change->phase = CHANGE_PROMOTING;
        err = append_member(replica, change->id, change->address, true);
        if (err != ERR_OK) {
            finish(replica, err, "cannot promote the server to a voting member");
        }
        break;
    default:
        check_reachable(replica);
        break;
    }
}

static void advance_handing_over(struct replica *replica)
{
    if (replica->role != REPLICA_LEADER) {
        finish(replica, ERR_LEADERSHIP_LOST,
            "leadership was transferred first: retry on the new leader");
    } else if (!consensus_is_transferring(replica->consensus)) {
        finish(replica, ERR_TIMEOUT,
            "the server is the leader and no other server took over in time: only another leader "
            "can remove it");
    }
}

static void advance_transferring(struct replica *replica)
{
    const uint64_t target = replica->change->id, leader = replica->leader_id;

    if (replica->role == REPLICA_LEADER) {
        if (!consensus_is_transferring(replica->consensus)) {
            finish(replica, ERR_TIMEOUT, "the server did not take over in time");
        }
    } else if (leader != 0 && leader != replica->options.id) {
        finish(replica, target == 0 || leader == target ? ERR_OK : ERR_CONFLICT,
            "another server was elected instead: check reckon member list and try again");
    }
}

static bool is_committed(const struct replica *replica)
{
    return replica->applied >= replica->change->index && !consensus_is_changing(replica->consensus);
}

void replica_change_advance(struct replica *replica)
{
    struct replica_change *change = replica->change;

    if (change == NULL || replica->is_change_over || replica->is_stopped) {
        return;
    }
    if (change->phase == CHANGE_TRANSFERRING) {
        advance_transferring(replica);
        return;
    }
    if (change->phase == CHANGE_HANDING_OVER) {
        advance_handing_over(replica);
        return;
    }
    if (change->phase == CHANGE_REMOVING && is_committed(replica)) {
        finish(replica, ERR_OK, "");
        return;
    }
    if (replica->role != REPLICA_LEADER) {
        finish(replica, ERR_LEADERSHIP_LOST,
            "leadership was lost during the change: check reckon member list and try again");
        return;
    }
    if (change->phase == CHANGE_ADDING && is_committed(replica)) {
        start_catching_up(replica);
    } else if (change->phase == CHANGE_CATCHING_UP) {
        advance_catching_up(replica);
    } else if (change->phase == CHANGE_PROMOTING && is_committed(replica)) {
        finish(replica, ERR_OK, "");
    }
}

static enum err begin_add(struct replica *replica, struct replica_change *change)
{
    const struct member *member = members_find(consensus_members(replica->consensus), change->id);

    replica->learner_seen_ms = env_now_ms(replica->env);
    if (member == NULL) {
        change->phase = CHANGE_ADDING;
        return append_member(replica, change->id, change->address, false);
    }
    if (member->is_voter) {
        return ERR_EXISTS;
    }
    /* An earlier attempt left it a learner, which may still be catching up. */
    start_catching_up(replica);
    return ERR_OK;
}

static enum err transfer(struct replica *replica, uint64_t id)
{
    replica_propose_flush(replica);
    return consensus_transfer(replica->consensus, id != 0 ? id : replica_health_successor(replica));
}

static enum err begin_remove(struct replica *replica, struct replica_change *change)
{
    struct members members = *consensus_members(replica->consensus);
    const struct member *member = members_find(&members, change->id);

    if (member == NULL) {
        return ERR_NOT_FOUND;
    }
    if (member->is_voter && members_voters(&members) == 1) {
        return ERR_INVALID; /* The last voter. */
    }
    if (change->id == replica->options.id) {
        change->phase = CHANGE_HANDING_OVER;
        return transfer(replica, 0) == ERR_OK ? ERR_OK : ERR_UNAVAILABLE;
    }
    change->phase = CHANGE_REMOVING;
    members_remove(&members, change->id);
    return append_members(replica, &members);
}

/* Writes wait during an attempt, so none is made that must fail, or that the server would undo. */
static enum err begin_transfer(struct replica *replica, struct replica_change *change)
{
    const struct remote *remote =
        replica_is_voter(replica, change->id) ? replica_remote(replica, change->id) : NULL;
    enum err err;

    if (remote != NULL && !peers_is_up(replica->peers, remote->id)) {
        finish(replica, ERR_TIMEOUT, "the leader cannot reach the server");
        return ERR_OK;
    }
    if (remote != NULL && remote->is_disk_full &&
        (!store_is_full(replica->store) || replica_health_successor(replica) != 0)) {
        finish(replica, ERR_NO_SPACE,
            "the server cannot lead while its disk is full: free space, or choose another server");
        return ERR_OK;
    }
    if (replica_health_is_degraded(replica, change->id)) {
        finish(replica, ERR_TIMEOUT,
            "the server cannot lead while its disk, CPU or network is slower than the others'");
        return ERR_OK;
    }
    err = transfer(replica, change->id);
    change->phase = CHANGE_TRANSFERRING;
    return err;
}

/* Free the slot for `next` if it only waits for a learner. Among new servers, one that is reachable
 * keeps it. */
static void displace_catch_up(struct replica *replica, const struct replica_change *next)
{
    struct replica_change *current = replica->change;

    if (current == NULL || current->phase != CHANGE_CATCHING_UP || replica->is_change_over ||
        replica->displaced != NULL ||
        (next->kind == REPLICA_ADD && peers_is_up(replica->peers, current->id))) {
        return;
    }
    consensus_unwatch(replica->consensus);
    replica->displaced = current;
    replica->change = NULL;
}

enum err replica_change(struct replica *replica, struct replica_change *change)
{
    enum err err;

    if (replica->is_stopped) {
        return ERR_SHUTDOWN;
    }
    if (!replica->is_started || replica->role != REPLICA_LEADER) {
        return ERR_NOT_LEADER;
    }
    displace_catch_up(replica, change);
    if (replica->change != NULL || consensus_is_changing(replica->consensus) ||
        consensus_is_transferring(replica->consensus)) {
        return ERR_BUSY;
    }
    if (consensus_commit_index(replica->consensus) < replica->ready_index) {
        return ERR_UNAVAILABLE; /* Nothing of this term is committed yet (thesis 4.1). */
    }
    change->deadline_ms =
        env_now_ms(replica->env) + (change->timeout_ms != 0 ? change->timeout_ms : 60000);
    change->index = 0;
    change->phase = CHANGE_NONE;
    replica->change = change;
    switch (change->kind) {
    case REPLICA_ADD:
        err = begin_add(replica, change);
        break;
    case REPLICA_REMOVE:
        err = begin_remove(replica, change);
        break;
    default:
        err = begin_transfer(replica, change);
        break;
    }
    if (err != ERR_OK) {
        replica->change = NULL;
        replica->is_change_over = false;
    }
    return err;
}

void replica_change_tick(struct replica *replica, uint64_t now_ms)
{
    replica_change_advance(replica);
    if (replica->change != NULL && !replica->is_change_over &&
        now_ms >= replica->change->deadline_ms) {
        finish(replica, ERR_TIMEOUT, "the change did not complete in time");
    }
}

void replica_change_cancel(struct replica *replica, enum err err)
{
    if (replica->change != NULL) {
        finish(replica, err, err_text(err));
    }
}
