/* SPDX-License-Identifier: Apache-2.0 */
/* A request's calls to the core thread: reading a state and proposing commands. */
#include "api/exchange_impl.h"

#include <stdlib.h>

#include "api/apply/exchange_stage.h"
#include "api/audit/exchange_audit.h"
#include "api/exchange_access.h"
#include "api/health/exchange_activity.h"
#include "api/history/past_access.h"
#include "api/identity/exchange_identity.h"
#include "base/audit_id.h"
#include "base/auto.h"
#include "base/text.h"
#include "state/command_pack.h"
#include "state/object_heartbeat.h"

enum {
    SALT_SIZE = 16,
    BARRIER_MS = 5000, /* How long a history request waits for a quorum. An election is shorter. */
    BARRIER_SHARE = 4  /* It leaves all but this part of a shorter timeout to the query. */
};

void exchange_memory_charge(struct exchange *exchange, struct memory_user *user, size_t cost)
{
    struct exchange_memory *memory = &exchange->memory;

    memory_user_hold(memory->user, MEMORY_REQUESTS, &memory->held, 0);
    memory_user_hold(memory->user, MEMORY_CONNECTIONS, &memory->cost, 0);
    memory_user_release(&memory->user);
    memory->user = memory_user_ref(user);
    memory_user_hold(user, MEMORY_CONNECTIONS, &memory->cost, cost);
}

void exchange_release(struct exchange *exchange)
{
    exchange_memory_charge(exchange, NULL, 0);
    view_release(&exchange->view);
    fairness_leave(&exchange->fairness.ticket);
    exchange_custom_deinit(exchange);
    exchange_decisions_deinit(exchange);
    if (exchange->past.back.on_released != NULL) {
        exchange->past.back.on_released(exchange);
    }
    free(exchange->past.read);
    buffer_deinit(&exchange->errand.body);
    buffer_deinit(&exchange->errand.reply.body);
    buffer_deinit(&exchange->errand.reply.headers);
    buffer_deinit(&exchange->command);
    buffer_deinit(&exchange->reply.headers);
    buffer_deinit(&exchange->reply.body);
    buffer_deinit(&exchange->body);
    arena_deinit(&exchange->arena);
    free(exchange->head);
    free(exchange);
}

void exchange_note_held(struct exchange *exchange)
{
    size_t size = exchange->arena.size + exchange->body.capacity + exchange->command.capacity +
                  exchange->flow.chosen.capacity + exchange->flow.scratch.size +
                  exchange->webhooks.cache.size;

    memory_user_hold(exchange->memory.user, MEMORY_REQUESTS, &exchange->memory.held, size);
}

struct requester exchange_requester(const struct exchange *exchange)
{
    const struct exchange *origin = exchange->is_twin ? exchange->sink_data : exchange;

    return (struct requester){.queue = past_access_queue(exchange),
        .is_rollback = exchange->past.back.rollback != NULL,
        .memory_user = exchange->memory.user,
        .canceled = &origin->errand.canceled};
}

bool exchange_is_canceled(const struct exchange *exchange)
{
    const struct exchange *own = exchange->stage != NULL ? exchange->stage->parent : exchange;
    const struct exchange *origin = own->sink_data;

    return own->errand.meter.meter.is_stopped ||
           (own->is_twin && beacon_see(&origin->errand.canceled) != 0);
}

size_t exchange_room(const struct exchange *exchange)
{
    const struct memory_user *user = exchange->memory.user;

    return memory_user_pressure(user) != MEMORY_AMPLE ||
                   (exchange->is_watching && memory_user_event_pressure(user) == MEMORY_SPENT)
               ? EXCHANGE_QUEUE_SCARCE
               : EXCHANGE_QUEUE_MAX;
}

bool exchange_stop_waiting(struct exchange *exchange)
{
    exchange->is_waiting = false;
    exchange->shared->waiting--;
    if (exchange->is_abandoned) {
        exchange_release(exchange);
        return false;
    }
    return true;
}

/* Returns false after sending 429 if too many requests are waiting. */
static bool begin_waiting(struct exchange *exchange, exchange_step_fn on_step)
{
    if (exchange->shared->waiting >= EXCHANGE_WAITING_MAX) {
        _Static_assert(EXCHANGE_WAITING_MAX == 4096, "the message names it");
        exchange_refuse(exchange, 429, "TooManyRequests",
            "too many requests are waiting: the limit is 4096 for an API thread");
        return false;
    }
    exchange->shared->waiting++;
    exchange->is_waiting = true;
    exchange->on_step = on_step;
    exchange_note_held(exchange);
    return true;
}

void exchange_wait(struct exchange *exchange, exchange_step_fn on_ask)
{
    if (begin_waiting(exchange, NULL)) {
        on_ask(exchange);
    }
}

