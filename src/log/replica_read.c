/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Linearizable reads without the log (thesis 6.4): the leader notes its commit index, asks the
 * others whether its term is still theirs, and when a majority has said so the reads may be served
 * by anyone who has applied that index. All reads that arrive while one round is under way share
 * the next. Followers ask the leader for the index, one request at a time.
 */
#include "log/replica_read.h"

#include <stdlib.h>

#include "base/check.h"
#include "log/replica_space.h"

/* A follower that asked for an index. */
struct remote_read {
    struct list link;
    uint64_t id;
    uint64_t request;
    bool is_in_round;
};

static void splice(struct list *to, struct list *from)
{
    struct list *link;

    while ((link = list_pop_front(from)) != NULL) {
        list_push_back(to, link);
    }
}

static void finish(struct replica *replica, struct replica_read *read, enum err result)
{
    list_remove(&read->link);
    CHECK(replica->reads_count > 0);
    replica->reads_count--;
    read->on_done(read, result);
}

enum err replica_read(struct replica *replica, struct replica_read *read)
{
    uint64_t timeout_ms = read->timeout_ms != 0 ? read->timeout_ms : REPLICA_TIMEOUT_MS;

    if (replica->is_stopped) {
        return ERR_SHUTDOWN;
    }
    if (replica->reads_count >= REPLICA_READS_MAX) {
        return ERR_TOO_MANY;
    }
    read->deadline_ms = env_now_ms(replica->env) + timeout_ms;
    read->index = 0;
    list_push_back(&replica->reads_new, &read->link);
    replica->reads_count++;
    return ERR_OK;
}

/* -- Leader ------------------------------------------------------------------------------------ */

static void answer_index(
    struct replica *replica, uint64_t id, uint64_t request, uint64_t index, enum err result)
{
    uint8_t head[MESSAGE_HEAD_MAX];
    struct message_read_index message = {.request = request, .index = index, .result = result};
    struct bytes part = bytes_of(head, message_read_index_put(head, &message));

    (void)peers_send(replica->peers, id, FRAME_READ_INDEX_RESULT, &part, 1);
}

static void confirm_reads(struct replica *replica)
{
    struct list *next;

    replica->is_round_open = false;
    for (struct list *at = replica->reads_round.next; at != &replica->reads_round; at = at->next) {
        LIST_ITEM(at, struct replica_read, link)->index = replica->round_index;
    }
    splice(&replica->reads_apply, &replica->reads_round);
    for (struct list *at = replica->reads_remote.next; at != &replica->reads_remote; at = next) {
        struct remote_read *read = LIST_ITEM(at, struct remote_read, link);
        next = at->next;
        if (read->is_in_round) {
            answer_index(replica, read->id, read->request, replica->round_index, ERR_OK);
            list_remove(&read->link);
            free(read);
        }
    }
}

static bool is_confirmed(const struct replica *replica)
{
    const struct members *members = consensus_members(replica->consensus);
    uint32_t confirmed = 0;

    for (uint32_t i = 0; i < members->count; i++) {
        const struct member *member = &members->items[i];
        const struct remote *remote;
        if (!member->is_voter) {
            continue;
        }
        remote = replica_remote((struct replica *)(uintptr_t)replica, member->id);
        confirmed += member->id == replica->options.id ||
                     (remote != NULL && remote->confirmed_round == replica->round);
    }
    return confirmed > members_voters(members) / 2;
}

static void send_round(struct replica *replica)
{
    uint8_t head[MESSAGE_HEAD_MAX];
    struct message_confirm message = {
        .term = consensus_term(replica->consensus), .round = replica->round};
    struct bytes part = bytes_of(head, message_confirm_put(head, &message));

    replica->round_ms = env_now_ms(replica->env);
    for (struct list *at = replica->remotes.next; at != &replica->remotes; at = at->next) {
        const struct remote *remote = LIST_ITEM(at, struct remote, link);
        if (!remote->is_removed && remote->confirmed_round != replica->round) {
            (void)peers_send(replica->peers, remote->id, FRAME_CONFIRM, &part, 1);
        }
    }
}

