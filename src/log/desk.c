/* SPDX-License-Identifier: Apache-2.0 */
#include "log/desk.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/trace.h"
#include "base/version_skew.h"
#include "log/desk_impl.h"
#include "log/hello.h"
#include "log/message.h"

struct session_proposal {
    struct proposal proposal;
    struct session *session;
    uint64_t request;
};

/* -- Sessions ---------------------------------------------------------------------------------- */

static void free_call(struct desk_call *call)
{
    list_remove(&call->in_session);
    if (call->session != NULL) {
        call->session->calls_count--;
    }
    if (call->ops->release != NULL) {
        call->ops->release(call);
    }
    call->desk->calls_count--;
    free(call);
}

static void free_session_unused(struct session *session)
{
    if (session->link != NULL || session->outstanding > 0 || session->is_entered) {
        return;
    }
    list_remove(&session->in_desk);
    session->desk->stat.sessions--;
    session->desk->stat.joiners -= session->purpose == LINK_JOIN;
    buffer_deinit(&session->actor);
    free(session);
}

/* The client has gone, or has to. */
static void drop_session(struct session *session, bool is_flushed)
{
    bool was_entered = session->is_entered;

    if (session->link == NULL) {
        return;
    }
    session->is_entered = true;
    link_destroy(&session->link, is_flushed);
    while (!list_is_empty(&session->calls)) {
        struct desk_call *call = LIST_ITEM(session->calls.next, struct desk_call, in_session);
        if (call->is_pending) {
            list_remove(&call->in_session);
            call->session = NULL;
        } else {
            free_call(call);
        }
    }
    session->is_entered = was_entered;
    free_session_unused(session);
}

/* Read no further from a client that has too much under way or reads nothing itself. */
static void pace(struct session *session)
{
    bool is_queue_full;

    if (session->link == NULL) {
        return;
    }
    is_queue_full = link_queued(session->link) > DESK_QUEUE_MAX;
    if (!session->is_paused &&
        (is_queue_full || session->outstanding >= DESK_SESSION_PROPOSALS_MAX)) {
        session->is_paused = true;
        link_pause(session->link);
    } else if (session->is_paused && !is_queue_full &&
               session->outstanding <= DESK_SESSION_PROPOSALS_MAX / 2) {
        session->is_paused = false;
        link_resume(session->link);
    }
    if (session->is_paused) {
        desk_poll(session->desk);
    }
}

static enum err send_frame(
    struct session *session, enum frame_type type, const struct bytes *parts, size_t count)
{
    enum err err = link_send(session->link, type, parts, count);

    if (err != ERR_OK) {
        if (err != ERR_CLOSED) {
            trace(TRACE_WARNING, "service", "disconnecting %s: cannot send the response: %s",
                link_peer_address(session->link), err_text(err));
        }
        drop_session(session, false);
    }
    return err;
}

/* -- Proposals --------------------------------------------------------------------------------- */

static void answer_proposal(struct session *session, const struct message_propose_result *result)
{
    uint8_t record[MESSAGE_HEAD_MAX];
    struct bytes part = bytes_of(record, message_propose_result_put(record, result));

    if (session->link != NULL && link_is_ready(session->link)) {
        (void)send_frame(session, FRAME_PROPOSE_RESULT, &part, 1);
    }
}

static void on_proposal_done(struct proposal *proposal, enum err result, bool is_committed,
    uint64_t index, uint64_t revision)
{
    struct session_proposal *item = LIST_ITEM(proposal, struct session_proposal, proposal);
    struct session *session = item->session;
    struct message_propose_result message = {.request = item->request,
        .result = result,
        .is_committed = is_committed,
        .index = index,
        .revision = revision};
    bool was_entered = session->is_entered;

    pool_free(&session->desk->proposals, item);
    session->is_entered = true;
    session->outstanding--;
    answer_proposal(session, &message);
    pace(session);
    session->is_entered = was_entered;
    free_session_unused(session);
}

static uint64_t since_of(const struct message_propose *message)
{
    switch (message->since) {
    case 0:
        return PROPOSAL_SINCE_UNKNOWN;
    case MESSAGE_SINCE_NOW:
        return 0;
    default:
        return message->since;
    }
}

