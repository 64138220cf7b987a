/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Proposals on their way into the log, exactly once each.
 *
 *             leader: into this turn's run          committed and applied
 *   propose ──────────────────────────▶ opened ──▶ logged ──────────────▶ answered
 *      │                                  │           │
 *      │ not the leader                   ▼           ▼ no longer the leader
 *      └───────────────────────────────▶ away: with the leader, or waiting for one
 *
 * What is away is sent again whenever the leader, or the way to it, changes. The leader recognises
 * the command id, in its log or in the table of recent ones, so that no command enters twice.
 *
 * A heartbeat takes the same way to the leader, whose machine hears it, and is answered there: no
 * entry is made. The others are told, and nobody minds where that is lost.
 */
#include "log/replica_propose.h"

#include <stdlib.h>

#include "base/auto.h"
#include "base/check.h"
#include "base/pack.h"
#include "base/try.h"
#include "log/replica_space.h"

/* A large command is not repeated while a link of 1 Mbit/s may still be carrying it. */
enum { SLOW_LINK_BYTES_PER_MS = 125 };

/* A proposal that another server forwarded to us. */
struct forwarded {
    struct proposal proposal;
    struct replica *replica;
    uint64_t from;
    uint64_t request;
};

/* -- Answering --------------------------------------------------------------------------------- */

/* A payload may still be queued to a peer in this turn. */
static void discard_payload(struct replica *replica, struct proposal *proposal)
{
    struct list *link = (struct list *)(uintptr_t)proposal->payload.base;

    proposal->payload = bytes_of(NULL, 0);
    if (link != NULL) {
        list_push_back(&replica->garbage, link);
    }
}

static void finish(struct replica *replica, struct proposal *proposal, enum err result,
    bool is_committed, uint64_t revision)
{
    list_remove(&proposal->link);
    discard_payload(replica, proposal);
    CHECK(replica->proposals_count > 0);
    replica->proposals_count--;
    replica->growth_pending -= proposal->growth;
    proposal->on_done(proposal, result, is_committed, is_committed ? proposal->index : 0, revision);
}

/* Answer at the end of the turn: its replica_propose() may not have returned yet. An index other
 * than 0 says that the command is committed. */
static void finish_later(struct replica *replica, struct proposal *proposal,
    const struct recent_result *recent, enum err err)
{
    proposal->index = recent != NULL ? recent->index : 0;
    proposal->revision = recent != NULL ? recent->revision : 0;
    proposal->result = recent != NULL ? recent->outcome : err;
    list_remove(&proposal->link);
    list_push_back(&replica->answers, &proposal->link);
}

void replica_propose_answer(struct replica *replica)
{
    struct list answers;
    struct list *link;

    list_init(&answers);
    while ((link = list_pop_front(&replica->answers)) != NULL) {
        list_push_back(&answers, link);
    }
    while (!list_is_empty(&answers)) {
        struct proposal *proposal = LIST_ITEM(answers.next, struct proposal, link);
        finish(replica, proposal, proposal->result, proposal->index != 0, proposal->revision);
    }
}

/* -- Into the log ------------------------------------------------------------------------------ */

static bool may_append(const struct replica *replica)
{
    return replica->role == REPLICA_LEADER && !replica->is_stopped &&
           !consensus_is_transferring(replica->consensus);
}

/* Submit the open run: its entries get their places. */
static void submit_open(struct replica *replica)
{
    AUTO(run_unref) struct run *run = replica->open;
    uint64_t index = consensus_next_index(replica->consensus);
    struct list *link;
    enum err err;

    replica->open = NULL;
    if (run == NULL) {
        return;
    }
    while ((link = list_pop_front(&replica->opened)) != NULL) {
        struct proposal *proposal = LIST_ITEM(link, struct proposal, link);
        proposal->index += index; /* It held the position in the run. */
        list_push_back(&replica->logged, link);
    }
    replica->open_size = run_packed(run, 0, run_count(run)).size;
    err = consensus_submit(replica->consensus, run);
    if (err != ERR_OK) {
        replica_stop(replica, err, "cannot submit entries: %s", err_text(err));
    }
}