static void open_round(struct replica *replica)
{
    bool has_remote = false;

    for (struct list *at = replica->reads_remote.next; at != &replica->reads_remote;
         at = at->next) {
        LIST_ITEM(at, struct remote_read, link)->is_in_round = true;
        has_remote = true;
    }
    if (!has_remote && list_is_empty(&replica->reads_new)) {
        return;
    }
    splice(&replica->reads_round, &replica->reads_new);
    replica->round++;
    replica->round_index = consensus_commit_index(replica->consensus);
    if (replica->round_index < replica->applied) {
        replica->round_index = replica->applied;
    }
    replica->is_round_open = true;
    if (is_confirmed(replica)) {
        confirm_reads(replica); /* We are the only voter. */
    } else {
        send_round(replica);
    }
}

void replica_read_receive_result(
    struct replica *replica, uint64_t id, const struct message_confirm *message)
{
    struct remote *remote = replica_remote(replica, id);

    if (remote == NULL || !message->is_ok || replica->role != REPLICA_LEADER ||
        message->term != consensus_term(replica->consensus) || !replica->is_round_open ||
        message->round != replica->round) {
        return;
    }
    remote->confirmed_round = message->round;
    if (is_confirmed(replica)) {
        confirm_reads(replica);
        replica_read_applied(replica);
    }
}

void replica_read_receive_index(
    struct replica *replica, uint64_t id, const struct message_read_index *message)
{
    struct remote_read *read;

    if (replica->role != REPLICA_LEADER) {
        answer_index(replica, id, message->request, 0, ERR_NOT_LEADER);
        return;
    }
    for (struct list *at = replica->reads_remote.next; at != &replica->reads_remote;
         at = at->next) {
        /* A follower has one request under way: this is it again, or its successor. */
        read = LIST_ITEM(at, struct remote_read, link);
        if (read->id == id && !read->is_in_round) {
            read->request = message->request;
            return;
        }
    }
    read = calloc(1, sizeof *read);
    if (read == NULL) {
        answer_index(replica, id, message->request, 0, ERR_NO_MEMORY);
        return;
    }
    read->id = id;
    read->request = message->request;
    list_push_back(&replica->reads_remote, &read->link);
}

/* -- Follower ---------------------------------------------------------------------------------- */

void replica_read_receive_confirm(
    struct replica *replica, uint64_t id, const struct message_confirm *message)
{
    uint8_t head[MESSAGE_HEAD_MAX];
    struct message_confirm answer = *message;
    struct bytes part;

    /* Who has not gone past the asker's term has not helped to elect anyone after it. */
    answer.is_ok = consensus_term(replica->consensus) <= message->term;
    part = bytes_of(head, message_confirm_put(head, &answer));
    (void)peers_send(replica->peers, id, FRAME_CONFIRM_RESULT, &part, 1);
}

static void ask_leader(struct replica *replica)
{
    uint8_t head[MESSAGE_HEAD_MAX];
    struct message_read_index message;
    struct bytes part;

    if (replica->leader_id == 0 || list_is_empty(&replica->reads_round)) {
        return;
    }
    if (replica->read_request == 0) {
        replica->read_request = ++replica->request_next;
    }
    message = (struct message_read_index){.request = replica->read_request};
    part = bytes_of(head, message_read_index_put(head, &message));
    replica->round_ms = env_now_ms(replica->env);
    (void)peers_send(replica->peers, replica->leader_id, FRAME_READ_INDEX, &part, 1);
}

void replica_read_receive_index_result(
    struct replica *replica, const struct message_read_index *message)
{
    if (replica->read_request == 0 || message->request != replica->read_request ||
        replica->role == REPLICA_LEADER) {
        return;
    }
    if (message->result != ERR_OK) {
        return; /* Asked again after a while, or when another leads. */
    }
    replica->read_request = 0;
    for (struct list *at = replica->reads_round.next; at != &replica->reads_round; at = at->next) {
        LIST_ITEM(at, struct replica_read, link)->index = message->index;
    }
    splice(&replica->reads_apply, &replica->reads_round);
    replica_read_applied(replica);
}

/* -- Both -------------------------------------------------------------------------------------- */

/* A leader knows what is committed once an entry of its own term is. A sole voter knows anyway, and
 * does not wait if that entry finds no disk space. */