/* A follower with a full disk cannot catch up, so it sends the client to the leader. */
static void redirect(struct exchange *exchange, const char *address)
{
    exchange_add_header(exchange, "Location",
        text_format(&exchange->arena, "https://%s%.*s", address, TEXT_OF(exchange->head->target)));
    exchange_answer_text(exchange, 307, "the disk of this server is full; ask the leader\n");
}

static void fail_read(struct exchange *exchange)
{
    const struct core_read *read = &exchange->read;

    if (read->leader[0] != '\0' && strcmp(read->leader, exchange->shared->address) != 0) {
        redirect(exchange, read->leader);
    } else {
        exchange_fail_err(exchange, read->result);
    }
}

/* Expensive work on an object starts after the read, so the request first waits for its turn. */
static void continue_after_read(struct exchange *exchange, exchange_step_fn on_step)
{
    if (!exchange_custom_refresh(exchange)) {
        return;
    }
    if (exchange->route.place == ROUTE_OBJECTS) {
        exchange_turn_take(exchange, on_step);
    } else {
        on_step(exchange);
    }
}

static void on_view_read(struct exchange *exchange)
{
    continue_after_read(exchange, exchange->on_step);
}

static void on_read_done(struct core_read *read)
{
    struct exchange *exchange = LIST_ITEM(read, struct exchange, read);

    view_release(&exchange->view);
    exchange->view = read->view;
    if (!exchange_stop_waiting(exchange)) {
        return;
    }
    if (read->result == ERR_OK) {
        exchange_activity_run(exchange, on_view_read);
    } else if (exchange->on_unread != NULL) {
        exchange->on_unread(exchange);
    } else {
        fail_read(exchange);
    }
}

static void on_lag_checked(struct core_read *read)
{
    struct exchange *exchange = LIST_ITEM(read, struct exchange, read);

    view_release(&read->view);
    if (!exchange_stop_waiting(exchange)) {
        return;
    }
    if (read->result == ERR_NO_SPACE) {
        fail_read(exchange);
    } else {
        /* Other errors, such as a missing leader, leave the local state usable. */
        exchange_activity_run(exchange, exchange->on_step);
    }
}

void exchange_check_lag(struct exchange *exchange, exchange_step_fn on_step)
{
    if (!core_is_disk_full(exchange->shared->core)) {
        on_step(exchange);
    } else if (begin_waiting(exchange, on_step)) {
        exchange->read = (struct core_read){.on_done = on_lag_checked};
        core_read(exchange->shared->core, exchange->shared->env, &exchange->read);
    }
}

static bool lacks_state(const struct exchange *exchange)
{
    return view_stat(exchange->shared->window.view)->revision == 0 &&
           core_has_joined(exchange->shared->core);
}

static void on_state_awaited(struct core_read *read)
{
    struct exchange *exchange = LIST_ITEM(read, struct exchange, read);
    bool has_arrived = read->result == ERR_OK && view_stat(read->view)->revision > 0;

    view_release(&read->view);
    if (!exchange_stop_waiting(exchange)) {
        return;
    }
    if (has_arrived) {
        /* Check again, because the state may not have reached this thread yet. */
        exchange_await_state(exchange, exchange->on_step);
    } else {
        exchange_fail_err(exchange, ERR_UNAVAILABLE);
    }
}

void exchange_await_state(struct exchange *exchange, exchange_step_fn on_step)
{
    if (!lacks_state(exchange)) {
        on_step(exchange);
    } else if (begin_waiting(exchange, on_step)) {
        exchange->read = (struct core_read){.on_done = on_state_awaited};
        core_read(exchange->shared->core, exchange->shared->env, &exchange->read);
    }
}

/* A backtest is the only POST that never writes. */
static bool needs_quorum(const struct exchange *exchange)
{
    return exchange->route.place == ROUTE_RECORD && text_is(exchange->head->method, "POST") &&
           !text_is(exchange->route.document, "backtest");
}

static void on_barrier_read(struct core_read *read);

static void ask_barrier(struct exchange *exchange, exchange_step_fn on_step, bool is_local)
{
    const uint64_t now_ms = env_now_ms(exchange->shared->env);
    const uint64_t deadline_ms = exchange->past.barrier_deadline_ms;

    if (begin_waiting(exchange, on_step)) {
        exchange->read = (struct core_read){.is_local = is_local,
            .timeout_ms = deadline_ms > now_ms ? (uint32_t)(deadline_ms - now_ms) : 1,
            .on_done = on_barrier_read};
        core_read(exchange->shared->core, exchange->shared->env, &exchange->read);
    }
}

/* Handlers use this thread's view, which can arrive after the core's answer. The answer to a
 * further, local read follows the batches that are on their way. */
