/* SPDX-License-Identifier: Apache-2.0 */
#include "api/webhook/exchange_webhook_conversion.h"

#include <stdlib.h>

#include "api/list/exchange_choice.h"
#include "base/auto.h"
#include "base/text.h"
#include "state/mirror.h"
#include "state/object_custom.h"
#include "writer/webhook/webhook_conversion.h"

enum {
    MEMORY_MAX = 256 << 20,
    LOOKAHEAD_MAX = 4 * EXCHANGE_CONVERSION_OBJECTS_MAX,
    HTTP_UNAVAILABLE = 503,
};

struct exchange_conversion {
    struct webhook_cache cache;
    struct object *objects[EXCHANGE_CONVERSION_OBJECTS_MAX]; /* Counted references. */
    uint32_t count;
    size_t size;
    exchange_step_fn on_step;
    void (*on_failure)(struct exchange *exchange, struct failure failure);
};

static bool has_webhook(const struct exchange *exchange)
{
    const struct schema_kind *kind = exchange->route.kind;

    return kind != NULL && kind->custom != NULL && kind->custom->has_conversion_webhook;
}

static bool skips_webhooks(const struct exchange *exchange)
{
    return exchange->past.is_asked || view_is_copy(exchange->shared->window.view);
}

static bool reads_only_metadata(const struct exchange *exchange)
{
    enum route_verb verb = exchange->route.verb;

    return (verb == ROUTE_GET || verb == ROUTE_LIST || verb == ROUTE_WATCH) &&
           exchange->media.form == MEDIA_METADATA && exchange->list.selector.fields.count == 0;
}

bool exchange_converts(const struct exchange *exchange)
{
    return has_webhook(exchange) && !skips_webhooks(exchange) && !reads_only_metadata(exchange);
}

struct object *exchange_converted(const struct exchange *exchange, struct object *object)
{
    if (!exchange_converts(exchange)) {
        return object;
    }
    return webhook_conversion_find(object, exchange->custom.definition, exchange->route.kind);
}

void exchange_conversion_warn(struct exchange *exchange)
{
    if (has_webhook(exchange) && skips_webhooks(exchange) && !reads_only_metadata(exchange)) {
        exchange_warn(
            exchange, text_format(&exchange->arena,
                          "%s no conversion webhooks: objects are shown in the version in which "
                          "they are stored",
                          exchange->past.is_asked ? "point-in-time reads call" : "a fork calls"));
    }
}

/* -- Collecting -------------------------------------------------------------------------------- */

bool exchange_conversion_add(struct exchange *exchange, struct object *object)
{
    struct exchange_conversion *conversion = exchange->webhooks.conversion;

    if (object == NULL || exchange_converted(exchange, object) != NULL) {
        return true;
    }
    if (conversion == NULL) {
        conversion = exchange->webhooks.conversion = calloc(1, sizeof *conversion);
    }
    if (conversion == NULL || conversion->count == EXCHANGE_CONVERSION_OBJECTS_MAX ||
        conversion->size >= EXCHANGE_CONVERSION_SIZE_MAX) {
        return false;
    }
    /* Skip duplicates: in a watch, one change's new object is the next change's old object. */
    for (uint32_t i = 0; exchange->is_watching && i < conversion->count; i++) {
        if (conversion->objects[i] == object) {
            return true;
        }
    }
    conversion->objects[conversion->count++] = object_ref(object);
    conversion->size += object_body(object).size;
    return true;
}

void exchange_conversion_add_ahead(struct exchange *exchange, struct view_list objects,
    const struct exchange_selector *selector, uint64_t count_max)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = MEMORY_MAX};
    struct object *object;
    uint64_t count = 0;

    for (unsigned i = 0; i < LOOKAHEAD_MAX && (object = view_list_next(&objects)) != NULL; i++) {
        arena_reset(&arena);
        if (exchange_choose_stored(exchange, selector, object, &arena) != EXCHANGE_UNWANTED &&
            (!exchange_conversion_add(exchange, object) || ++count == count_max)) {
            return;
        }
    }
}

