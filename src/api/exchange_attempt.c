/* SPDX-License-Identifier: Apache-2.0 */
#include "api/exchange_impl.h"

#include "api/health/exchange_activity.h"

/* After repeated conflicts, a request pauses for a random time. Otherwise N writers of one object
 * would all retry after each success, and write N * N / 2 entries. All pauses together take about
 * 30 s. */
enum {
    CONFLICTS_FREE = 1,
    PAUSES_MAX = 64,
    PAUSE_FIRST_MS = 16,
    PAUSE_FACTOR = 4,
    PAUSE_MAX_MS = 1024
};

void exchange_note_attempt(struct exchange *exchange, exchange_step_fn on_step)
{
    exchange->attempt = (struct exchange_attempt){.on_step = on_step,
        .mark = arena_mark(&exchange->arena),
        .headers_size = exchange->reply.headers.size,
        .doc = exchange->doc,
        .asked = exchange->asked,
        .duplicates = exchange->duplicates,
        .managers = exchange->managers,
        .applied_namespace = exchange->applied_namespace,
        .patch = exchange->patch};
}

void exchange_try(struct exchange *exchange, exchange_step_fn on_step)
{
    exchange_note_attempt(exchange, on_step);
    exchange_read(exchange, false, on_step);
}

static void read_again(struct exchange *exchange)
{
    exchange_read(exchange, false, exchange->attempt.on_step);
}

void exchange_attempt_deinit(struct exchange *exchange)
{
    if (exchange->attempt.pause != NULL) {
        env_timer_destroy(&exchange->attempt.pause);
        (void)exchange_stop_waiting(exchange);
    }
}

static void on_pause_ended(void *data)
{
    exchange_attempt_deinit(data);
    exchange_activity_run(data, read_again);
}

static void pause_attempt(struct exchange *exchange)
{
    struct exchange_attempt *attempt = &exchange->attempt;
    uint32_t max_ms = PAUSE_FIRST_MS, chance;

    if (env_timer_create(exchange->shared->env, on_pause_ended, exchange, &attempt->pause) !=
        ERR_OK) {
        (void)exchange_stop_waiting(exchange);
        read_again(exchange);
        return;
    }
    for (unsigned i = CONFLICTS_FREE + 1; i < attempt->conflicts && max_ms < PAUSE_MAX_MS; i++) {
        max_ms *= PAUSE_FACTOR;
    }
    env_random(exchange->shared->env, &chance, sizeof chance);
    env_timer_start(attempt->pause, chance % max_ms, 0);
}

/* Count a conflict, if that is why the request is repeated. Returns whether to pause. */
static bool count_conflict(struct exchange *exchange)
{
    if (!exchange->write.is_committed || exchange->write.result == ERR_OK) {
        return false;
    }
    exchange->write.is_committed = false;
    exchange->attempt.conflicts++;
    return exchange->attempt.conflicts > CONFLICTS_FREE &&
           exchange->attempt.conflicts <= CONFLICTS_FREE + PAUSES_MAX;
}

bool exchange_try_again(struct exchange *exchange)
{
    struct exchange_attempt *attempt = &exchange->attempt;

    if (++attempt->count >= EXCHANGE_ATTEMPTS_MAX) {
        return false;
    }
    exchange->reply.headers.size = attempt->headers_size;
    exchange->doc = attempt->doc;
    exchange->asked = attempt->asked;
    exchange->duplicates = attempt->duplicates;
    exchange->managers = attempt->managers;
    exchange->applied_namespace = attempt->applied_namespace;
    exchange->patch = attempt->patch;
    exchange->admission = (struct admission_report){0};
    exchange->is_admitted = false;
    exchange->webhooks.blocks = 0;
    if (exchange->webhooks.cache.calls.count == 0) {
        /* The retry may use a new time and new random bytes, since no webhook has seen the old
         * ones. */
        exchange->webhooks.now_ms = 0;
    }
    arena_release(&exchange->arena, attempt->mark);
    if (count_conflict(exchange)) {
        exchange_wait(exchange, pause_attempt);
    } else {
        read_again(exchange);
    }
    return true;
}