static void on_barrier_read(struct core_read *read)
{
    struct exchange *exchange = LIST_ITEM(read, struct exchange, read);
    struct exchange_past *past = &exchange->past;

    if (read->result == ERR_OK && !read->is_local) {
        past->barrier_revision = view_stat(read->view)->revision;
    }
    view_release(&read->view);
    if (!exchange_stop_waiting(exchange)) {
        return;
    }
    if (read->result == ERR_OK &&
        view_stat(exchange->shared->window.view)->revision < past->barrier_revision) {
        if (env_now_ms(exchange->shared->env) < past->barrier_deadline_ms) {
            ask_barrier(exchange, exchange->on_step, true);
            return;
        }
        read->result = ERR_TIMEOUT;
    }
    if (read->result == ERR_NO_SPACE || (read->result != ERR_OK && needs_quorum(exchange))) {
        fail_read(exchange);
        return;
    }
    past->is_unconfirmed = read->result != ERR_OK;
    exchange_activity_run(exchange, exchange->on_step);
}

static uint64_t barrier_wait_ms(const struct exchange *exchange)
{
    const struct exchange_meter *meter = &exchange->errand.meter;
    const uint64_t share_ms = (meter->deadline_ms - meter->begun_ms) / BARRIER_SHARE;

    if (needs_quorum(exchange)) {
        return (uint64_t)2 * BARRIER_MS; /* As long as a GET. */
    }
    return meter->deadline_ms != 0 && share_ms < BARRIER_MS ? share_ms : BARRIER_MS;
}

void exchange_pass_barrier(struct exchange *exchange, exchange_step_fn on_step)
{
    const struct exchange_shared *shared = exchange->shared;

    if (core_is_newest(shared->core, view_stat(shared->window.view)->revision)) {
        on_step(exchange);
    } else if (core_is_isolated(shared->core) && !needs_quorum(exchange)) {
        exchange->past.is_unconfirmed = true;
        on_step(exchange);
    } else {
        exchange->past.barrier_deadline_ms = env_now_ms(shared->env) + barrier_wait_ms(exchange);
        ask_barrier(exchange, on_step, false);
    }
}

/* Whether the requested objects can change without a new revision. */
static bool has_heartbeats(const struct exchange *exchange)
{
    return exchange->route.kind != NULL &&
           object_heartbeat_has(exchange->route.kind, exchange->route.namespace);
}

static void on_past_read(struct core_read_past *past_read)
{
    struct exchange *exchange = LIST_ITEM(past_read, struct exchange_past_read, request)->exchange;

    view_release(&exchange->view);
    exchange->view = past_read->view;
    if (exchange_stop_waiting(exchange)) {
        exchange_past_read_done(exchange);
    }
}

void exchange_read_past(struct exchange *exchange, exchange_step_fn on_step)
{
    enum err err = exchange_past_prepare_read(exchange);

    if (err != ERR_OK) {
        exchange_fail_err(exchange, err);
        return;
    }
    if (begin_waiting(exchange, on_step)) {
        exchange->past.read->request.on_done = on_past_read;
        core_read_past(
            exchange->shared->core, exchange->shared->env, &exchange->past.read->request);
    }
}

static void on_inquired(struct core_inquiry *inquiry)
{
    struct buffer answer = inquiry->answer;
    struct exchange *exchange = inquiry->data;

    if (exchange_stop_waiting(exchange)) {
        /* This may free the inquiry, so its buffer was saved above. */
        exchange_activity_run(exchange, exchange->on_step);
    }
    buffer_deinit(&answer);
}

static void limit_time(struct requester *requester, const struct exchange *exchange)
{
    const struct exchange_meter *meter = &exchange->errand.meter;
    const uint64_t half_ms = (meter->deadline_ms - meter->begun_ms) / 2;

    requester->env = exchange->shared->env;
    requester->budget_ms = half_ms < EXCHANGE_METER_QUERY_MS ? half_ms : EXCHANGE_METER_QUERY_MS;
    requester->deadline_ms = meter->deadline_ms;
}

void exchange_run_query(
    struct exchange *exchange, struct core_inquiry *inquiry, void (*on_step)(struct exchange *))
{
    if (begin_waiting(exchange, on_step)) {
        const struct history_request *request = &inquiry->question.request;

        exchange->past.inquiry = inquiry;
        inquiry->requester = exchange_requester(exchange);
        /* A revert or a rollback may first look up its entry, release or kubectl session. */
        inquiry->requester.is_rollback =
            inquiry->question.verb == QUERY_HISTORY &&
            (request->revision != 0 || request->release.size > 0 || request->session.size > 0);
        if (exchange->errand.meter.deadline_ms != 0) { /* An import of audit events has none. */
            limit_time(&inquiry->requester, exchange);
        }
        inquiry->data = exchange;
        inquiry->on_done = on_inquired;
        core_inquire(exchange->shared->core, exchange->shared->env, inquiry);
    }
}

