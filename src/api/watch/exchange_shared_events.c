/* SPDX-License-Identifier: Apache-2.0 */
#include "api/watch/exchange_shared_events.h"

#include "api/exchange_impl.h"

bool exchange_shared_events_apply(const struct exchange *exchange)
{
    const struct exchange_watch *watch = &exchange->watch;
    struct feed_cursor cursor = watch->cursor;
    const struct change *next;

    /* A watch cannot share events until this server reaches its start revision, because it must
     * skip the earlier changes. */
    return exchange->shared->dispatch.is_serving && exchange->media.form == MEDIA_PLAIN &&
           exchange_selects_all(&watch->selector) && watch->selector.name.size == 0 &&
           exchange->route.kind->custom == NULL && !exchange->past.is_asked && !watch->is_telling &&
           watch->catchup.phase == CATCHUP_OVER &&
           exchange->route.namespace.size <= OBJECT_KEY_NAMESPACE_MAX &&
           feed_window_next(&exchange->shared->window, &cursor, &next) == ERR_OK && next != NULL &&
           next->revision > watch->start_revision;
}

static bool is_equal(const struct exchange *exchange, const struct watch_events *events)
{
    const struct exchange_watch *watch = &exchange->watch;

    return events->kind == exchange->route.kind && events->from.batch == watch->cursor.batch &&
           events->from.change == watch->cursor.change &&
           events->is_protobuf == exchange->media.is_protobuf &&
           events->ends_with_namespace == watch->ends_with_namespace &&
           bytes_are_equal(
               bytes_of(events->namespace, events->namespace_size), exchange->route.namespace);
}

void exchange_shared_events_send(struct exchange *exchange)
{
    struct exchange_shared *shared = exchange->shared;
    struct watch_events events = shared->dispatch.last;

    if (!is_equal(exchange, &events) ||
        events.text.size + exchange->sink->queued(exchange->sink_data) > exchange_room(exchange)) {
        return;
    }
    exchange->watch.cursor = (struct feed_cursor){.batch = shared->window.next};
    exchange->watch.revision = shared->window.revision;
    shared->watch_events += events.count;
    /* Detach the cached events while sending. The sink may resume other watches of its connection,
     * which could otherwise free the text. */
    shared->dispatch.last = (struct watch_events){0};
    exchange->sink->on_streamed(exchange->sink_data, buffer_bytes(&events.text));
    buffer_deinit(&shared->dispatch.last.text);
    shared->dispatch.last = events;
}

void exchange_shared_events_keep(
    struct exchange *exchange, struct feed_cursor from, uint32_t count, struct buffer *events)
{
    struct watch_events *last = &exchange->shared->dispatch.last;
    struct bytes namespace = exchange->route.namespace;

    buffer_deinit(&last->text);
    *last = (struct watch_events){.kind = exchange->route.kind,
        .namespace_size = namespace.size,
        .is_protobuf = exchange->media.is_protobuf,
        .ends_with_namespace = exchange->watch.ends_with_namespace,
        .from = from,
        .count = count,
        .text = *events};
    if (namespace.size > 0) {
        memcpy(last->namespace, namespace.base, namespace.size);
    }
    buffer_init(events, events->size_max);
}
