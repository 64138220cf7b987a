/* SPDX-License-Identifier: Apache-2.0 */
#include "api/fairness/exchange_fairness.h"

#include <stdlib.h>

#include "api/exchange_access.h"
#include "api/fairness/exchange_fairness_impl.h"
#include "api/health/exchange_activity.h"
#include "base/check.h"
#include "base/text.h"
#include "base/trace.h"
#include "schema/groups/flowcontrol/flowcontrol_defaults.h"
#include "state/view_resource.h"

enum {
    OBJECTS_PER_SEAT = 100,
    LIST_SEATS_MAX = 10,
    STARTS_MAX = 16,        /* Queued requests started per event loop iteration. */
    RESUME_WORK = 64 << 10, /* The fixed work charged for resuming a request. */
    NS_PER_MS = 1000000
};

static struct exchange *exchange_of(struct fairness_ticket *ticket)
{
    return LIST_ITEM(ticket, struct exchange, fairness.ticket);
}

/* -- The job ----------------------------------------------------------------------------------- */

static void start_queued(struct exchange_dispatcher *dispatcher)
{
    for (unsigned i = 0; i < STARTS_MAX; i++) {
        struct fairness_ticket *ticket = fairness_next(&dispatcher->fairness);
        struct exchange *exchange;

        if (ticket == NULL) {
            return;
        }
        exchange = exchange_of(ticket);
        exchange_fairness_record_dequeued(exchange, FAIRNESS_DISPATCHED);
        fairness_metrics_add_seats(exchange->fairness.series, ticket->seats);
        exchange_activity_run(exchange, exchange->fairness.on_seated);
    }
    exchange_dispatcher_post(dispatcher);
}

/* Start queued requests, then resume paused ones for one time slice. The thread polls its sockets
 * between runs of this job, so a short request waits for at most one slice. */
static void on_job_due(struct env_job *job)
{
    struct exchange_dispatcher *dispatcher = LIST_ITEM(job, struct exchange_dispatcher, job);
    struct fairness_ticket *ticket;

    dispatcher->is_posted = false;
    dispatcher->shared->waiting--;
    dispatcher->work = 0;
    start_queued(dispatcher);
    while (dispatcher->work < EXCHANGE_TURN &&
           (ticket = fairness_resume(&dispatcher->fairness)) != NULL) {
        struct exchange *exchange = exchange_of(ticket);

        exchange_charge(exchange, RESUME_WORK);
        dispatcher->resumed = exchange;
        if (exchange_stop_waiting(exchange)) {
            exchange_activity_run(exchange, exchange->on_step);
        }
        dispatcher->resumed = NULL;
    }
    if (dispatcher->fairness.paused > 0) {
        exchange_dispatcher_post(dispatcher);
    }
}

/* -- Seats ------------------------------------------------------------------------------------- */

static const struct flow_schemas *current_schemas(struct exchange_shared *shared)
{
    struct exchange_dispatcher *dispatcher = shared->dispatcher;
    struct fairness_metrics *metrics = core_fairness_metrics(shared->core);
    enum err err;

    if (dispatcher->is_current) {
        return &dispatcher->schemas;
    }
    err = flow_schemas_read(
        &dispatcher->schemas, shared->window.view, &dispatcher->fairness, metrics);
    if (err != ERR_OK) {
        trace(TRACE_WARNING, "api",
            "cannot load the FlowSchemas and priority levels (limit: %u MiB), so the defaults "
            "apply: %s",
            FLOW_SCHEMAS_MEMORY_MAX >> 20, err_text(err));
        err = flow_schemas_read(&dispatcher->schemas, NULL, &dispatcher->fairness, metrics);
    }
    dispatcher->is_current = err == ERR_OK;
    if (dispatcher->fairness.queued > 0) {
        exchange_dispatcher_post(dispatcher);
    }
    return &dispatcher->schemas;
}