enum err replica_append_special(struct replica *replica, enum entry_type type, struct bytes body)
{
    AUTO(run_unref) struct run *run = NULL;
    struct entry entry = {.term = consensus_term(replica->consensus), .type = type, .body = body};
    enum err err;

    submit_open(replica);
    run = run_create(body.size + RUN_ENTRY_OVERHEAD);
    if (run == NULL) {
        return ERR_NO_MEMORY;
    }
    err = run_append(run, &entry);
    return err == ERR_OK ? consensus_submit(replica->consensus, run) : err;
}

/* Refuse what the journal or our own bound cannot take; cut the open run where it gets too long. */
static enum err make_room(struct replica *replica, const struct proposal *proposal, size_t size)
{
    uint64_t run_max = store_run_max(replica->store);
    size_t open_size = 0;

    if (size > run_max) {
        return ERR_TOO_BIG;
    }
    run_max = run_max < REPLICA_RUN_SIZE ? run_max : REPLICA_RUN_SIZE;

    if (replica->open != NULL) {
        open_size = run_packed(replica->open, 0, run_count(replica->open)).size;
    }
    TRY(replica_space_admit(replica, proposal, open_size + size));
    if (replica->uncommitted_bytes + size > replica->options.uncommitted_max) {
        return store_is_full(replica->store) ? ERR_NO_SPACE : ERR_TOO_MANY;
    }
    if (open_size > 0 &&
        (run_count(replica->open) >= RUN_ENTRIES_MAX / 2 || open_size + size > run_max)) {
        submit_open(replica);
    }
    return ERR_OK;
}

/* What an entry's header says of the proposal. */
static enum err describe(const struct proposal *proposal, struct entry_parts *out_parts)
{
    *out_parts = (struct entry_parts){.kind = proposal->kind,
        .id = proposal->id,
        .actor = proposal->actor,
        .causes = proposal->causes};
    if (proposal->body.size <= ENTRY_BODY_MAX) {
        entry_body_hash(proposal->body, out_parts->body_hash);
    }
    return entry_body_operations(proposal->body, &out_parts->operations);
}

static enum err append(struct replica *replica, struct proposal *proposal, struct bytes body,
    const struct entry_parts *parts, uint64_t now_ms)
{
    struct entry entry = {
        .term = consensus_term(replica->consensus), .type = ENTRY_COMMAND, .body = body};
    enum err err;

    buffer_clear(&replica->scratch);
    err = entry_header_assemble(parts, now_ms, &replica->scratch);
    if (err != ERR_OK) {
        return err;
    }
    entry.header = buffer_bytes(&replica->scratch);
    err = make_room(replica, proposal, RUN_ENTRY_OVERHEAD + entry.header.size + entry.body.size);
    if (err != ERR_OK) {
        return err;
    }
    if (replica->open == NULL) {
        replica->open = run_create(replica->open_size);
        if (replica->open == NULL) {
            return ERR_NO_MEMORY;
        }
    }
    proposal->index = run_count(replica->open);
    err = inflight_add(&replica->inflight, &proposal->id,
        consensus_next_index(replica->consensus) + proposal->index);
    if (err == ERR_OK) {
        err = run_append(replica->open, &entry);
        if (err != ERR_OK) {
            inflight_remove(&replica->inflight, &proposal->id);
        }
    }
    if (err == ERR_OK) {
        replica->uncommitted_bytes += RUN_ENTRY_OVERHEAD + entry.header.size + entry.body.size;
    }
    return err;
}

/* A retry of what is in the log but not applied yet waits with the first attempt. */
static void wait_with_first(struct replica *replica, struct proposal *proposal, uint64_t index)
{
    struct list *at;

    if (index >= consensus_next_index(replica->consensus)) {
        submit_open(replica);
    }
    at = replica->logged.prev; /* Not before: submitting puts proposals there. */
    proposal->index = index;
    while (at != &replica->logged && LIST_ITEM(at, struct proposal, link)->index > index) {
        at = at->prev;
    }
    list_remove(&proposal->link);
    list_push_front(at, &proposal->link);
}