/* Nobody outside says where operations come from. */
static bool may_propose(const struct message_propose *message)
{
    uint32_t operations = 0;

    return message->kind == COMMAND_OBJECTS || message->kind == COMMAND_PURGE ||
           message->kind == COMMAND_REDACTION ||
           (message->kind == COMMAND_ORIGIN &&
               entry_body_operations(message->body, &operations) == ERR_OK && operations == 0);
}

static enum err propose(struct session *session, const struct message_propose *message)
{
    struct desk *desk = session->desk;
    struct session_proposal *item;
    enum err err;

    if (!session->is_admin) {
        return ERR_FORBIDDEN;
    }
    if (link_peer_hello(session->link)->is_too_old) {
        return ERR_VERSION;
    }
    if (!may_propose(message)) {
        return ERR_UNSUPPORTED;
    }
    item = pool_alloc(&desk->proposals);
    if (item == NULL) {
        return ERR_TOO_MANY;
    }
    item->session = session;
    item->request = message->request;
    item->proposal = (struct proposal){.kind = message->kind,
        .id = message->id,
        .actor = buffer_bytes(&session->actor),
        .causes = message->causes.size > 0 ? message->causes : buffer_bytes(&desk->causes),
        .body = message->body,
        .since = since_of(message),
        .on_done = on_proposal_done};
    err = replica_propose(desk->options.replica, &item->proposal);
    if (err != ERR_OK) {
        pool_free(&desk->proposals, item);
        return err;
    }
    session->outstanding++;
    return ERR_OK;
}

static void receive_proposal(struct session *session, struct frame *frame)
{
    struct message_propose message;
    enum err err = message_propose_get(frame_payload(frame), &message);

    if (err != ERR_OK || message.actor.size > 0) {
        trace(TRACE_WARNING, "service", "disconnecting %s: malformed proposal",
            link_peer_address(session->link));
        drop_session(session, false);
        return;
    }
    session->desk->stat.proposals++;
    err = propose(session, &message);
    if (err != ERR_OK) {
        answer_proposal(
            session, &(struct message_propose_result){.request = message.request, .result = err});
    }
    pace(session);
}

/* -- Replies ----------------------------------------------------------------------------------- */

static bool reply(
    struct desk_call *call, enum err result, bool is_last, const char *text, struct bytes payload)
{
    struct buffer *head = &call->desk->head;
    struct reply message = {.number = call->number,
        .result = result,
        .is_last = is_last,
        .text = bytes_of_string(text),
        .payload = payload};
    struct bytes parts[2];
    enum err err;

    if (call->session == NULL || call->session->link == NULL) {
        return false;
    }
    buffer_clear(head);
    err = reply_encode_head(&message, head);
    if (err != ERR_OK) {
        trace(TRACE_WARNING, "service", "disconnecting %s: cannot send the response: %s",
            link_peer_address(call->session->link), err_text(err));
        drop_session(call->session, false);
        return false;
    }
    parts[0] = buffer_bytes(head);
    parts[1] = payload;
    return send_frame(call->session, FRAME_REPLY, parts, payload.size > 0 ? 2 : 1) == ERR_OK;
}

/* A failed reply drops the session and all calls but those pending: this one must outlive it. */
bool desk_reply(struct desk_call *call, struct bytes payload)
{
    bool was_pending = call->is_pending;
    bool is_sent;

    call->is_pending = true;
    is_sent = reply(call, ERR_OK, false, "", payload);
    call->is_pending = was_pending;
    return is_sent;
}

void desk_end(struct desk_call *call, enum err result, const char *text, struct bytes payload)
{
    bool was_pending = call->is_pending;

    CHECK(!call->is_answered); /* I-32 */
    call->is_answered = true;
    call->is_pending = true;
    (void)reply(call, result, true, text, payload);
    call->is_pending = was_pending;
    if (!was_pending) {
        free_call(call);
    }
}

void desk_end_err(struct desk_call *call, enum err result)
{
    desk_end(call, result, result == ERR_OK ? "" : err_text(result), bytes_of(NULL, 0));
}

bool desk_returned(struct desk_call *call)
{
    CHECK(call->is_pending);
    call->is_pending = false;
    if (call->is_answered || call->session == NULL || call->session->link == NULL) {
        free_call(call);
        return false;
    }
    return true;
}

bool desk_is_stalled(struct desk_call *call)
{
    if (call->session == NULL || call->session->link == NULL ||
        link_queued(call->session->link) <= DESK_QUEUE_MAX) {
        return false;
    }
    desk_poll(call->desk);
    return true;
}

