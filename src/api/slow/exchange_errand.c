/* SPDX-License-Identifier: Apache-2.0 */
#include "api/slow/exchange_errand.h"

#include "api/exchange_impl.h"
#include "base/check.h"
#include "base/text.h"
#include "schema/builtin.h"

enum { LARGE_SIZE = 64 << 10 /* A larger object takes milliseconds to read or write. */ };

/* -- On the offload thread --------------------------------------------------------------------- */

static void on_arrived(struct env_job *job);
static void on_returned(struct env_job *job);

static void send_back(struct exchange *exchange)
{
    exchange->errand.job.on_done = on_returned;
    env_post(exchange->shared->env, &exchange->errand.job);
}

static void on_replied(void *data)
{
    struct exchange *exchange = data;
    struct exchange_errand *errand = &exchange->errand;

    errand->reply = errand->twin->reply;
    errand->twin->reply.body = errand->twin->reply.headers = (struct buffer){0};
    exchange_destroy(&errand->twin);
    send_back(exchange);
}

/* Streaming requests are never offloaded. */
static void on_streamed(void *data, struct bytes chunk)
{
    (void)data;
    (void)chunk;
    UNREACHABLE();
}

static void on_ended(void *data)
{
    (void)data;
    UNREACHABLE();
}

static size_t queued(void *data)
{
    (void)data;
    return 0;
}

static void on_wanted(void *data)
{
    (void)data;
}

static const struct exchange_sink sink = {.on_replied = on_replied,
    .on_streamed = on_streamed,
    .on_ended = on_ended,
    .queued = queued,
    .on_wanted = on_wanted};

/* Restart an interrupted offloaded request (`twin`) on the evaluator thread. Runs on the thread
 * where it was interrupted. */
static void move_twin(struct exchange *twin)
{
    struct exchange *exchange = twin->sink_data;
    struct exchange_errand *errand = &exchange->errand;

    errand->target = twin->shared->evaluator;
    errand->body = twin->body;
    twin->body = (struct buffer){0};
    exchange_destroy(&errand->twin);
    errand->job.on_done = on_arrived;
    env_post(errand->target->env, &errand->job);
}

static void on_arrived(struct env_job *job)
{
    struct exchange *exchange = LIST_ITEM(job, struct exchange, errand.job);
    struct exchange_errand *errand = &exchange->errand;
    struct exchange *twin = exchange_create(errand->target, &sink, exchange);

    errand->twin = twin;
    if (twin == NULL) {
        send_back(exchange);
        return;
    }
    twin->is_twin = true;
    exchange_memory_charge(twin, exchange->memory.user, 0);
    *twin->head = *exchange->head;
    twin->actor = *errand->actor;
    twin->errand.meter.begun_ms = errand->meter.begun_ms;
    buffer_deinit(&twin->body);
    twin->body = errand->body;
    errand->body = (struct buffer){0};
    exchange_start(twin);
}

/* -- On the I/O thread ------------------------------------------------------------------------- */

static void on_returned(struct env_job *job)
{
    struct exchange *exchange = LIST_ITEM(job, struct exchange, errand.job);
    struct exchange_reply *reply = &exchange->errand.reply;

    if (!exchange_stop_waiting(exchange)) {
        return;
    }
    if (reply->code == 0) {
        exchange_fail_err(exchange, ERR_NO_MEMORY);
        return;
    }
    buffer_deinit(&exchange->reply.body);
    buffer_deinit(&exchange->reply.headers);
    exchange->reply = *reply;
    *reply = (struct exchange_reply){0};
    exchange->sink->on_replied(exchange->sink_data);
}

static void offload(struct exchange *exchange)
{
    struct exchange_errand *errand = &exchange->errand;

    exchange_fairness_release(exchange);
    view_release(&exchange->view);
    exchange_note_held(exchange);
    errand->target = exchange->shared->aside;
    errand->body = exchange->body;
    exchange->body = (struct buffer){0};
    errand->job.on_done = on_arrived;
    exchange->shared->waiting++;
    exchange->is_waiting = true;
    env_post(exchange->shared->aside->env, &errand->job);
}

/* Whether the object that the route names is large, as far as this server knows. */
static bool is_object_large(const struct exchange *exchange)
{
    struct object_key key = {.group = bytes_of_string(exchange->route.kind->stored_group),
        .resource = bytes_of_string(exchange->route.kind->plural),
        .namespace = exchange->route.namespace,
        .name = exchange->route.name};
    const struct object *object =
        key.name.size == 0 ? NULL : view_get(exchange->shared->window.view, &key);

    return object != NULL && object_body(object).size > LARGE_SIZE;
}

static bool is_slow(const struct exchange *exchange)
{
    const struct route *route = &exchange->route;

    if (exchange->is_body_fed ||
        (route->place == ROUTE_RECORD &&
            text_is(route->document, "fork"))) { /* Streams cannot be offloaded. */
        return false;
    }
    if (route->place != ROUTE_OBJECTS) {
        return route->place == ROUTE_OPENAPI_V2 || route->place == ROUTE_OPENAPI_V3 ||
               route->place == ROUTE_OPENAPI_DOCUMENT || route->place == ROUTE_RECORD;
    }
    if (route_is_stream(route)) {
        return false;
    }
    switch (route->verb) {
    case ROUTE_DELETE_COLLECTION:
        return true;
    case ROUTE_CREATE:
    case ROUTE_UPDATE:
    case ROUTE_PATCH:
        return route->kind->builtin == KIND_CUSTOM_RESOURCE_DEFINITION || /* Compiles CEL. */
               strcmp(route->kind->group, ADMISSION_GROUP) == 0 ||
               exchange->body.size > LARGE_SIZE || is_object_large(exchange);
    case ROUTE_GET:
    case ROUTE_DELETE:
        return exchange->body.size > LARGE_SIZE || is_object_large(exchange);
    default:
        return false;
    }
}

/* Save the actor before authentication modifies it, because an offloaded copy of the request
 * authenticates again. Returns false if memory runs out. */
static bool keep_actor(struct exchange *exchange)
{
    struct core_actor *copy = arena_alloc(&exchange->arena, sizeof *copy);

    if (copy != NULL) {
        *copy = exchange->actor;
        exchange->errand.actor = copy;
    }
    return copy != NULL;
}

bool exchange_go_aside(struct exchange *exchange)
{
    const struct route *route = &exchange->route;
    bool has_aside = exchange->shared->aside != NULL;

    if (exchange->is_twin) {
        exchange_meter_begin(exchange, EXCHANGE_METER_ASIDE_STEPS,
            exchange->shared->evaluator != NULL ? move_twin : NULL);
        return false;
    }
    if (has_aside && is_slow(exchange)) {
        exchange->errand.actor = &exchange->actor;
        exchange->errand.meter.begun_ms = env_now_ms(exchange->shared->env);
        offload(exchange);
        return true;
    }
    /* Streaming requests cannot be moved, but need a work limit because admission policies apply to
     * them. */
    if (route->place == ROUTE_RECORD ||
        (route->place == ROUTE_OBJECTS &&
            (route->verb >= ROUTE_CREATE || route_is_stream(route)))) {
        bool can_move = has_aside && route->place == ROUTE_OBJECTS && !route_is_stream(route) &&
                        !exchange->is_body_fed && keep_actor(exchange);

        exchange->errand.meter.begun_ms = env_now_ms(exchange->shared->env);
        exchange_meter_begin(exchange, EXCHANGE_METER_FRONT_STEPS, can_move ? offload : NULL);
    }
    return false;
}