/* It goes to a leader's log for the first time: whatever place it gets is behind all that is known
 * to be committed. We may have applied much less than that. */
static void note_since(const struct replica *replica, struct proposal *proposal)
{
    uint64_t committed =
        replica->heard_commit > replica->applied ? replica->heard_commit : replica->applied;

    if (proposal->since == 0) {
        proposal->since = committed > 0 ? committed : 1; /* The first entry says who there is. */
    }
}

/* It is not in the table of recent ids: can it have been, and been dropped? (I-07) */
static enum err judge_age(
    const struct replica *replica, const struct proposal *proposal, uint64_t now_ms)
{
    if (proposal->since != PROPOSAL_SINCE_UNKNOWN) {
        return recent_covers(replica->recent, proposal->since) ? ERR_OK : ERR_GONE;
    }
    if (recent_may_have_dropped(replica->recent, &proposal->id)) {
        return ERR_GONE;
    }
    /* recent.h: the table would not remember it long enough. */
    return command_id_time_ms(&proposal->id) > now_ms + RECENT_AHEAD_MS ? ERR_INVALID : ERR_OK;
}

/* -- Heartbeats -------------------------------------------------------------------------------- */

static enum err hear(struct replica *replica, struct bytes body)
{
    uint32_t operations;
    enum err err = entry_body_operations(body, &operations);

    return err != ERR_OK ? err
                         : replica->machine->ops->hear(replica->machine,
                               bytes_of(body.base + ENTRY_SALT_SIZE, body.size - ENTRY_SALT_SIZE));
}

static enum err lead_heartbeat(struct replica *replica, struct bytes body)
{
    enum err err = hear(replica, body);

    for (struct list *at = replica->remotes.next; err == ERR_OK && at != &replica->remotes;
         at = at->next) {
        const struct remote *remote = LIST_ITEM(at, struct remote, link);
        if (!remote->is_removed) {
            (void)peers_send(replica->peers, remote->id, FRAME_HEARD, &body, 1);
        }
    }
    return err;
}

void replica_propose_receive_heard(struct replica *replica, uint64_t id, struct bytes body)
{
    if (replica->role == REPLICA_FOLLOWER && replica->leader_id == id) {
        /* Who has not applied what it is about yet will hear the next one. */
        (void)hear(replica, body);
    }
}

/* -- Leading ----------------------------------------------------------------------------------- */

/* Only the leader asks its machine, and only before a command enters the log: applying never
 * depends on a limit, so servers with different limits cannot diverge. If the machine changes the
 * command, `out_body` gets the new body, with the salt. */
static enum err admit(struct replica *replica, struct proposal *proposal, uint32_t operations,
    uint64_t *out_growth, struct buffer *out_body)
{
    const struct machine_ops *ops = replica->machine->ops;
    struct machine_command command = {.kind = proposal->kind,
        .operations = operations,
        .term = replica->term,
        .index = consensus_next_index(replica->consensus) +
                 (replica->open != NULL ? run_count(replica->open) : 0),
        .applied = replica->applied,
        .replacement = out_body};
    enum err err;

    replica->growth_pending -= proposal->growth; /* From an earlier term. */
    proposal->growth = 0;
    *out_growth = 0;
    if (ops->admit == NULL || operations == 0) {
        return ERR_OK;
    }
    command.body =
        bytes_of(proposal->body.base + ENTRY_SALT_SIZE, proposal->body.size - ENTRY_SALT_SIZE);
    command.pending = replica->growth_pending;
    err = ops->admit(replica->machine, &command, out_growth);
    if (err != ERR_OK || out_body->size == 0) {
        return err;
    }
    if (buffer_reserve(out_body, ENTRY_SALT_SIZE) == NULL) {
        return ERR_NO_MEMORY;
    }
    memmove(out_body->base + ENTRY_SALT_SIZE, out_body->base, out_body->size);
    memcpy(out_body->base, proposal->body.base, ENTRY_SALT_SIZE);
    buffer_commit(out_body, ENTRY_SALT_SIZE);
    return ERR_OK;
}

