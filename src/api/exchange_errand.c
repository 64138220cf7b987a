/* SPDX-License-Identifier: Apache-2.0 */
#include "api/exchange_errand.h"

#include "api/exchange_impl.h"
#include "base/check.h"
#include "base/text.h"
#include "crd/crd.h"
#include "schema/builtin.h"
#include "writer/admission/policy/admission_policy.h"

enum { LONG = 64 << 10 /* Bytes of an object that is read or written: some milliseconds. */ };

/* -- Aside ------------------------------------------------------------------------------------- */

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

/* Nothing that streams goes aside. */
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

static void on_arrived(struct env_job *job)
{
    struct exchange *exchange = LIST_ITEM(job, struct exchange, errand.job);
    struct exchange_errand *errand = &exchange->errand;
    struct exchange *twin = exchange_create(exchange->shared->aside, &sink, exchange);

    errand->twin = twin;
    if (twin == NULL) {
        send_back(exchange);
        return;
    }
    twin->is_twin = true;
    twin->head = exchange->head;
    twin->actor = exchange->actor;
    buffer_deinit(&twin->body);
    twin->body = errand->body;
    errand->body = (struct buffer){0};
    exchange_start(twin);
}

/* -- Here -------------------------------------------------------------------------------------- */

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

void exchange_go_aside(struct exchange *exchange)
{
    struct exchange_errand *errand = &exchange->errand;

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

    return object != NULL && object_body(object).size > LONG;
}

bool exchange_takes_long(const struct exchange *exchange)
{
    const struct route *route = &exchange->route;

    if (exchange->shared->aside == NULL || exchange->is_body_fed ||
        (route->place == ROUTE_RECORD && text_is(route->document, "fork"))) { /* It streams. */
        return false;
    }
    if (route->place != ROUTE_OBJECTS) {
        return route->place == ROUTE_OPENAPI_V2 || route->place == ROUTE_OPENAPI_V3 ||
               route->place == ROUTE_OPENAPI_DOCUMENT || route->place == ROUTE_RECORD;
    }
    if (route_is_stream(route)) {
        return false;
    }
    if (route->verb >= ROUTE_CREATE &&
        (strcmp(route->kind->group, ADMISSION_GROUP) == 0 || /* Compiles CEL. */
            admission_policy_is_slow(exchange->shared->window.view, route->kind))) {
        return true;
    }
    switch (route->verb) {
    case ROUTE_DELETE_COLLECTION:
        return true;
    case ROUTE_CREATE:
    case ROUTE_UPDATE:
    case ROUTE_PATCH:
        return route->kind->builtin == KIND_CUSTOM_RESOURCE_DEFINITION || /* Compiles CEL. */
               crd_is_slow(route->kind) || exchange->body.size > LONG || is_object_large(exchange);
    case ROUTE_GET:
    case ROUTE_DELETE:
        return exchange->body.size > LONG || is_object_large(exchange);
    default:
        return false;
    }
}
