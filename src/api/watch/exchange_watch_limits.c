/* SPDX-License-Identifier: Apache-2.0 */
#include "api/watch/exchange_watch_limits.h"

#include "api/exchange_impl.h"
#include "api/front.h"
#include "api/history/timeline.h"
#include "base/text.h"

enum {
    LOW_MEMORY_STALL_MS = 2000,
    BOOKMARK_MS = 60000,
    LAST_BOOKMARK_MS = 2000, /* So long before the end. */
    TIMEOUT_S = 1800,        /* Where the client gives none: this, */
    TIMEOUT_SPREAD_S = 1800  /* and up to so much more by chance. */
};

/* 0: the client gives none. */
static uint32_t requested_seconds(const struct exchange *exchange)
{
    uint64_t seconds = 0;

    if (!text_read_uint(url_parameter(&exchange->url, "timeoutSeconds"), &seconds)) {
        return 0;
    }
    return seconds < 86400 ? (uint32_t)seconds : 86400;
}

uint32_t exchange_watch_seconds_max(const struct exchange *exchange)
{
    const uint32_t seconds = requested_seconds(exchange);

    return seconds > 0 ? seconds : TIMEOUT_S + TIMEOUT_SPREAD_S;
}

void exchange_watch_set_deadline(struct exchange *exchange, uint64_t now_ms)
{
    uint64_t seconds = requested_seconds(exchange);
    uint32_t chance;

    if (seconds == 0) {
        env_random(exchange->shared->env, &chance, sizeof chance);
        seconds = TIMEOUT_S + chance % TIMEOUT_SPREAD_S;
    }
    exchange->watch.deadline_ms = now_ms + 1000 * seconds;
}

uint64_t exchange_watch_next_bookmark(const struct exchange_watch *watch, uint64_t now_ms)
{
    uint64_t last_ms =
        watch->deadline_ms > LAST_BOOKMARK_MS ? watch->deadline_ms - LAST_BOOKMARK_MS : 0;

    if (last_ms <= now_ms) {
        return 0;
    }
    return last_ms < now_ms + BOOKMARK_MS ? last_ms : now_ms + BOOKMARK_MS;
}

bool exchange_watch_is_cut_off(const struct exchange *exchange)
{
    const struct core *core = exchange->shared->core;

    return !exchange->past.is_asked && (core_is_isolated(core) || core_is_unhealthy(core));
}

bool exchange_watch_precedes_restore(const struct exchange *exchange, uint64_t revision)
{
    const struct view *view = exchange->shared->window.view;
    const struct object_key keys[] = {timeline_key(), incarnation_key()};
    const struct object *timeline = view_get(view, &keys[0]), *recovery = view_get(view, &keys[1]);

    return (timeline != NULL && revision < object_revision(timeline)) ||
           (recovery != NULL && revision < object_revision(recovery));
}

bool exchange_watch_may_be_discarded(const struct exchange *exchange)
{
    const struct view *view = exchange->shared->window.view;
    const struct object_key key = incarnation_key();

    return !exchange->past.is_asked && exchange->list.revision > view_stat(view)->revision &&
           view_get(view, &key) != NULL;
}

bool exchange_watch_check_reached(struct exchange *exchange)
{
    if (exchange->list.revision <= view_stat(exchange->view)->revision) {
        return true;
    }
    exchange_fail(exchange, failure_make(&exchange->arena, 410, "Expired",
                                "resource version %llu is not in the restored cluster's history",
                                (unsigned long long)exchange->list.revision));
    return false;
}

void exchange_watch_count_memory(struct exchange *exchange)
{
    struct exchange_watch *watch = &exchange->watch;
    /* A buffer takes up to twice the size of its content. */
    size_t size = 2 * exchange->sink->queued(exchange->sink_data) + watch->catchup.size;

    memory_user_hold(exchange->memory.user, MEMORY_EVENTS, &watch->held, size);
}

/* A watch that holds changes from the log frees them by sending them. */
bool exchange_watch_must_wait(const struct exchange *exchange, const struct object *object)
{
    return object != NULL && object_body(object).size > EXCHANGE_QUEUE_SCARCE &&
           exchange->watch.catchup.phase != CATCHUP_TOLD &&
           memory_user_event_pressure(exchange->memory.user) == MEMORY_SPENT;
}

uint64_t exchange_watch_stall_ms(const struct exchange *exchange)
{
    return exchange != NULL && exchange->is_watching &&
                   memory_user_event_pressure(exchange->memory.user) != MEMORY_AMPLE
               ? LOW_MEMORY_STALL_MS
               : FRONT_STALL_MS;
}