/* A redaction's replacements repeat the rest of each entry, so they would bring back what a later
 * erasure has removed. Its cause is the last entry that its plan has seen. The refusal must precede
 * the log, which would otherwise keep those replacements. */
static enum err check_redaction(
    const struct replica *replica, const struct proposal *proposal, uint32_t operations)
{
    struct pack_reader reader;

    if (operations > 0) {
        return ERR_OK;
    }
    pack_reader_init(&reader, proposal->causes);
    (void)pack_read_array(&reader, UINT32_MAX);
    if (pack_read_array(&reader, ENTRY_CAUSES_MAX) == 0) {
        return ERR_OK;
    }
    return proposal->kind == COMMAND_REDACTION &&
                   pack_read_uint(&reader, UINT64_MAX) < replica->erasure_index
               ? ERR_CONFLICT
               : ERR_OK;
}

/* As the leader, take in a proposal whose link is in no list. */
static enum err lead(struct replica *replica, struct proposal *proposal)
{
    AUTO(buffer_deinit) struct buffer replacement = {.size_max = ENTRY_BODY_MAX};
    const struct recent_result *recent;
    struct bytes body = proposal->body;
    struct entry_parts parts;
    uint64_t index, now_ms, growth;
    enum err err;

    if (proposal->kind == COMMAND_HEARTBEAT) {
        finish_later(replica, proposal, NULL, lead_heartbeat(replica, proposal->body));
        return ERR_OK;
    }
    /* Hashing the body takes as long as memory takes to bring the slot. */
    recent_expect(replica->recent, &proposal->id);
    err = describe(proposal, &parts);
    if (err != ERR_OK) {
        return err;
    }
    recent = recent_find(replica->recent, &proposal->id);
    index = inflight_find(&replica->inflight, &proposal->id);
    if (recent != NULL) {
        finish_later(replica, proposal, recent, ERR_OK);
        return ERR_OK;
    }
    if (index != 0) {
        wait_with_first(replica, proposal, index);
        return ERR_OK;
    }
    now_ms = env_wall_ms(replica->env);
    note_since(replica, proposal);
    err = judge_age(replica, proposal, now_ms);
    if (err == ERR_OK) {
        err = check_redaction(replica, proposal, parts.operations);
    }
    if (err == ERR_OK) {
        err = admit(replica, proposal, parts.operations, &growth, &replacement);
    }
    if (err != ERR_OK) {
        return err;
    }
    if (replacement.size > 0) {
        body = buffer_bytes(&replacement);
        entry_body_hash(body, parts.body_hash);
    }
    err = append(replica, proposal, body, &parts, now_ms);
    if (err != ERR_OK) {
        return err;
    }
    if (proposal->kind == COMMAND_PURGE || proposal->kind == COMMAND_REDACTION) {
        replica->erasure_index = consensus_next_index(replica->consensus) + proposal->index;
    }
    proposal->growth = growth;
    replica->growth_pending += growth;
    list_remove(&proposal->link);
    list_push_back(&replica->opened, &proposal->link);
    return ERR_OK;
}

/* -- Away -------------------------------------------------------------------------------------- */

static uint8_t *put(uint8_t *at, struct bytes bytes)
{
    if (bytes.size > 0) {
        memcpy(at, bytes.base, bytes.size);
    }
    return at + bytes.size;
}

/* Keep a copy of the command while it is away: a list link, then the frame's payload. */
static enum err keep_payload(struct proposal *proposal, uint64_t request)
{
    size_t size = sizeof(struct list) + MESSAGE_HEAD_MAX + proposal->actor.size +
                  proposal->causes.size + proposal->body.size;
    uint8_t *base = malloc(size);
    uint8_t *at;
    struct message_propose message = {.request = request,
        .kind = proposal->kind,
        .id = proposal->id,
        .actor = proposal->actor,
        .causes = proposal->causes,
        .body = proposal->body};

    if (base == NULL) {
        return ERR_NO_MEMORY;
    }
    list_init((struct list *)(void *)base);
    at = base + sizeof(struct list);
    at += message_propose_put(at, &message);
    at = put(at, proposal->actor);
    at = put(at, proposal->causes);
    at = put(at, proposal->body);
    proposal->payload = bytes_of(base, (size_t)(at - base));
    proposal->request = request;
    return ERR_OK;
}