/* Whether the request starts by reading a whole collection. */
static bool reads_collection(const struct exchange *exchange)
{
    struct bytes version = url_parameter(&exchange->url, "resourceVersion");

    return exchange->route.verb == ROUTE_WATCH
               ? version.size == 0 || text_is(version, "0") ||
                     url_has_parameter(&exchange->url, "sendInitialEvents")
               : exchange->route.verb == ROUTE_LIST ||
                     exchange->route.verb == ROUTE_DELETE_COLLECTION;
}

/* Streams to containers and proxies take no seat, as in Kubernetes. */
static uint32_t count_seats(const struct exchange *exchange, const struct rbac_action *action)
{
    const struct route *route = &exchange->route;
    struct view_list list;
    uint64_t objects, limit = 0;

    if (route_is_stream(route)) {
        return 0;
    }
    if (route->place != ROUTE_OBJECTS || action->name.size > 0 || !reads_collection(exchange) ||
        view_list_kind(&list, exchange->shared->window.view, route->kind, route->namespace) !=
            ERR_OK) {
        return 1;
    }
    (void)text_read_uint(url_parameter(&exchange->url, "limit"), &limit);
    objects = limit > 0 && limit < list.left ? limit : list.left;
    return objects / OBJECTS_PER_SEAT >= LIST_SEATS_MAX
               ? LIST_SEATS_MAX
               : (uint32_t)(objects / OBJECTS_PER_SEAT + 1);
}

static uint64_t hash_flow(const struct exchange *exchange, const struct flow_schema *schema,
    const struct rbac_action *action)
{
    const uint8_t *seed = exchange->shared->dispatcher->seed;
    struct bytes distinguisher = bytes_of_string("");

    if (schema->distinguisher == FLOW_BY_USER) {
        distinguisher = exchange->actor.user;
    } else if (schema->distinguisher == FLOW_BY_NAMESPACE) {
        distinguisher = action->namespace;
    }
    return siphash(seed, schema->name) + 3 * siphash(seed, distinguisher);
}

static void reject(struct exchange *exchange)
{
    exchange_refuse(exchange, 429, "TooManyRequests",
        (const char *)text_format(&exchange->arena,
            "Too many requests for the priority level \"%s\", please try again later.",
            exchange->fairness.ticket.level->name)
            .base);
}

void exchange_fairness_enter(
    struct exchange *exchange, void (*on_seated)(struct exchange *exchange))
{
    struct exchange_fairness *state = &exchange->fairness;
    struct rbac_user user = exchange_rbac_user(exchange);
    struct rbac_action action = exchange_action(exchange);
    const struct flow_schema *schema =
        flow_schemas_match(current_schemas(exchange->shared), &user, &action);

    if (schema == NULL) {
        exchange_fail_err(exchange, ERR_NO_MEMORY);
        return;
    }
    if (schema->headers.size > 0) {
        (void)!buffer_append(&exchange->reply.headers, schema->headers.base, schema->headers.size);
    }
    *state = (struct exchange_fairness){.series = schema->series,
        .on_seated = on_seated,
        .ticket = {.seats = count_seats(exchange, &action),
            .flow = schema->level->limits.queues > 1 ? hash_flow(exchange, schema, &action) : 0,
            .arrived_ns = env_now_ns(exchange->shared->env)}};
    switch (
        fairness_enter(&exchange->shared->dispatcher->fairness, schema->level, &state->ticket)) {
    case FAIRNESS_RUNNING:
        if (state->ticket.seats > 0) {
            fairness_metrics_record_outcome(state->series, FAIRNESS_DISPATCHED, 0);
            fairness_metrics_add_seats(state->series, state->ticket.seats);
        }
        on_seated(exchange);
        break;
    case FAIRNESS_QUEUED:
        fairness_metrics_add_queued(state->series, 1);
        exchange_note_held(exchange);
        break;
    default:
        fairness_metrics_record_outcome(state->series,
            schema->level->limits.queues > 0 ? FAIRNESS_QUEUE_FULL : FAIRNESS_NO_SEAT, 0);
        reject(exchange);
    }
}

