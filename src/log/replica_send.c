/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Messages to the other servers. Consensus says "entries so many from here on"; the entries are
 * found in memory, or read back from the archive for a follower that is far behind.
 */
#include "log/replica_impl.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/auto.h"
#include "base/check.h"
#include "log/replica_image.h"

/* -- Who there is ------------------------------------------------------------------------------ */

static void remove_remote(struct replica *replica, struct remote *remote)
{
    remote->is_removed = true;
    remote->image.is_active = false;
    peers_remove(replica->peers, remote->id);
}

static enum err add_remote(struct replica *replica, uint64_t id, const char *address)
{
    struct remote *remote = replica_remote(replica, id);

    if (remote == NULL) {
        remote = calloc(1, sizeof *remote);
        if (remote == NULL) {
            return ERR_NO_MEMORY;
        }
        remote->replica = replica;
        remote->id = id;
        buffer_init(&remote->image.configuration, ARCHIVE_CONFIGURATION_MAX);
        buffer_init(&remote->image.chunk, ARCHIVE_IMAGE_CHUNK);
        list_push_back(&replica->remotes, &remote->link);
    }
    return peers_set(replica->peers, id, address);
}

/* Connections to who is in `members` and not in `but`. */
static enum err add_remotes(
    struct replica *replica, const struct members *members, const struct members *but)
{
    enum err err = ERR_OK;

    for (uint32_t i = 0; i < members->count && err == ERR_OK; i++) {
        const struct member *member = &members->items[i];
        if (member->id != replica->options.id &&
            (but == NULL || members_find(but, member->id) == NULL)) {
            err = add_remote(replica, member->id, member->address);
        }
    }
    return err;
}

enum err replica_connect_archived(struct replica *replica)
{
    struct members members;
    enum err err = members_decode(buffer_bytes(&replica->restore.start.configuration), &members);

    return err == ERR_OK ? add_remotes(replica, &members, NULL) : err;
}

/* Who is in the newest configuration is talked to, committed or not (thesis 4.1); who was in the
 * last committed one stays until the next is: a leader that removes itself must be heard. */
void replica_set_remotes(struct replica *replica)
{
    const struct members *members = consensus_members(replica->consensus);
    const struct members *committed = consensus_members_committed(replica->consensus);
    struct list *next;
    enum err err;

    err = add_remotes(replica, members, NULL);
    if (err == ERR_OK) {
        err = add_remotes(replica, committed, members);
    }
    if (err != ERR_OK) {
        replica_stop(replica, err, "cannot set up connections to the members: %s", err_text(err));
        return;
    }
    for (struct list *at = replica->remotes.next; at != &replica->remotes; at = next) {
        struct remote *remote = LIST_ITEM(at, struct remote, link);
        next = at->next;
        if (!remote->is_removed && members_find(members, remote->id) == NULL &&
            members_find(committed, remote->id) == NULL) {
            remove_remote(replica, remote);
        }
    }
    replica_set_welcome(replica);
}

void replica_set_welcome(struct replica *replica)
{
    const struct members *members = consensus_members(replica->consensus);
    bool is_member = members_find(members, replica->options.id) != NULL;
    bool is_led = replica->leader_id != 0 && members_find(members, replica->leader_id) != NULL;

    peers_set_open(replica->peers, !is_member || !is_led);
}

/* -- Entries ----------------------------------------------------------------------------------- */

static void drop_sends(struct remote *remote)
{
    remote->sends_count = 0;
}

static bool is_leading(const struct replica *replica)
{
    return replica->role == REPLICA_LEADER && !replica->is_stopped;
}

