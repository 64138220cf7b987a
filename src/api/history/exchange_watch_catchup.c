/* SPDX-License-Identifier: Apache-2.0 */
#include "api/history/exchange_watch_catchup.h"

#include "api/exchange_impl.h"
#include "api/history/past_access.h"

bool exchange_watch_catchup_begin(struct exchange *exchange, uint64_t revision)
{
    if (revision == 0 || !past_access_allows(exchange, revision, NULL)) {
        return false;
    }
    exchange->watch.catchup = (struct exchange_watch_catchup){.phase = CATCHUP_WANTED};
    return true;
}

void exchange_watch_catchup_deinit(struct exchange *exchange)
{
    if (exchange->watch.catchup.phase == CATCHUP_TOLD) {
        change_list_deinit(&exchange->watch.catchup.asked.changes);
    }
    exchange->watch.catchup.phase = CATCHUP_OVER;
}

static void on_caught_up(struct core_catchup *asked)
{
    struct exchange_watch_catchup *catchup = LIST_ITEM(asked, struct exchange_watch_catchup, asked);
    struct exchange_watch *watch = LIST_ITEM(catchup, struct exchange_watch, catchup);
    struct exchange *exchange = LIST_ITEM(watch, struct exchange, watch);
    bool is_wanted = !exchange->is_abandoned && exchange->is_watching;

    if (asked->result == ERR_OK && !is_wanted) {
        change_list_deinit(&asked->changes);
    }
    if (!exchange_stop_waiting(exchange) || !is_wanted) {
        return;
    }
    catchup->next = 0;
    if (asked->result == ERR_OK) {
        catchup->phase = CATCHUP_TOLD;
    } else if (asked->result == ERR_TOO_MANY || asked->result == ERR_NO_MEMORY) {
        catchup->phase = CATCHUP_PUT_OFF;
    } else {
        catchup->phase = CATCHUP_FAILED;
    }
    exchange_watch_advance(exchange);
}

void exchange_watch_catchup_ask(struct exchange *exchange)
{
    struct exchange_watch *watch = &exchange->watch;
    const struct schema_kind *kind = exchange->route.kind;
    struct core_catchup *asked = &watch->catchup.asked;

    *asked = (struct core_catchup){
        .after = watch->revision, .queue = past_access_queue(exchange), .on_done = on_caught_up};
    /* The namespace may have been recreated since the last batch. */
    if (!past_access_allows(exchange, watch->revision, NULL) ||
        object_key_range_of(bytes_of_string(kind->stored_group), bytes_of_string(kind->plural),
            exchange->route.namespace, &asked->range) != ERR_OK) {
        watch->catchup.phase = CATCHUP_FAILED;
        exchange_pause(exchange, exchange_watch_advance);
        return;
    }
    watch->catchup.phase = CATCHUP_ASKED;
    exchange->is_waiting = true;
    exchange->shared->waiting++;
    core_catchup(exchange->shared->core, exchange->shared->env, asked);
}

const struct change *exchange_watch_catchup_next(struct exchange *exchange)
{
    struct exchange_watch *watch = &exchange->watch;
    struct exchange_watch_catchup *catchup = &watch->catchup;

    if (catchup->next < catchup->asked.changes.count) {
        return &catchup->asked.changes.items[catchup->next++];
    }
    /* All up to here was told; the window may have the rest by now. */
    watch->revision = catchup->asked.revision;
    exchange_watch_catchup_deinit(exchange);
    if (watch->revision < exchange->shared->window.floor) {
        catchup->phase = CATCHUP_WANTED;
    } else {
        watch->start_revision = watch->revision;
        feed_window_seek(&exchange->shared->window, watch->revision, &watch->cursor);
    }
    return NULL;
}