/* -- Time slices ------------------------------------------------------------------------------- */

static void wait_for_turn(struct exchange *exchange, exchange_step_fn on_step)
{
    exchange->shared->waiting++;
    exchange->is_waiting = true;
    exchange->on_step = on_step;
    exchange_note_held(exchange);
    fairness_pause(&exchange->shared->dispatcher->fairness, &exchange->fairness.ticket);
    exchange_dispatcher_post(exchange->shared->dispatcher);
}

bool exchange_take_turn(struct exchange *exchange, void (*on_step)(struct exchange *exchange))
{
    const struct exchange_dispatcher *dispatcher = exchange->shared->dispatcher;

    if (dispatcher->resumed == exchange ||
        (dispatcher->work < EXCHANGE_TURN && dispatcher->fairness.paused == 0)) {
        return true;
    }
    wait_for_turn(exchange, on_step);
    return false;
}

void exchange_pause(struct exchange *exchange, exchange_step_fn on_step)
{
    exchange_charge(exchange, EXCHANGE_TURN);
    wait_for_turn(exchange, on_step);
}

void exchange_fairness_write_metrics(struct exchange *exchange, struct metric_text *text)
{
    static const char name[] = "apiserver_flowcontrol_nominal_limit_seats";
    struct core *core = exchange->shared->core;
    const struct list *levels = &exchange->shared->dispatcher->fairness.levels;

    fairness_metrics_write(core_fairness_metrics(core), text);
    metric_text_family(text, name, "gauge", "Seats of a priority level, without borrowing.");
    for (struct list *link = levels->next; link != levels; link = link->next) {
        const struct fairness_level *level = LIST_ITEM(link, struct fairness_level, link);

        if (!level->is_removed) {
            metric_text_begin(text, name, "");
            metric_text_label(text, "priority_level", bytes_of_string(level->name));
            metric_text_uint(text, (uint64_t)level->nominal * core_fronts_count(core));
        }
    }
}

/* -- Per-thread state -------------------------------------------------------------------------- */

void exchange_fairness_init(struct exchange_shared *shared)
{
    struct exchange_dispatcher *dispatcher = calloc(1, sizeof *dispatcher);

    CHECK(dispatcher != NULL);
    dispatcher->shared = shared;
    dispatcher->job.on_done = on_job_due;
    env_random(shared->env, dispatcher->seed, sizeof dispatcher->seed);
    fairness_init(&dispatcher->fairness);
    shared->dispatcher = dispatcher;
}

void exchange_fairness_deinit(struct exchange_shared *shared)
{
    flow_schemas_deinit(&shared->dispatcher->schemas);
    fairness_deinit(&shared->dispatcher->fairness);
    free(shared->dispatcher);
    shared->dispatcher = NULL;
}

void exchange_fairness_note(struct exchange_shared *shared, const struct change *change)
{
    /* An encoded key begins with its API group, so a prefix test finds flow control objects. */
    if (change == NULL || text_begins(change_key(change), FLOWCONTROL_GROUP)) {
        shared->dispatcher->is_current = false;
    }
}

void exchange_fairness_tick(struct exchange_shared *shared)
{
    const uint64_t wait_ns = (uint64_t)EXCHANGE_FAIRNESS_WAIT_MS * NS_PER_MS;
    struct exchange_dispatcher *dispatcher = shared->dispatcher;
    uint64_t now_ns = env_now_ns(shared->env);
    struct fairness_ticket *ticket;

    if (dispatcher->fairness.queued == 0) {
        return;
    }
    (void)current_schemas(shared);
    while (now_ns > wait_ns &&
           (ticket = fairness_oldest(&dispatcher->fairness, now_ns - wait_ns)) != NULL) {
        exchange_fairness_record_dequeued(exchange_of(ticket), FAIRNESS_TIMED_OUT);
        fairness_release(&dispatcher->fairness, ticket);
        reject(exchange_of(ticket));
    }
    exchange_dispatcher_post(dispatcher);
}