void exchange_read(struct exchange *exchange, bool is_local, exchange_step_fn on_step)
{
    struct view *local_view = exchange->shared->window.view;

    if (exchange->past.is_asked) {
        exchange_read_past(exchange, on_step);
        return;
    }
    if (exchange->stage != NULL) {
        local_view = exchange->stage->commands.view;
    }
    /* Only the core's views have heartbeats. */
    if (exchange->stage != NULL ||
        (!has_heartbeats(exchange) && (is_local || core_is_newest(exchange->shared->core,
                                                       view_stat(local_view)->revision)))) {
        view_release(&exchange->view);
        exchange->view = view_ref(local_view);
        continue_after_read(exchange, on_step);
        return;
    }
    if (!begin_waiting(exchange, on_step)) {
        return;
    }
    exchange->read = (struct core_read){.is_local = is_local, .on_done = on_read_done};
    core_read(exchange->shared->core, exchange->shared->env, &exchange->read);
}

static void on_write_done(struct core_write *write)
{
    struct exchange *exchange = LIST_ITEM(write, struct exchange, write);

    if (!exchange_stop_waiting(exchange)) {
        return;
    }
    if (write->result == ERR_OK) {
        /* A request that has written must not be restarted on another thread. */
        exchange->errand.meter.move = NULL;
    }
    exchange_activity_run(exchange, exchange->on_step);
}

/* Whether Audit-Id names a command that has succeeded. The next one may have no audit event. */
static bool has_final_audit_id(const struct exchange *exchange)
{
    uint8_t id[UUID_SIZE];

    return uuid_read(bytes_of_string(exchange->reply.audit_id), id) && audit_id_is_marked(id) &&
           (exchange->write.result == ERR_OK || memcmp(id, exchange->write.id, sizeof id) != 0);
}

static void propose(struct exchange *exchange, exchange_step_fn on_step, enum core_write_kind kind)
{
    const bool keeps_audit_id = has_final_audit_id(exchange);

    if (exchange->errand.meter.meter.is_stopped) {
        /* The interruption may have left the command incomplete. */
        exchange_fail_err(exchange, ERR_CANCELED);
        return;
    }
    if (!begin_waiting(exchange, on_step)) {
        return;
    }
    exchange->write = (struct core_write){.kind = kind,
        .actor = exchange->actor,
        .body = buffer_bytes(&exchange->command),
        .on_done = on_write_done};
    core_make_id(exchange->shared->env, exchange->write.id);
    audit_id_mark(exchange->write.id);
    if (!keeps_audit_id) {
        uuid_write(exchange->write.id, exchange->reply.audit_id);
    }
    core_write(exchange->shared->core, exchange->shared->env, &exchange->write);
}

/* Compress a large command if every server supports that. Returns false if it is left unchanged. */
static bool pack(struct exchange *exchange)
{
    AUTO(buffer_deinit) struct buffer packed = {.size_max = 2 * COMMAND_WHOLE_MAX};
    AUTO(buffer_deinit) struct buffer kept = {.size_max = exchange->command.size_max};
    struct buffer *command = &exchange->command;
    struct bytes body = bytes_of(command->base + SALT_SIZE, command->size - SALT_SIZE);

    if (body.size < COMMAND_PACK_MIN ||
        buffer_append(&packed, command->base, SALT_SIZE) != ERR_OK ||
        command_pack_make(body, &packed) != ERR_OK ||
        buffer_append(&kept, packed.base, packed.size) != ERR_OK) {
        return false;
    }
    /* Free the large buffer, so that the request holds less memory while it waits for the
     * commit. */
    buffer_deinit(command);
    *command = kept;
    kept = (struct buffer){0};
    return true;
}

void exchange_write(struct exchange *exchange, exchange_step_fn on_step)
{
    enum core_write_kind kind = CORE_WRITE_OBJECTS;

    if (exchange_audit_origin(exchange)) {
        kind = pack(exchange) ? CORE_WRITE_PACKED : CORE_WRITE_ORIGIN;
    }
    propose(exchange, on_step, kind);
}

void exchange_write_heartbeat(struct exchange *exchange, exchange_step_fn on_step)
{
    propose(exchange, on_step, CORE_WRITE_HEARTBEAT);
}

void exchange_write_access(struct exchange *exchange, exchange_step_fn on_step)
{
    propose(exchange, on_step, CORE_WRITE_ACCESS);
}

struct object_key exchange_key(const struct exchange *exchange, struct bytes name)
{
    return (struct object_key){.group = bytes_of_string(exchange->route.kind->stored_group),
        .resource = bytes_of_string(exchange->route.kind->plural),
        .namespace = exchange->route.namespace,
        .name = name};
}

struct object *exchange_find_object(struct exchange *exchange)
{
    const struct object_key key = exchange_key(exchange, exchange->route.name);

    return view_get(exchange->view, &key);
}