/* -- Admission: answered by the server --------------------------------------------------------- */

static const struct call_ops admission_ops = {.size = sizeof(struct desk_call)};

const char *desk_caller(const struct desk_call *call)
{
    return link_peer_address(call->session->link);
}

const struct link_hello *desk_caller_hello(const struct desk_call *call)
{
    return link_peer_hello(call->session->link);
}

void desk_answer(struct desk_call *call, enum err result, const char *text, struct bytes payload)
{
    if (desk_returned(call)) {
        desk_end(call, result, text, payload);
    }
}

/* -- Requests ---------------------------------------------------------------------------------- */

static const struct call_ops *find_ops(enum verb verb)
{
    switch (verb) {
    case VERB_STATUS:
        return &desk_status_ops;
    case VERB_METRICS:
        return &desk_metrics_ops;
    case VERB_QUERY:
        return &desk_query_ops;
    case VERB_ENTRIES:
        return &desk_entries_ops;
    case VERB_BACKUP:
        return &desk_backup_ops;
    case VERB_SHELF:
        return &desk_shelf_ops;
    case VERB_REMOVE:
        return &desk_remove_ops;
    case VERB_TRANSFER:
        return &desk_transfer_ops;
    case VERB_DRAIN:
        return &desk_drain_ops;
    case VERB_PROVE:
        return &desk_prove_ops;
    case VERB_JOIN:
    case VERB_ENTER:
    case VERB_RECORD:
        return &admission_ops;
    }
    UNREACHABLE();
}

static bool is_member(const struct session *session)
{
    const struct pki_identity *identity = link_identity(session->link);
    struct replica_status status;

    replica_status(session->desk->options.replica, &status);
    for (uint32_t i = 0; identity != NULL && i < status.members_count; i++) {
        if (status.members[i].id == identity->server_id) {
            return true;
        }
    }
    return false;
}

static bool may_ask(const struct session *session, enum verb verb)
{
    if (session->purpose == LINK_JOIN) {
        return (verb_senders(verb) & FRAME_FROM_JOINER) != 0;
    }
    return (verb_senders(verb) & FRAME_FROM_CLIENT) != 0 &&
           (session->is_admin || verb == VERB_ENTER ||
               ((verb == VERB_SHELF || verb == VERB_PROVE) && is_member(session)));
}

/* Refuse without a call of its own. */
static void refuse(struct session *session, uint64_t number, enum err err, struct bytes payload)
{
    struct desk_call call = {.desk = session->desk,
        .session = session,
        .ops = &admission_ops,
        .number = number,
        .is_pending = true};
    struct error error = {0};

    if (err == ERR_VERSION) {
        (void)version_skew_fail("this program", &error);
    }
    list_init(&call.in_session);
    (void)reply(&call, err, true, err == ERR_VERSION ? error.text : err_text(err), payload);
}

/* "host:port" or "[host]:port" without the port. */
static struct bytes host_of(const char *address)
{
    const char *colon = strrchr(address, ':');
    size_t size = colon != NULL ? (size_t)(colon - address) : strlen(address);

    if (size >= 2 && address[0] == '[' && address[size - 1] == ']') {
        return bytes_of(address + 1, size - 2);
    }
    return bytes_of(address, size);
}

/* Who is at the other end of the link, as entries will name it. It points into `agent`. */
static void describe_actor(const struct link *link, char agent[HELLO_AGENT_SIZE], struct actor *out)
{
    const struct pki_identity *identity = link_identity(link);
    const struct link_claim *claim = &link_peer_hello(link)->claim;

    hello_write_agent(claim, agent);
    *out = (struct actor){.method = bytes_of_string(identity != NULL ? "certificate" : "none"),
        .source = host_of(link_peer_address(link)),
        .agent = bytes_of_string(agent),
        .command = bytes_of_string(claim->command)};
    if (identity != NULL) {
        out->user = bytes_of_string(identity->common_name);
        out->credential = bytes_of_string(identity->serial);
        for (size_t i = 0; i < identity->organizations_count; i++) {
            out->groups[out->groups_count++] = bytes_of_string(identity->organizations[i]);
        }
    }
}