/* -- The call ---------------------------------------------------------------------------------- */

void exchange_conversion_deinit(struct exchange *exchange)
{
    struct exchange_conversion *conversion = exchange->webhooks.conversion;

    if (conversion == NULL) {
        return;
    }
    webhook_client_cancel(&exchange->webhooks.batch);
    webhook_cache_deinit(&conversion->cache);
    for (uint32_t i = 0; i < conversion->count; i++) {
        object_unref(conversion->objects[i]);
    }
    free(conversion);
    exchange->webhooks.conversion = NULL;
}

static void on_called(struct webhook_batch *batch, enum err result);

/* Runs twice: first to start the webhook call, then to process its result. */
static void run(struct exchange *exchange, enum err result)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = MEMORY_MAX};
    struct exchange_conversion *conversion = exchange->webhooks.conversion;
    void (*on_failure)(struct exchange *, struct failure) = conversion->on_failure;
    exchange_step_fn on_step = conversion->on_step;
    struct webhook_conversion job = {.cache = &conversion->cache,
        .definition = exchange->custom.definition,
        .to = exchange->route.kind,
        .keys = exchange_secret_keys(exchange),
        .arena = &arena};

    if (result == ERR_OK) {
        result = webhook_conversion_run(&job, conversion->objects, conversion->count);
    }
    if (result == ERR_PENDING) {
        if (exchange_send_batch(exchange, &conversion->cache, WEBHOOK_DEADLINE_MS, on_called)) {
            return;
        }
        result = ERR_NO_MEMORY;
    }
    exchange_conversion_deinit(exchange);
    if (result == ERR_OK) {
        on_step(exchange);
    } else {
        on_failure(exchange, result == ERR_FORBIDDEN ? job.failure : failure_of(&arena, result));
    }
}

static void on_called(struct webhook_batch *batch, enum err result)
{
    run(LIST_ITEM(batch, struct exchange, webhooks.batch), result);
}

void exchange_conversion_send(struct exchange *exchange, exchange_step_fn on_step,
    void (*on_failure)(struct exchange *exchange, struct failure failure))
{
    struct exchange_conversion *conversion = exchange->webhooks.conversion;

    /* Nothing was queued, because another thread converted the objects or memory ran out. Yield,
     * then let the caller try again. */
    if (conversion == NULL) {
        exchange_pause(exchange, on_step);
        return;
    }
    conversion->on_step = on_step;
    conversion->on_failure = on_failure;
    run(exchange, ERR_OK);
}

struct object *exchange_convert_read(
    struct exchange *exchange, struct object *object, exchange_step_fn on_step)
{
    struct object *converted = exchange_converted(exchange, object);

    if (converted == NULL) {
        (void)exchange_conversion_add(exchange, object);
        exchange_conversion_send(exchange, on_step, exchange_fail);
    } else if (object_custom_needs_webhook(converted, exchange->route.kind)) {
        exchange_conversion_warn(exchange);
    }
    return converted;
}

struct object *exchange_convert_old(struct exchange *exchange, struct object *object)
{
    struct object *converted = exchange_converted(exchange, object);

    if (converted == NULL) {
        (void)exchange_conversion_add(exchange, object);
        exchange_conversion_send(exchange, exchange_resume_attempt, exchange_fail);
    } else if (object_custom_needs_webhook(converted, exchange->route.kind)) {
        exchange_fail(
            exchange, failure_make(&exchange->arena, HTTP_UNAVAILABLE, "ServiceUnavailable",
                          "a fork calls no conversion webhooks: write this object in version %.*s, "
                          "in which it "
                          "is stored",
                          TEXT_OF(object_custom_version(object))));
        return NULL;
    }
    return converted;
}