static struct bytes payload_of(const struct proposal *proposal)
{
    return bytes_of(
        proposal->payload.base + sizeof(struct list), proposal->payload.size - sizeof(struct list));
}

static void send_away(struct replica *replica, struct proposal *proposal)
{
    struct bytes payload = payload_of(proposal);

    proposal->sent_ms = env_now_ms(replica->env) + payload.size / SLOW_LINK_BYTES_PER_MS;
    if (replica->leader_id != 0 && replica->leader_id != replica->options.id) {
        note_since(replica, proposal);
        if (proposal->since != PROPOSAL_SINCE_UNKNOWN) {
            message_propose_set_since((uint8_t *)(uintptr_t)payload.base, proposal->since);
        }
        (void)peers_send(replica->peers, replica->leader_id, FRAME_PROPOSE, &payload, 1);
    }
}

void replica_propose_send(struct replica *replica)
{
    for (struct list *at = replica->away.next; at != &replica->away; at = at->next) {
        send_away(replica, LIST_ITEM(at, struct proposal, link));
    }
}

enum err replica_propose(struct replica *replica, struct proposal *proposal)
{
    uint64_t timeout_ms = proposal->timeout_ms != 0 ? proposal->timeout_ms : REPLICA_TIMEOUT_MS;
    uint32_t operations;
    enum err err;

    if (replica->is_stopped) {
        return ERR_SHUTDOWN;
    }
    if (replica->proposals_count >= REPLICA_PROPOSALS_MAX) {
        return ERR_TOO_MANY;
    }
    err = entry_body_operations(proposal->body, &operations);
    if (err != ERR_OK) {
        return err;
    }
    list_init(&proposal->link);
    proposal->growth = 0;
    proposal->payload = bytes_of(NULL, 0);
    proposal->deadline_ms = env_now_ms(replica->env) + timeout_ms;
    if (replica->is_started && may_append(replica)) {
        err = lead(replica, proposal);
    } else if (proposal->is_bound) {
        err = ERR_NOT_LEADER;
    } else {
        err = keep_payload(proposal, ++replica->request_next);
        if (err == ERR_OK) {
            list_push_back(&replica->away, &proposal->link);
            if (replica->is_started) {
                send_away(replica, proposal);
            }
        }
    }
    if (err == ERR_OK) {
        replica->proposals_count++;
        replica->proposals_total++;
    }
    return err;
}

static void on_forwarded_done(struct proposal *proposal, enum err result, bool is_committed,
    uint64_t index, uint64_t revision)
{
    struct forwarded *forwarded = LIST_ITEM(proposal, struct forwarded, proposal);
    uint8_t head[MESSAGE_HEAD_MAX];
    struct message_propose_result message = {.request = forwarded->request,
        .result = result,
        .is_committed = is_committed,
        .index = index,
        .revision = revision};
    struct bytes part;

    /* Older followers drop a result that they do not know. They report this one as a full disk. */
    if (result == ERR_QUOTA) {
        message.result = ERR_NO_SPACE;
        message.revision = message_result_number(ERR_QUOTA);
    }
    part = bytes_of(head, message_propose_result_put(head, &message));
    (void)peers_send(forwarded->replica->peers, forwarded->from, FRAME_PROPOSE_RESULT, &part, 1);
    free(forwarded);
}

void replica_propose_receive(struct replica *replica, uint64_t id, struct frame *frame)
{
    struct message_propose message;
    struct forwarded *forwarded;
    enum err err;

    if (message_propose_get(frame_payload(frame), &message) != ERR_OK) {
        return;
    }
    forwarded = calloc(1, sizeof *forwarded);
    if (forwarded == NULL) {
        return; /* As lost on the network. */
    }
    forwarded->replica = replica;
    forwarded->from = id;
    forwarded->request = message.request;
    forwarded->proposal = (struct proposal){.kind = message.kind,
        .id = message.id,
        .actor = message.actor,
        .causes = message.causes,
        .body = message.body,
        .since = message.since == 0 ? PROPOSAL_SINCE_UNKNOWN : message.since,
        .on_done = on_forwarded_done};
    err = may_append(replica) ? replica_propose(replica, &forwarded->proposal) : ERR_NOT_LEADER;
    if (err != ERR_OK) {
        on_forwarded_done(&forwarded->proposal, err, false, 0, 0);
    }
}