/* One APPEND with `count` entries from `position` of `run` on. */
static void send_run(struct remote *remote, struct message_append *send, struct run *run,
    uint32_t position, uint32_t count)
{
    struct replica *replica = remote->replica;
    uint8_t head[MESSAGE_HEAD_MAX];
    struct bytes parts[2];
    struct entry last;
    uint64_t told;
    struct message_append message = {.term = consensus_term(replica->consensus),
        .prev_index = send->prev_index,
        .prev_term = send->prev_term,
        .commit = send->commit,
        .count = count};

    parts[0] = bytes_of(head, message_append_put(head, &message));
    parts[1] = count > 0 ? run_packed(run, position, count) : bytes_of(NULL, 0);
    if (!peers_send(replica->peers, remote->id, FRAME_APPEND, parts, count > 0 ? 2 : 1)) {
        /* As lost on the network: consensus finds out by the next heartbeat's answer. */
        drop_sends(remote);
        return;
    }
    /* The follower believes it as far as it knows the entries to be ours. */
    told = send->commit < send->prev_index + count ? send->commit : send->prev_index + count;
    if (told > remote->told_commit) {
        remote->told_commit = told;
    }
    if (count > 0) {
        run_entry(run, position + count - 1, &last);
        sent_range_add(&remote->sent, &message, last.term, env_now_ms(replica->env));
        send->prev_index += count;
        send->prev_term = last.term;
        send->count -= count;
    }
}

/* How many entries from `position` on make up about REPLICA_FRAME_SIZE bytes; at least one. */
static uint32_t fitting(const struct run *run, uint32_t position, uint32_t count_max)
{
    uint32_t count = run_count(run) - position;

    if (count > count_max) {
        count = count_max;
    }
    while (count > 1 && run_packed(run, position, count).size > REPLICA_FRAME_SIZE) {
        count = (count + 1) / 2;
    }
    return count;
}

/* A command without a body was purged: it cannot be applied any more and must not be sent. Our
 * image holds what it did. */
static bool is_purged(const struct entry *entry)
{
    return entry->type == ENTRY_COMMAND && entry->body.size == 0;
}

/* How many of the run's entries come before the first that was purged. */
static uint32_t count_whole(const struct run *run)
{
    uint32_t count = 0;

    while (count < run_count(run)) {
        struct entry entry;
        run_entry(run, count, &entry);
        if (is_purged(&entry)) {
            break;
        }
        count++;
    }
    return count;
}

static void on_read(struct store_read *read, enum err result)
{
    struct remote *remote = LIST_ITEM(read, struct remote, read);
    struct replica *replica = remote->replica;
    struct message_append *send = &remote->sends[remote->sends_first];
    AUTO(run_unref) struct run *run = read->run;
    uint32_t position = 0;
    uint32_t whole = result == ERR_OK ? count_whole(run) : 0;

    read->run = NULL;
    remote->is_reading = false;
    if (!replica_returned(replica) || remote->is_removed) {
        return;
    }
    if (result == ERR_OK && whole == 0) {
        result = ERR_GONE;
    }
    if (result != ERR_OK || !is_leading(replica)) {
        drop_sends(remote);
        /* If no server can repair a damaged entry, only a later snapshot gets past it. */
        if (result == ERR_CORRUPT && is_leading(replica) && replica->repair.unrepaired_last != 0) {
            replica_want_image(replica, read->index);
            result = replica->image_index >= read->index ? ERR_GONE : result;
        }
        if (result == ERR_GONE && is_leading(replica)) {
            /* Retention was faster than the follower; consensus does not know that it needs the
             * image, and need not: the follower's answer moves it on. */
            replica_image_send(replica, remote);
        }
        return;
    }
    while (remote->sends_count > 0 && position < whole && send->count > 0 &&
           run_first_index(run) + position == send->prev_index + 1) {
        uint32_t left = whole - position;
        uint32_t count = fitting(run, position, left < send->count ? left : send->count);
        send_run(remote, send, run, position, count);
        position += count;
    }
}

/* Advance the first APPEND that waits; false where it has to wait on. */
static bool send_first(struct remote *remote)
{
    struct replica *replica = remote->replica;
    struct message_append *send = &remote->sends[remote->sends_first];

    if (send->count > 0) {
        sent_range_trim(&remote->sent, send);
        if (send->count == 0) {
            send_run(remote, send, NULL, 0, 0);
        }
        if (remote->sends_count == 0) {
            return false;
        }
    }
    while (send->count > 0) {
        uint32_t position;
        AUTO(run_unref)
        struct run *run = store_find(replica->store, send->prev_index + 1, &position);
        if (remote->is_reading || peers_queued(replica->peers, remote->id) > REPLICA_QUEUED_MAX) {
            return false;
        }
        if (run == NULL) {
            remote->is_reading = true;
            remote->read = (struct store_read){.index = send->prev_index + 1,
                .count_max = send->count,
                .size_max = REPLICA_FRAME_SIZE,
                .on_read = on_read};
            replica->pending++;
            store_read(replica->store, &remote->read);
            return false;
        }
        send_run(remote, send, run, position, fitting(run, position, send->count));
        if (remote->sends_count == 0) {
            return false;
        }
    }
    remote->sends_first = (remote->sends_first + 1) % REPLICA_SENDS_MAX;
    remote->sends_count--;
    return true;
}

