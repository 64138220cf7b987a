/* SPDX-License-Identifier: Apache-2.0 */
#include "api/watch/exchange_renewals.h"

#include "api/answer.h"
#include "api/exchange_impl.h"
#include "api/list/exchange_candidates.h"
#include "base/auto.h"
#include "base/try.h"
#include "schema/builtin.h"
#include "state/object_doc.h"
#include "state/object_heartbeat.h"

static bool has_renewals(const struct exchange *exchange)
{
    return exchange->route.kind->builtin == KIND_LEASE &&
           object_heartbeat_has(exchange->route.kind, exchange->route.namespace);
}

/* A parked watch has sent every change that the window has. */
static bool is_up_to_date(const struct exchange *exchange)
{
    return exchange->watch.subscription.is_parked &&
           exchange->watch.revision <= exchange->shared->window.revision;
}

/* Whether `lease` is a new heartbeat of the version that the client has. */
static bool is_due(const struct exchange *exchange, const struct object *lease)
{
    struct bytes key = object_key_encoded(lease);
    const struct object *logged;

    if (object_map_get(&exchange->watch.renewed, key) == lease) {
        return false;
    }
    logged = object_map_get(view_map(exchange->shared->window.view), key);
    return logged != NULL && logged != lease && object_revision(logged) == object_revision(lease);
}

/* Clients resume from the resourceVersion of the last event, so it must not be the Lease's own. */
static enum err add_renewal(struct exchange *exchange, struct object *lease, struct buffer *out)
{
    struct exchange_watch *watch = &exchange->watch;
    struct tree tree = {.arena = &watch->arena};
    struct doc doc;

    arena_reset(tree.arena);
    TRY(object_doc_of(lease, exchange->route.kind, OBJECT_DOC_TYPED, tree.arena, &doc));
    if (!exchange_selects(&watch->selector, &doc)) {
        return ERR_OK;
    }
    answer_set_deep(&tree, &doc, "metadata", "resourceVersion",
        tree_format(&tree, "%llu", (unsigned long long)exchange->shared->window.revision));
    TRY(tree.err);
    return exchange_watch_add_event(exchange, "MODIFIED", &doc, out);
}

/* A Lease that cannot be encoded is left out. Its logged changes would end the watch. */
static void add_renewals(struct exchange *exchange, struct buffer *out)
{
    size_t queued = exchange->sink->queued(exchange->sink_data), room = exchange_room(exchange);
    struct view_list list;
    struct object *lease;

    if (exchange_candidates_list(exchange, bytes_of(NULL, 0), &list) != ERR_OK) {
        return;
    }
    while (queued + out->size < room && (lease = view_list_next(&list)) != NULL) {
        size_t size = out->size;

        if (!is_due(exchange, lease)) {
            continue;
        }
        if (add_renewal(exchange, lease, out) == ERR_OK) {
            object_unref(object_map_put(&exchange->watch.renewed, object_ref(lease)));
        } else {
            out->size = size;
        }
    }
}

static void on_read(struct core_read *read)
{
    AUTO(buffer_deinit) struct buffer events = {.size_max = EXCHANGE_REPLY_MAX};
    struct exchange *exchange = LIST_ITEM(read, struct exchange, read);

    exchange->view = read->view;
    if (!exchange_stop_waiting(exchange) || !exchange->is_watching) {
        return;
    }
    if (read->result == ERR_OK && is_up_to_date(exchange)) {
        add_renewals(exchange, &events);
    }
    view_release(&exchange->view);
    view_release(&exchange->list.candidates);
    if (events.size > 0) {
        exchange_watch_send(exchange, &events);
    }
    exchange_watch_advance(exchange); /* Changes may have come during the read. */
}

void exchange_renewals_tick(struct exchange *exchange)
{
    if (has_renewals(exchange) && is_up_to_date(exchange) && !exchange->is_waiting) {
        exchange->is_waiting = true;
        exchange->shared->waiting++;
        exchange->read = (struct core_read){.is_local = true, .on_done = on_read};
        core_read(exchange->shared->core, exchange->shared->env, &exchange->read);
    }
}

bool exchange_renewals_is_current(
    const struct exchange *exchange, const struct object *object, uint64_t revision)
{
    return revision == object_revision(object) ||
           (has_renewals(exchange) && revision > object_revision(object) &&
               revision <= view_stat(exchange->view)->revision);
}
