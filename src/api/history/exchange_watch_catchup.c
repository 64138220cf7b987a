/* SPDX-License-Identifier: Apache-2.0 */
#include "api/history/exchange_watch_catchup.h"

#include "api/exchange_impl.h"
#include "api/history/past_access.h"

bool exchange_watch_catchup_begin(struct exchange *exchange, uint64_t revision)
{
    if (revision == 0 || !past_access_allows(exchange, revision, NULL)) {
        return false;
    }
    exchange->watch.catchup.phase = CATCHUP_WANTED;
    return true;
}

void exchange_watch_catchup_deinit(struct exchange *exchange)
{
    if (exchange->watch.catchup.phase == CATCHUP_TOLD) {
        change_list_deinit(&exchange->watch.catchup.read->request.changes);
    }
    exchange->watch.catchup.size = 0;
    exchange->watch.catchup.phase = CATCHUP_OVER;
}

static void on_caught_up(struct core_catchup *request)
{
    struct exchange *exchange =
        LIST_ITEM(request, struct exchange_watch_catchup_read, request)->exchange;
    struct exchange_watch_catchup *catchup = &exchange->watch.catchup;
    bool is_active = !exchange->is_abandoned && exchange->is_watching;

    if (request->result == ERR_OK && !is_active) {
        change_list_deinit(&request->changes);
    }
    if (!exchange_stop_waiting(exchange) || !is_active) {
        return;
    }
    catchup->next = 0;
    if (request->result == ERR_OK) {
        catchup->phase = CATCHUP_TOLD;
        catchup->size = 2 * request->size; /* Each object keeps its encoded form. */
    } else if (request->result == ERR_TOO_MANY || request->result == ERR_NO_MEMORY) {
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
    struct core_catchup *request;

    if (watch->catchup.read == NULL) {
        watch->catchup.read = arena_alloc(&exchange->arena, sizeof *watch->catchup.read);
    }
    if (watch->catchup.read == NULL ||
        memory_user_event_pressure(exchange->memory.user) == MEMORY_SPENT) {
        watch->catchup.phase = CATCHUP_PUT_OFF;
        return;
    }
    watch->catchup.read->exchange = exchange;
    request = &watch->catchup.read->request;
    *request = (struct core_catchup){.after = watch->revision,
        .is_for_watch = true,
        .requester = exchange_requester(exchange),
        .on_done = on_caught_up};
    /* The namespace may have been recreated since the last batch. */
    if (!past_access_allows(exchange, watch->revision, NULL) ||
        object_key_range_of(bytes_of_string(kind->stored_group), bytes_of_string(kind->plural),
            exchange->route.namespace, &request->range) != ERR_OK) {
        watch->catchup.phase = CATCHUP_FAILED;
        exchange_pause(exchange, exchange_watch_advance);
        return;
    }
    watch->catchup.phase = CATCHUP_REQUESTED;
    exchange->is_waiting = true;
    exchange->shared->waiting++;
    core_catchup(exchange->shared->core, exchange->shared->env, request);
}

const struct change *exchange_watch_catchup_next(struct exchange *exchange)
{
    struct exchange_watch *watch = &exchange->watch;
    struct exchange_watch_catchup *catchup = &watch->catchup;

    if (catchup->next < catchup->read->request.changes.count) {
        return &catchup->read->request.changes.items[catchup->next++];
    }
    /* The batch has been sent. The watch cache may cover the rest by now. A server that is behind
     * the client ends the batch before the client's revision, and must not repeat what follows. */
    if (catchup->read->request.revision > watch->revision) {
        watch->revision = catchup->read->request.revision;
    }
    exchange_watch_catchup_deinit(exchange);
    if (watch->revision < exchange->shared->window.floor) {
        catchup->phase = CATCHUP_WANTED;
    } else {
        watch->start_revision = watch->revision;
        feed_window_seek(&exchange->shared->window, watch->revision, &watch->cursor);
    }
    return NULL;
}