/* Every request passes here, so that no command can forget to be audited. */
static void audit(struct session *session, const struct request *request, struct desk_call *call)
{
    const struct desk_options *options = &session->desk->options;
    const uint32_t bit = UINT32_C(1) << request->verb;
    char agent[HELLO_AGENT_SIZE];
    struct actor actor;

    if (!session->is_admin || options->hooks.on_requested == NULL ||
        ((session->verbs_audited & bit) != 0 && request->verb != VERB_QUERY && call == NULL)) {
        return;
    }
    session->verbs_audited |= bit;
    describe_actor(session->link, agent, &actor);
    options->hooks.on_requested(options->data, &actor, request, call);
}

static void start_call(struct session *session, const struct request *request)
{
    const struct call_ops *ops = find_ops(request->verb);
    struct desk_call *call = calloc(1, ops->size);

    if (call == NULL) {
        refuse(session, request->number, ERR_NO_MEMORY, bytes_of(NULL, 0));
        return;
    }
    call->desk = session->desk;
    call->session = session;
    call->ops = ops;
    call->number = request->number;
    list_push_back(&session->calls, &call->in_session);
    session->calls_count++;
    session->desk->calls_count++;
    if (request->verb == VERB_RECORD) {
        call->is_pending = true;
        audit(session, request, call);
    } else if (ops == &admission_ops) {
        call->is_pending = true;
        session->desk->options.hooks.on_admission(session->desk->options.data, call, request->verb,
            request->arguments, link_identity(session->link));
    } else {
        struct pack_reader arguments;
        audit(session, request, NULL);
        pack_reader_init(&arguments, request->arguments);
        ops->begin(call, &arguments);
    }
}

static void receive_request(struct session *session, struct frame *frame)
{
    struct desk *desk = session->desk;
    struct replica_status status;
    struct request request;
    enum err err = request_decode(frame_payload(frame), &request);

    desk->stat.requests++;
    if (err == ERR_MALFORMED) {
        trace(TRACE_WARNING, "service", "disconnecting %s: malformed request",
            link_peer_address(session->link));
        drop_session(session, false);
        return;
    }
    if (err == ERR_OK && !may_ask(session, request.verb)) {
        err = ERR_FORBIDDEN;
    }
    if (err == ERR_OK && request.verb == VERB_RECORD && desk->options.hooks.on_requested == NULL) {
        err = ERR_UNSUPPORTED;
    }
    if (err == ERR_OK && session->calls_count >= DESK_CALLS_MAX) {
        err = ERR_TOO_MANY;
    }
    if (link_peer_hello(session->link)->is_too_old) {
        err = ERR_VERSION;
    }
    if (err != ERR_OK) {
        refuse(session, request.number, err, bytes_of(NULL, 0));
        return;
    }
    if (verb_is_for_leader(request.verb)) {
        replica_status(desk->options.replica, &status);
        if (status.role != REPLICA_LEADER) {
            refuse(session, request.number, ERR_NOT_LEADER, bytes_of_string(status.leader_address));
            return;
        }
    }
    start_call(session, &request);
}

static void on_frame(void *data, struct link *link, struct frame *frame)
{
    struct session *session = data;

    (void)link;
    session->is_entered = true;
    if (frame->type == FRAME_PROPOSE) {
        receive_proposal(session, frame);
    } else if (frame->type == FRAME_REQUEST) {
        receive_request(session, frame);
    } else {
        drop_session(session, false);
    }
    session->is_entered = false;
    free_session_unused(session);
}

static void on_closed(void *data, struct link *link, const struct error *error)
{
    struct session *session = data;

    (void)link;
    (void)error;
    drop_session(session, false);
}

/* -- Turns ------------------------------------------------------------------------------------- */

static void advance_session(struct session *session)
{
    struct list *next;

    session->is_entered = true;
    pace(session);
    for (struct list *at = session->calls.next; at != &session->calls; at = next) {
        struct desk_call *call = LIST_ITEM(at, struct desk_call, in_session);
        next = at->next;
        if (!call->is_pending && call->ops->advance != NULL) {
            call->ops->advance(call);
        }
        if (session->link == NULL) {
            break;
        }
    }
    session->is_entered = false;
    free_session_unused(session);
}

static void advance_all(struct desk *desk)
{
    struct list *next;

    for (struct list *at = desk->sessions.next; at != &desk->sessions; at = next) {
        next = at->next;
        advance_session(LIST_ITEM(at, struct session, in_desk));
    }
}