static void send_append(struct remote *remote, const struct message_append *send)
{
    struct message_append whole = *send;

    if (remote->sends_count == 0) {
        remote->sends_first = 0;
    }
    if (send->count == 0) {
        /* Behind entries that wait a heartbeat would be rejected: it goes where they begin. */
        if (remote->sends_count > 0) {
            whole.prev_index = remote->sends[remote->sends_first].prev_index;
            whole.prev_term = remote->sends[remote->sends_first].prev_term;
        }
        send_run(remote, &whole, NULL, 0, 0);
        return;
    }
    if (remote->sends_count == REPLICA_SENDS_MAX) {
        drop_sends(remote);
        return;
    }
    remote->sends[(remote->sends_first + remote->sends_count) % REPLICA_SENDS_MAX] = *send;
    remote->sends_count++;
    while (remote->sends_count > 0 && send_first(remote)) {
    }
}

void replica_send_waiting(struct replica *replica)
{
    for (struct list *at = replica->remotes.next; at != &replica->remotes; at = at->next) {
        struct remote *remote = LIST_ITEM(at, struct remote, link);
        if (!is_leading(replica)) {
            drop_sends(remote);
        }
        while (!remote->is_removed && remote->sends_count > 0 && send_first(remote)) {
        }
    }
}

void replica_forget_told(struct replica *replica, uint64_t id)
{
    struct remote *remote = replica_remote(replica, id);

    if (remote != NULL) {
        remote->told_commit = 0;
        remote->sent = (struct sent_range){0};
        remote->image.is_waiting = false;
        remote->image.is_active = false;
    }
}

/* Followers to whom nothing else is sent learn at once how far the log is committed. */
void replica_tell_commit(struct replica *replica)
{
    uint64_t commit = consensus_commit_index(replica->consensus);
    uint8_t head[MESSAGE_HEAD_MAX];

    if (!is_leading(replica) || replica->votes_pending > 0) {
        return;
    }
    for (struct list *at = replica->remotes.next; at != &replica->remotes; at = at->next) {
        struct remote *remote = LIST_ITEM(at, struct remote, link);
        uint64_t match = consensus_match_index(replica->consensus, remote->id);
        uint32_t position;
        struct entry entry;
        struct message_commit message = {.term = consensus_term(replica->consensus)};
        if (remote->is_removed || remote->told_commit >= commit || remote->sends_count > 0) {
            continue;
        }
        message.index = commit < match ? commit : match;
        if (message.index <= remote->told_commit) {
            continue;
        }
        AUTO(run_unref) struct run *run = store_find(replica->store, message.index, &position);
        if (run == NULL) {
            continue;
        }
        run_entry(run, position, &entry);
        message.index_term = entry.term;
        struct bytes part = bytes_of(head, message_commit_put(head, &message));
        if (peers_send(replica->peers, remote->id, FRAME_COMMIT, &part, 1)) {
            remote->told_commit = message.index;
        }
    }
}

/* -- Messages of consensus --------------------------------------------------------------------- */

void replica_send_message(struct replica *replica, const struct consensus_message *message)
{
    struct remote *remote = replica_remote(replica, message->to);
    struct bytes part = bytes_of(message->head, message->size);

    if (message->type == FRAME_APPEND) {
        if (remote != NULL && consensus_role(replica->consensus) == REPLICA_LEADER &&
            message->append.term == consensus_term(replica->consensus)) {
            send_append(remote, &message->append);
        }
    } else if (message->type == FRAME_IMAGE_BEGIN) {
        if (remote != NULL) {
            replica_image_send(replica, remote);
        }
    } else {
        /* Answers may go to a server that we do not count among the members, or not yet. */
        (void)peers_send(replica->peers, message->to, message->type, &part, 1);
    }
}