static bool knows_commit_index(const struct replica *replica)
{
    return consensus_commit_index(replica->consensus) >= replica->ready_index ||
           (replica->is_full &&
               members_is_sole_voter(consensus_members(replica->consensus), replica->options.id) &&
               !consensus_is_changing(replica->consensus));
}

void replica_read_flush(struct replica *replica)
{
    if (replica->role == REPLICA_LEADER) {
        if (!replica->is_round_open && knows_commit_index(replica)) {
            open_round(replica);
        }
    } else if (list_is_empty(&replica->reads_round) && !list_is_empty(&replica->reads_new)) {
        splice(&replica->reads_round, &replica->reads_new);
        /* Those that asked before may have given up: their answer is older than these reads. */
        replica->read_request = 0;
        ask_leader(replica);
    }
    replica_read_applied(replica);
}

void replica_read_applied(struct replica *replica)
{
    struct list done;
    struct list *next;

    list_init(&done);
    for (struct list *at = replica->reads_apply.next; at != &replica->reads_apply; at = next) {
        struct replica_read *read = LIST_ITEM(at, struct replica_read, link);
        next = at->next;
        if (read->index <= replica->applied || replica_space_blocks(replica, read->index)) {
            list_remove(&read->link);
            list_push_back(&done, &read->link);
        }
    }
    while (!list_is_empty(&done)) {
        struct replica_read *read = LIST_ITEM(done.next, struct replica_read, link);

        finish(replica, read, read->index <= replica->applied ? ERR_OK : ERR_NO_SPACE);
    }
}

bool replica_is_alone(const struct replica *replica)
{
    return replica->role == REPLICA_LEADER && replica->applied >= replica->ready_index &&
           members_is_sole_voter(consensus_members(replica->consensus), replica->options.id);
}

static void drop_remote_reads(struct replica *replica, enum err err)
{
    while (!list_is_empty(&replica->reads_remote)) {
        struct remote_read *read =
            LIST_ITEM(list_pop_front(&replica->reads_remote), struct remote_read, link);
        if (err == ERR_NOT_LEADER) {
            answer_index(replica, read->id, read->request, 0, err);
        }
        free(read);
    }
}

/* The leader changed, or the way to it: what waited for the old one starts again. */
void replica_read_role_changed(struct replica *replica)
{
    replica->is_round_open = false;
    replica->read_request = 0;
    if (replica->role != REPLICA_LEADER) {
        drop_remote_reads(replica, ERR_NOT_LEADER);
    }
    splice(&replica->reads_round, &replica->reads_new);
    splice(&replica->reads_new, &replica->reads_round);
}

static void expire(struct replica *replica, struct list *list, uint64_t now_ms)
{
    struct list *next;

    for (struct list *at = list->next; at != list; at = next) {
        struct replica_read *read = LIST_ITEM(at, struct replica_read, link);
        next = at->next;
        if (now_ms >= read->deadline_ms) {
            finish(replica, read, ERR_TIMEOUT);
        }
    }
}

void replica_read_tick(struct replica *replica, uint64_t now_ms)
{
    expire(replica, &replica->reads_new, now_ms);
    expire(replica, &replica->reads_round, now_ms);
    expire(replica, &replica->reads_apply, now_ms);
    if (replica->role == REPLICA_LEADER) {
        /* The voter whose answer is missing may have been removed. */
        if (replica->is_round_open && is_confirmed(replica)) {
            confirm_reads(replica);
            replica_read_applied(replica);
        }
        if (replica->is_round_open && now_ms - replica->round_ms >= replica->options.heartbeat_ms) {
            send_round(replica);
        }
    } else if (!list_is_empty(&replica->reads_round) &&
               now_ms - replica->round_ms >= replica->election_ms / 3) {
        ask_leader(replica);
    }
}

void replica_read_cancel(struct replica *replica, enum err err)
{
    struct list *lists[] = {&replica->reads_new, &replica->reads_round, &replica->reads_apply};

    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        while (!list_is_empty(lists[i])) {
            finish(replica, LIST_ITEM(lists[i]->next, struct replica_read, link), err);
        }
    }
    drop_remote_reads(replica, err);
}