static void on_timer_expired(void *data)
{
    struct desk *desk = data;

    desk->is_polling = false;
    advance_all(desk);
}

void desk_poll(struct desk *desk)
{
    if (!desk->is_polling && !desk->is_stopped) {
        desk->is_polling = true;
        env_timer_start(desk->timer, DESK_POLL_MS, 0);
    }
}

void desk_applied(struct desk *desk)
{
    advance_all(desk);
}

/* -- Life -------------------------------------------------------------------------------------- */

enum err desk_create(const struct desk_options *options, struct desk **out_desk)
{
    struct desk *desk = calloc(1, sizeof *desk);
    enum err err;

    if (desk == NULL) {
        return ERR_NO_MEMORY;
    }
    desk->options = *options;
    list_init(&desk->sessions);
    pool_init(&desk->proposals, sizeof(struct session_proposal), DESK_PROPOSALS_MAX);
    buffer_init(&desk->causes, ENTRY_HEADER_MAX);
    buffer_init(&desk->head, REPLY_OVERHEAD_MAX);
    err = causes_encode(&(struct causes){0}, &desk->causes);
    if (err == ERR_OK) {
        err = env_timer_create(options->env, on_timer_expired, desk, &desk->timer);
    }
    if (err != ERR_OK) {
        desk_destroy(&desk);
        return err;
    }
    *out_desk = desk;
    return ERR_OK;
}

void desk_adopt(struct desk *desk, struct link *link)
{
    static const struct link_callbacks callbacks = {.on_frame = on_frame, .on_closed = on_closed};
    const struct pki_identity *identity = link_identity(link);
    struct session *session = calloc(1, sizeof *session);
    char agent[HELLO_AGENT_SIZE];
    struct actor actor;

    if (session == NULL || desk->is_stopped) {
        free(session);
        link_destroy(&link, false);
        return;
    }
    session->desk = desk;
    session->link = link;
    session->purpose = link_peer_hello(link)->purpose;
    session->is_admin =
        session->purpose == LINK_CLIENT && (identity == NULL || identity->role == PKI_ROLE_ADMIN);
    list_init(&session->calls);
    buffer_init(&session->actor, ENTRY_HEADER_MAX);
    list_push_back(&desk->sessions, &session->in_desk);
    desk->stat.sessions++;
    desk->stat.joiners += session->purpose == LINK_JOIN;
    describe_actor(link, agent, &actor);
    if (actor_encode(&actor, &session->actor) != ERR_OK) {
        drop_session(session, false);
        return;
    }
    link_set_callbacks(link, &callbacks, session);
}

void desk_review(struct desk *desk)
{
    struct list *next;

    for (struct list *at = desk->sessions.next; at != &desk->sessions; at = next) {
        struct session *session = LIST_ITEM(at, struct session, in_desk);
        next = at->next;
        if (session->link != NULL &&
            peers_is_revoked(desk->options.peers, link_identity(session->link), NULL)) {
            drop_session(session, false);
        }
    }
}

void desk_stop(struct desk *desk)
{
    struct list *next;

    desk->is_stopped = true;
    for (struct list *at = desk->sessions.next; at != &desk->sessions; at = next) {
        next = at->next;
        drop_session(LIST_ITEM(at, struct session, in_desk), true);
    }
}

void desk_destroy(struct desk **pointer)
{
    struct desk *desk = *pointer;

    *pointer = NULL;
    if (desk == NULL) {
        return;
    }
    CHECK(list_is_empty(&desk->sessions));
    CHECK(desk->calls_count == 0);
    env_timer_destroy(&desk->timer);
    pool_deinit(&desk->proposals);
    buffer_deinit(&desk->causes);
    buffer_deinit(&desk->head);
    free(desk);
}

void desk_stat(const struct desk *desk, struct desk_stat *out_stat)
{
    *out_stat = desk->stat;
}

void desk_metrics(const struct desk *desk, struct metrics_input *out_input)
{
    *out_input = (struct metrics_input){.clients = desk->stat.sessions,
        .client_proposals = desk->stat.proposals,
        .client_requests = desk->stat.requests};
    replica_status(desk->options.replica, &out_input->replica);
    store_stat(desk->options.store, &out_input->store);
    peers_stat(desk->options.peers, &out_input->peers);
}