void replica_propose_receive_result(
    struct replica *replica, const struct message_propose_result *result)
{
    struct list *at = replica->away.next;

    while (
        at != &replica->away && LIST_ITEM(at, struct proposal, link)->request != result->request) {
        at = at->next;
    }
    if (at == &replica->away) {
        return; /* Answered before: a late answer to a command that was sent twice. */
    }
    struct proposal *proposal = LIST_ITEM(at, struct proposal, link);
    if (!result->is_committed) {
        switch (result->result) {
        case ERR_NOT_LEADER:
        case ERR_NO_LEADER:
        case ERR_LEADERSHIP_LOST:
        case ERR_SHUTDOWN:
        case ERR_TIMEOUT:
        case ERR_CANCELED:
            proposal->sent_ms = env_now_ms(replica->env);
            return; /* Sent again, there or to the next leader. */
        default:
            break;
        }
    }
    proposal->index = result->index;
    if (!result->is_committed && result->result == ERR_NO_SPACE &&
        result->revision == message_result_number(ERR_QUOTA)) {
        finish(replica, proposal, ERR_QUOTA, false, 0); /* See on_forwarded_done(). */
        return;
    }
    finish(replica, proposal, result->result, result->is_committed, result->revision);
}

/* -- Leading and not --------------------------------------------------------------------------- */

static void lead_away(struct replica *replica)
{
    struct list away;
    struct list *link;

    list_init(&away);
    while ((link = list_pop_front(&replica->away)) != NULL) {
        list_push_back(&away, link);
    }
    while ((link = list_pop_front(&away)) != NULL) {
        struct proposal *proposal = LIST_ITEM(link, struct proposal, link);
        struct message_propose message;
        enum err err = message_propose_get(payload_of(proposal), &message);
        CHECK(err == ERR_OK);
        proposal->actor = message.actor;
        proposal->causes = message.causes;
        proposal->body = message.body;
        err = lead(replica, proposal);
        if (err != ERR_OK) {
            finish_later(replica, proposal, NULL, err);
        } else {
            discard_payload(replica, proposal);
        }
    }
}

/* All that stands in a new leader's log may yet be committed: know the ids. */
void replica_propose_lead(struct replica *replica)
{
    uint64_t last = consensus_last_index(replica->consensus);

    inflight_deinit(&replica->inflight);
    replica->uncommitted_bytes = 0;
    replica->erasure_index = last;
    for (uint64_t index = replica->applied + 1; index <= last; index++) {
        uint32_t position;
        struct entry entry;
        struct command_id id;
        AUTO(run_unref) struct run *run = store_find(replica->store, index, &position);
        if (run == NULL) {
            replica_stop(
                replica, ERR_CORRUPT, "entry %llu is not in the store", (unsigned long long)index);
            return;
        }
        run_entry(run, position, &entry);
        if (entry.type != ENTRY_COMMAND) {
            continue;
        }
        if (entry_header_id(entry.header, &id) != ERR_OK) {
            replica_stop(replica, ERR_CORRUPT, "cannot decode the header of entry %llu",
                (unsigned long long)index);
            return;
        }
        if (inflight_find(&replica->inflight, &id) == 0 &&
            inflight_add(&replica->inflight, &id, index) != ERR_OK) {
            replica_stop(replica, ERR_NO_MEMORY, "out of memory for command IDs");
            return;
        }
        replica->uncommitted_bytes += run_packed(run, position, 1).size;
    }
    lead_away(replica);
}

/* Nobody knows yet whether what we appended will be committed: it goes to the next leader under its
 * old id, and either joins what that one has or is appended there. */
static enum err take_back(struct replica *replica, struct proposal *proposal, bool is_open)
{
    struct entry entry;
    struct entry_header header;
    enum err err;
    uint32_t position = (uint32_t)proposal->index; /* In the open run. */
    AUTO(run_unref)
    struct run *run =
        is_open ? run_ref(replica->open) : store_find(replica->store, proposal->index, &position);
    AUTO(buffer_deinit) struct buffer actor;
    AUTO(buffer_deinit) struct buffer causes;

    buffer_init(&actor, ENTRY_HEADER_MAX);
    buffer_init(&causes, ENTRY_HEADER_MAX);
    if (run == NULL) {
        return ERR_LEADERSHIP_LOST;
    }
    run_entry(run, position, &entry);
    if (entry.type != ENTRY_COMMAND || entry_header_decode(entry.header, &header) != ERR_OK ||
        memcmp(&header.id, &proposal->id, sizeof header.id) != 0) {
        return ERR_LEADERSHIP_LOST;
    }
    err = actor_encode(&header.actor, &actor);
    if (err == ERR_OK) {
        err = causes_encode(&header.causes, &causes);
    }
    proposal->actor = buffer_bytes(&actor);
    proposal->causes = buffer_bytes(&causes);
    proposal->body = entry.body;
    return err == ERR_OK ? keep_payload(proposal, ++replica->request_next) : err;
}

void replica_propose_depose(struct replica *replica)
{
    struct list *lists[] = {&replica->logged, &replica->opened};

    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        struct list *link;
        while ((link = list_pop_front(lists[i])) != NULL) {
            struct proposal *proposal = LIST_ITEM(link, struct proposal, link);
            enum err err = proposal->is_bound
                               ? ERR_LEADERSHIP_LOST
                               : take_back(replica, proposal, lists[i] == &replica->opened);
            if (err == ERR_OK) {
                list_push_back(&replica->away, &proposal->link);
            } else {
                finish_later(replica, proposal, NULL, err);
            }
        }
    }
    run_unref(&replica->open);
    inflight_deinit(&replica->inflight);
    replica->uncommitted_bytes = 0;
}

/* -- Committed, or out of time ----------------------------------------------------------------- */

void replica_propose_applied(
    struct replica *replica, uint64_t index, uint64_t size, enum err outcome, uint64_t revision)
{
    replica->uncommitted_bytes -=
        size < replica->uncommitted_bytes ? size : replica->uncommitted_bytes;
    while (!list_is_empty(&replica->logged)) {
        struct proposal *proposal = LIST_ITEM(replica->logged.next, struct proposal, link);
        if (proposal->index > index) {
            break;
        }
        CHECK(proposal->index == index);
        finish(replica, proposal, outcome, true, revision);
    }
}

void replica_propose_flush(struct replica *replica)
{
    if (may_append(replica)) {
        if (!list_is_empty(&replica->away)) {
            lead_away(replica);
        }
        submit_open(replica);
    }
}

static void expire(struct replica *replica, struct list *list, uint64_t now_ms)
{
    struct list *next;

    for (struct list *at = list->next; at != list; at = next) {
        struct proposal *proposal = LIST_ITEM(at, struct proposal, link);
        next = at->next;
        if (now_ms >= proposal->deadline_ms) {
            finish(replica, proposal, ERR_TIMEOUT, false, 0);
        }
    }
}

void replica_propose_tick(struct replica *replica, uint64_t now_ms)
{
    expire(replica, &replica->away, now_ms);
    expire(replica, &replica->logged, now_ms);
    if (replica->role == REPLICA_LEADER) {
        return;
    }
    for (struct list *at = replica->away.next; at != &replica->away; at = at->next) {
        struct proposal *proposal = LIST_ITEM(at, struct proposal, link);
        if (now_ms >= proposal->sent_ms + REPLICA_RESEND_MS) {
            send_away(replica, proposal);
        }
    }
}

void replica_propose_cancel(struct replica *replica, enum err err)
{
    struct list *lists[] = {&replica->away, &replica->logged, &replica->opened};

    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        struct list *link;
        while ((link = list_pop_front(lists[i])) != NULL) {
            finish_later(replica, LIST_ITEM(link, struct proposal, link), NULL, err);
        }
    }
}
