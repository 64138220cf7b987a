/* SPDX-License-Identifier: Apache-2.0 */
#include "api/exchange_impl.h"

#include "api/answer.h"
#include "api/audit/exchange_audit.h"
#include "api/history/past_access.h"
#include "api/kube_proto.h"
#include "api/list/exchange_candidates.h"
#include "api/list/exchange_choice.h"
#include "api/list/exchange_neighbour.h"
#include "api/watch/exchange_shared_events.h"
#include "api/watch/exchange_watch_limits.h"
#include "api/webhook/exchange_webhook_conversion.h"
#include "base/auto.h"
#include "base/doc_json.h"
#include "base/text.h"
#include "state/object_doc.h"

enum {
    SCRATCH_MAX = 128 << 20,
    EVENT_MAX = 32 << 20,
    TICK_MS = 1000, /* How often it is looked at the time. */
};

/* -- Events ------------------------------------------------------------------------------------ */

static void end_stream(struct exchange *exchange)
{
    exchange_watch_deinit(exchange);
    exchange->sink->on_ended(exchange->sink_data);
}

static enum err write_frame(const char *type, const struct doc *object, struct buffer *out)
{
    AUTO(protobuf_writer_deinit) struct protobuf_writer writer = {0};
    enum err err;

    protobuf_writer_init(&writer, EVENT_MAX);
    err = kube_proto_encode(object, &writer);
    if (err != ERR_OK) {
        return err;
    }
    kube_proto_put_event(&writer, type, 0);
    return writer.err != ERR_OK
               ? writer.err
               : buffer_append(out, protobuf_writer_bytes(&writer).base, writer.size);
}

static enum err write_event(
    struct exchange *exchange, const char *type, const struct doc *object, struct buffer *out)
{
    struct bytes head;
    enum err err;

    if (exchange->media.is_protobuf) {
        return write_frame(type, object, out);
    }
    head = text_format(&exchange->watch.arena, "{\"type\":\"%s\",\"object\":", type);
    err = buffer_append(out, head.base, head.size);
    if (err == ERR_OK) {
        err = doc_json_encode(object, DOC_JSON_COMPACT, out);
    }
    return err == ERR_OK ? buffer_append(out, "}\n", 2) : err;
}

/* The sink may ask for more before it returns, which could end and free the watch. */
static void send_event(struct exchange *exchange, const struct buffer *event)
{
    exchange->watch.is_busy = true;
    exchange->sink->on_streamed(exchange->sink_data, buffer_bytes(event));
    exchange->watch.is_busy = false;
}

/* Tell why the watch cannot go on, in the stream itself, and end. */
static void end_with(struct exchange *exchange, struct failure failure)
{
    AUTO(buffer_deinit) struct buffer event = {0};
    struct doc doc;

    buffer_init(&event, EVENT_MAX);
    if (failure_doc(&failure, &exchange->watch.arena, &doc) == ERR_OK &&
        write_event(exchange, "ERROR", &doc, &event) == ERR_OK) {
        send_event(exchange, &event);
    }
    end_stream(exchange);
}

static void end_as_too_old(struct exchange *exchange, uint64_t revision)
{
    end_with(exchange, failure_make(&exchange->watch.arena, 410, "Expired",
                           "too old resource version: %llu (%llu)", (unsigned long long)revision,
                           (unsigned long long)exchange->shared->window.floor));
}

/* The object of an event in the form that the client accepts. */
static enum err form_object(
    struct exchange *exchange, const struct doc *doc, struct doc *out_object)
{
    enum err err = ERR_OK;

    *out_object = *doc;
    if (exchange->media.form == MEDIA_TABLE) {
        err = exchange_table(
            exchange, &exchange->watch.arena, doc, !exchange->watch.has_columns, out_object);
        exchange->watch.has_columns = true;
    } else if (exchange->media.form == MEDIA_METADATA) {
        err = object_doc_metadata(doc, &exchange->watch.arena, out_object);
    }
    return err;
}

/* Whether events about the object need not look into it. */
static bool is_plain(const struct exchange *exchange)
{
    return exchange->media.form == MEDIA_PLAIN && exchange_selects_all(&exchange->watch.selector) &&
           exchange->watch.selector.name.size == 0;
}

static enum err add_event(
    struct exchange *exchange, const char *type, const struct doc *doc, struct buffer *out)
{
    struct doc object;
    enum err err = form_object(exchange, doc, &object);

    return err == ERR_OK ? write_event(exchange, type, &object, out) : err;
}

/* `doc` is the document of `object` as it stands in the state. */
static enum err add_told(struct exchange *exchange, const char *type, const struct object *object,
    struct doc *doc, struct buffer *out)
{
    enum err err = exchange_unseal(exchange, object, &exchange->watch.arena, doc);

    return err == ERR_OK ? add_event(exchange, type, doc, out) : err;
}

static enum err add_bookmark(
    struct exchange *exchange, uint64_t revision, bool is_initial_end, struct buffer *out)
{
    const struct schema_kind *kind = exchange->route.kind;
    struct tree tree;
    struct doc doc = doc_object();
    struct doc metadata = doc_object();
    struct doc annotations = doc_object();

    arena_reset(&exchange->watch.arena);
    tree_init(&tree, &exchange->watch.arena);
    tree_set(&tree, &metadata, "resourceVersion",
        tree_format(&tree, "%llu", (unsigned long long)revision));
    if (is_initial_end) {
        tree_set(&tree, &annotations, "k8s.io/initial-events-end", doc_text("true"));
        tree_set(&tree, &metadata, "annotations", annotations);
    }
    tree_set(&tree, &doc, "kind", doc_text(kind->kind));
    tree_set(
        &tree, &doc, "apiVersion", doc_string(object_doc_version(kind, &exchange->watch.arena)));
    tree_set(&tree, &doc, "metadata", metadata);
    return tree.err == ERR_OK ? add_event(exchange, "BOOKMARK", &doc, out) : tree.err;
}

/* -- The state as events ----------------------------------------------------------------------- */

static enum err begin_state(struct exchange *exchange)
{
    struct exchange_watch *watch = &exchange->watch;
    enum err err = exchange_candidates_list(exchange, bytes_of(NULL, 0), &watch->state);

    watch->is_telling = err == ERR_OK;
    return err;
}

/* What can be said without decoding the object, which may be NULL. */
static enum exchange_choice choose(struct exchange *exchange, const struct object *object)
{
    struct exchange_watch *watch = &exchange->watch;

    if (object == NULL || is_plain(exchange)) {
        return object == NULL ? EXCHANGE_UNWANTED : EXCHANGE_WANTED;
    }
    watch->work += object_body(object).size;
    return exchange_choose_stored(exchange, &watch->selector, object, &watch->arena);
}

/* Whether the event is the text that is cached with the object. */
static bool is_copied(const struct exchange *exchange, enum exchange_choice choice)
{
    return choice == EXCHANGE_WANTED && exchange->media.form == MEDIA_PLAIN;
}

static enum err add_object(struct exchange *exchange, struct object *object, struct buffer *out)
{
    struct exchange_watch *watch = &exchange->watch;
    enum exchange_choice choice;
    struct doc doc;
    enum err err;

    arena_reset(&watch->arena);
    choice = choose(exchange, object);
    watch->work += EXCHANGE_OBJECT;
    if (choice == EXCHANGE_UNWANTED) {
        return ERR_OK;
    }
    watch->work += object_body(object).size * (size_t)(is_plain(exchange) ? 1 : EXCHANGE_READING);
    if (is_copied(exchange, choice)) {
        return exchange_append_kept(exchange, "ADDED", object, out);
    }
    err = exchange_neighbour_doc(exchange, object, OBJECT_DOC_TYPED, &watch->arena, &doc);
    return err == ERR_OK && exchange_selects(&watch->selector, &doc)
               ? add_told(exchange, "ADDED", object, &doc, out)
               : err;
}

/* Whether the conversion webhook has yet to convert an object that the watch may want. */
static bool lacks_conversion(struct exchange *exchange, struct object *object)
{
    if (object == NULL || exchange_converted(exchange, object) != NULL) {
        return false;
    }
    arena_reset(&exchange->watch.arena);
    return choose(exchange, object) != EXCHANGE_UNWANTED;
}

/* What to read in place of an object, which may be NULL. One that is not wanted stays as it is. */
static struct object *shown(const struct exchange *exchange, struct object *object)
{
    struct object *converted = object == NULL ? NULL : exchange_converted(exchange, object);

    return converted != NULL ? converted : object;
}

/* If the next object of the state lacks its conversion, collect a call: ERR_PENDING. */
static enum err convert_state(struct exchange *exchange)
{
    struct view_list ahead = exchange->watch.state;

    if (!lacks_conversion(exchange, view_list_next(&ahead))) {
        return ERR_OK;
    }
    exchange_conversion_add_ahead(exchange, exchange->watch.state, &exchange->watch.selector, 0);
    return ERR_PENDING;
}

/* Whether the client takes more beside `events`, and others need not have their turn. */
static bool has_room(const struct exchange *exchange, const struct buffer *events)
{
    const size_t size = events->size + exchange->sink->queued(exchange->sink_data);

    return exchange->watch.work < EXCHANGE_TURN &&
           (size < EXCHANGE_QUEUE_SCARCE || size < exchange_room(exchange));
}

/* Go on with the state, and say where it ends. */
static enum err add_state(struct exchange *exchange, struct buffer *out)
{
    struct exchange_watch *watch = &exchange->watch;
    const struct exchange_list *list = &exchange->list;
    enum err err = ERR_OK;

    while (err == ERR_OK && watch->is_telling && has_room(exchange, out)) {
        struct object *object;

        if (exchange_converts(exchange) && convert_state(exchange) == ERR_PENDING) {
            return ERR_PENDING;
        }
        if (memory_user_event_pressure(exchange->memory.user) == MEMORY_SPENT) {
            struct view_list ahead = watch->state;

            if (exchange_watch_must_wait(exchange, view_list_next(&ahead))) {
                return ERR_BUSY;
            }
        }
        object = view_list_next(&watch->state);
        if (object != NULL) {
            err = add_object(exchange, shown(exchange, object), out);
            continue;
        }
        watch->is_telling = false;
        view_release(&exchange->view);
        view_release(&exchange->list.candidates);
        if (list->sends_initial && list->allows_bookmarks) {
            err = add_bookmark(exchange, watch->start_revision, true, out);
        }
    }
    return err;
}

/* -- Changes as events ------------------------------------------------------------------------- */

static bool is_about(const struct exchange *exchange, const struct change *change)
{
    const struct route *route = &exchange->route;
    struct object_key key;

    return object_key_decode(change_key(change), &key) == ERR_OK &&
           text_is(key.resource, route->kind->plural) &&
           text_is(key.group, route->kind->stored_group) &&
           (route->namespace.size == 0 || bytes_are_equal(key.namespace, route->namespace)) &&
           (exchange->watch.selector.name.size == 0 ||
               bytes_are_equal(key.name, exchange->watch.selector.name));
}

/* The object's document where it is there and matches. */
static enum err match(struct exchange *exchange, const struct object *object,
    enum exchange_choice choice, struct doc *out_doc, bool *out_matches)
{
    enum err err;

    *out_matches = false;
    if (choice == EXCHANGE_UNWANTED) {
        return ERR_OK;
    }
    exchange->watch.work += EXCHANGE_READING * object_body(object).size;
    err =
        exchange_neighbour_doc(exchange, object, OBJECT_DOC_TYPED, &exchange->watch.arena, out_doc);
    if (err == ERR_OK) {
        *out_matches = exchange_selects(&exchange->watch.selector, out_doc);
    }
    return err;
}

/* Only one node watches a pod by its node. A text that was cached for that event would stay in
 * memory until the change leaves the window. */
static bool is_worth_caching(const struct exchange *exchange, const struct object *object)
{
    const struct bytes *node = exchange_candidates_node(exchange);

    return node == NULL || node->size == 0 ||
           object_text(object, exchange->media.is_protobuf ? OBJECT_PROTOBUF : OBJECT_JSON).size >
               0;
}

static enum err add_converted_change(
    struct exchange *exchange, const struct change *change, struct buffer *out)
{
    struct tree tree;
    struct doc before, after;
    enum exchange_choice old, new;
    bool was;
    bool is;
    enum err err;

    if (exchange_neighbour_hides(exchange, change)) {
        return ERR_OK;
    }
    arena_reset(&exchange->watch.arena);
    old = choose(exchange, change->before);
    new = choose(exchange, change->after);
    if (is_copied(exchange, new) && old != EXCHANGE_UNDECIDED) {
        const char *type = old == EXCHANGE_WANTED ? "MODIFIED" : "ADDED";

        if (is_worth_caching(exchange, change->after)) {
            return exchange_append_kept(exchange, type, change->after, out);
        }
        err = match(exchange, change->after, new, &after, &is);
        return err == ERR_OK ? add_told(exchange, type, change->after, &after, out) : err;
    }
    err = match(exchange, change->before, old, &before, &was);
    if (err == ERR_OK) {
        err = match(exchange, change->after, new, &after, &is);
    }
    if (err != ERR_OK || (!was && !is)) {
        return err;
    }
    if (is) {
        return add_told(exchange, was ? "MODIFIED" : "ADDED", change->after, &after, out);
    }
    /* The last state that matched, under the revision of the change that ended it. */
    tree_init(&tree, &exchange->watch.arena);
    if (change->after == NULL && exchange->route.kind->is_graceful && change->time_ms != 0) {
        /* Kubernetes marks every pod before it removes it. */
        const struct removal_options at_once = {.now = (int64_t)(change->time_ms / 1000)};

        (void)removal_begin(&tree, exchange->route.kind, &at_once, &before);
    }
    answer_set_deep(&tree, &before, "metadata", "resourceVersion",
        tree_format(&tree, "%llu", (unsigned long long)change->revision));
    return tree.err == ERR_OK ? add_told(exchange, "DELETED", change->before, &before, out)
                              : tree.err;
}

/* Add to the next call of the conversion webhook what `change` lacks; returns whether it lacks
 * anything. */
static bool collect_change(struct exchange *exchange, const struct change *change)
{
    bool needs_before = change->after == NULL || !is_plain(exchange);
    struct object *const objects[] = {needs_before ? change->before : NULL, change->after};
    bool lacks = false;

    for (size_t i = 0; i < sizeof objects / sizeof objects[0]; i++) {
        if (lacks_conversion(exchange, objects[i])) {
            (void)exchange_conversion_add(exchange, objects[i]);
            lacks = true;
        }
    }
    return lacks;
}

/* ERR_PENDING: it has to be converted first. ERR_BUSY: it has to wait for memory. */
static enum err add_change(
    struct exchange *exchange, const struct change *change, struct buffer *out)
{
    struct change converted = *change;

    if (exchange_watch_must_wait(
            exchange, change->after != NULL ? change->after : change->before)) {
        return ERR_BUSY;
    }
    if (exchange_converts(exchange)) {
        if (collect_change(exchange, change)) {
            return ERR_PENDING;
        }
        converted.before = shown(exchange, change->before);
        converted.after = shown(exchange, change->after);
    }
    return add_converted_change(exchange, &converted, out);
}

/* The same call converts the changes that wait behind the one at which the watch stopped. */
static void collect_following(struct exchange *exchange, struct feed_cursor cursor)
{
    const struct change *change;

    for (unsigned i = 0; i < EXCHANGE_CONVERSION_OBJECTS_MAX; i++) {
        if (feed_window_next(&exchange->shared->window, &cursor, &change) != ERR_OK ||
            change == NULL || exchange_custom_ends_watch(exchange, change)) {
            return;
        }
        if (is_about(exchange, change)) {
            (void)collect_change(exchange, change);
        }
    }
}

/* Go on with changes that only the log has. */
static enum err add_caught_up(struct exchange *exchange, struct buffer *out)
{
    struct exchange_watch *watch = &exchange->watch;
    const struct change *change;
    enum err err = ERR_OK;

    while (err == ERR_OK && watch->catchup.phase == CATCHUP_TOLD && has_room(exchange, out)) {
        watch->work += EXCHANGE_OBJECT;
        change = exchange_watch_catchup_next(exchange);
        if (change != NULL && is_about(exchange, change)) {
            if (past_access_hides_change(exchange, change)) {
                return ERR_GONE;
            }
            err = add_change(exchange, change, out);
        } else if (watch->catchup.phase == CATCHUP_OVER &&
                   past_access_hides_cached_change(exchange, is_about)) {
            return ERR_GONE;
        }
        if (err == ERR_PENDING) {
            watch->catchup.next--;
        } else if (change != NULL) {
            watch->revision = change->revision;
        }
    }
    return watch->catchup.phase == CATCHUP_FAILED ? ERR_GONE : err;
}

/* Go on with the changes. */
static enum err add_changes(struct exchange *exchange, struct buffer *out)
{
    const struct feed_window *window = &exchange->shared->window;
    struct exchange_watch *watch = &exchange->watch;
    const struct change *change;
    enum err err = ERR_OK;

    while (err == ERR_OK && !exchange->past.is_asked && has_room(exchange, out)) {
        const struct feed_cursor before = watch->cursor;

        watch->work += EXCHANGE_OBJECT;
        err = feed_window_next(window, &watch->cursor, &change);
        if (err == ERR_GONE && exchange_watch_catchup_begin(exchange, watch->revision)) {
            return ERR_OK;
        }
        if (err == ERR_OK && change == NULL) {
            watch->revision =
                watch->revision < window->revision ? window->revision : watch->revision;
            return ERR_OK;
        }
        if (err == ERR_OK && change->revision > watch->start_revision &&
            is_about(exchange, change)) {
            size_t size = out->size;

            err = add_change(exchange, change, out);
            exchange->shared->watch_events += out->size > size;
        }
        if (err == ERR_PENDING) {
            collect_following(exchange, watch->cursor);
        }
        if (err == ERR_PENDING || err == ERR_BUSY) {
            watch->cursor = before;
        }
        if (err == ERR_OK && exchange_custom_ends_watch(exchange, change)) {
            return ERR_STALE;
        }
        if (err == ERR_OK && past_access_ends_watch(exchange, change)) {
            return ERR_GONE;
        }
        if (err == ERR_OK && change->revision > watch->revision) {
            watch->revision = change->revision;
        }
    }
    return err;
}

static bool has_seen_all(const struct exchange *exchange)
{
    const struct exchange_watch *watch = &exchange->watch;

    return exchange->is_watching && !exchange->past.is_asked && !watch->is_telling &&
           watch->catchup.phase == CATCHUP_OVER &&
           watch->cursor.batch == exchange->shared->window.next;
}

/* The watch may have ended during a pause. */
static void resume(struct exchange *exchange)
{
    if (exchange->is_watching) {
        exchange_watch_advance(exchange);
    }
}

/* Send events until there are no more, the client has no room, or the turn is over. */
static enum err send_events(struct exchange *exchange)
{
    AUTO(buffer_deinit) struct buffer events = {.size_max = EVENT_MAX + EXCHANGE_QUEUE_MAX};
    struct exchange_watch *watch = &exchange->watch;
    bool may_share = exchange_shared_events_apply(exchange);
    struct feed_cursor from = watch->cursor;
    uint32_t count;
    enum err err;

    if (may_share) {
        exchange_shared_events_send(exchange);
    }
    do {
        count = exchange->shared->watch_events;
        buffer_clear(&events);
        err = add_state(exchange, &events);
        if (err == ERR_OK && !watch->is_telling) {
            err = add_caught_up(exchange, &events);
        }
        if (err == ERR_OK && !watch->is_telling && watch->catchup.phase == CATCHUP_OVER) {
            err = add_changes(exchange, &events);
        }
        count = exchange->shared->watch_events - count;
        if (events.size > 0) {
            exchange->sink->on_streamed(exchange->sink_data, buffer_bytes(&events));
        }
        if (may_share && err == ERR_OK && events.size > 0 && has_seen_all(exchange)) {
            exchange_shared_events_keep(exchange, from, count, &events);
        }
        may_share = false;
    } while (err == ERR_OK && events.size > 0);
    return err;
}

void exchange_watch_advance(struct exchange *exchange)
{
    struct exchange_watch *watch = &exchange->watch;
    bool is_initial = watch->is_telling;
    enum err err;

    if (watch->held > 0) {
        exchange_watch_count_memory(exchange); /* The client may have read some of it. */
    }
    /* The sink may take something at once and ask for more before it returns. */
    if (watch->subscription.is_parked || watch->is_busy || exchange->is_waiting ||
        exchange->webhooks.conversion != NULL) {
        return;
    }
    if (is_initial && !exchange_take_turn(exchange, resume)) {
        return;
    }
    watch->is_busy = true;
    watch->work = 0;
    err = send_events(exchange);
    watch->is_busy = false;
    watch->awaits_memory = err == ERR_BUSY;
    exchange_watch_count_memory(exchange);
    arena_deinit(&watch->arena); /* A watch that waits holds no scratch memory. */
    arena_init(&watch->arena, SCRATCH_MAX);
    if (is_initial && watch->work < EXCHANGE_TURN) {
        exchange_charge(exchange, watch->work);
    }
    if (!watch->is_telling || watch->awaits_memory) {
        exchange_fairness_release(exchange);
    }
    if (watch->awaits_memory) {
        return; /* Until the next tick. */
    }
    if (err == ERR_GONE) {
        end_as_too_old(exchange, watch->revision);
    } else if (err == ERR_PENDING) {
        exchange_conversion_send(exchange, resume, end_with);
    } else if (err == ERR_STALE) {
        end_stream(exchange); /* The client watches again, with the new CRD. */
    } else if (err != ERR_OK) {
        end_with(exchange, failure_of(&watch->arena, err));
    } else if (watch->catchup.phase == CATCHUP_WANTED) {
        exchange_watch_catchup_ask(exchange);
    } else if (watch->work >= EXCHANGE_TURN) {
        exchange_pause(exchange, exchange_watch_advance);
    } else if (has_seen_all(exchange)) {
        watch_dispatch_park(&exchange->shared->dispatch, &watch->subscription);
    }
}

/* Skip the changes since the watch was parked. */
static void skip_to_end(struct watch_subscription *subscription)
{
    struct exchange *exchange = LIST_ITEM(subscription, struct exchange, watch.subscription);
    const struct feed_window *window = &exchange->shared->window;
    struct exchange_watch *watch = &exchange->watch;

    watch->cursor = (struct feed_cursor){.batch = window->next};
    watch->revision = watch->revision < window->revision ? window->revision : watch->revision;
}

static uint32_t on_due(struct watch_subscription *subscription)
{
    struct exchange *exchange = LIST_ITEM(subscription, struct exchange, watch.subscription);
    struct exchange_shared *shared = exchange->shared; /* The exchange may end. */
    uint32_t before = shared->watch_events;

    exchange_watch_advance(exchange);
    return shared->watch_events - before;
}

const struct watch_dispatch_ops exchange_watch_ops = {.on_woken = skip_to_end, .on_due = on_due};

void exchange_watch_tick(struct exchange *exchange, uint64_t now_ms)
{
    AUTO(buffer_deinit) struct buffer event = {0};
    struct exchange_watch *watch = &exchange->watch;

    if (watch->subscription.is_parked) {
        skip_to_end(&watch->subscription);
    }
    /* Rather early than late, so that there are mostly two close to the end, as in Kubernetes. A
     * client that knows the revision already is told nothing. */
    if (watch->bookmark_ms != 0 && now_ms + TICK_MS >= watch->bookmark_ms) {
        buffer_init(&event, EVENT_MAX);
        watch->bookmark_ms = exchange_watch_next_bookmark(watch, now_ms);
        if (watch->revision > watch->start_revision &&
            add_bookmark(exchange, watch->revision, false, &event) == ERR_OK) {
            send_event(exchange, &event);
        }
    }
    if (now_ms >= watch->deadline_ms || exchange_watch_is_cut_off(exchange)) {
        end_stream(exchange);
    } else if (watch->catchup.phase == CATCHUP_PUT_OFF) {
        watch->catchup.phase = CATCHUP_WANTED;
        exchange_watch_advance(exchange);
    } else if (event.size > 0 || watch->awaits_memory) {
        exchange_watch_advance(exchange);
    }
}

/* -- The beginning ----------------------------------------------------------------------------- */

void exchange_watch_check_restore(struct exchange *exchange)
{
    if (!exchange->past.is_asked &&
        exchange_watch_precedes_restore(exchange, exchange->watch.start_revision)) {
        end_as_too_old(exchange, exchange->watch.start_revision);
    }
}

static void subscribe(struct exchange *exchange)
{
    struct exchange_watch *watch = &exchange->watch;
    const struct object_key key = {.group = bytes_of_string(exchange->route.kind->stored_group),
        .resource = bytes_of_string(exchange->route.kind->plural),
        .namespace = exchange->route.namespace,
        .name = watch->selector.name};

    list_push_back(&exchange->shared->watches, &watch->link);
    watch_dispatch_add(&exchange->shared->dispatch, &watch->subscription, &key,
        exchange_candidates_node(exchange));
}

/* Begin to stream: exchange->view is what the client knows, or is to be told now. */
static void begin(struct exchange *exchange, uint64_t revision, bool tells_state)
{
    struct exchange_watch *watch = &exchange->watch;
    const struct exchange_list *list = &exchange->list;
    struct feed_window *window = &exchange->shared->window;
    uint64_t now_ms = env_now_ms(exchange->shared->env);
    enum err err = ERR_OK;

    watch->selector = list->selector;
    watch->ends_with_namespace = !past_access_is_cluster_wide(exchange);
    watch->start_revision = revision;
    watch->revision = revision;
    exchange_watch_set_deadline(exchange, now_ms);
    watch->bookmark_ms = list->allows_bookmarks ? exchange_watch_next_bookmark(watch, now_ms) : 0;
    arena_init(&watch->arena, SCRATCH_MAX);
    exchange->is_watching = true;
    list_init(&watch->link);
    exchange_conversion_warn(exchange);
    exchange->reply.code = 200;
    exchange_audit_stream(exchange);
    exchange->reply.content_type =
        exchange->media.is_protobuf ? KUBE_PROTO_TYPE ";stream=watch" : "application/json";
    exchange->sink->on_streamed(exchange->sink_data, bytes_of(NULL, 0)); /* The head. */
    if (tells_state) {
        err = begin_state(exchange);
    } else {
        view_release(&exchange->view);
    }
    if (err != ERR_OK) {
        end_with(exchange, failure_of(&watch->arena, err));
        return;
    }
    if (!tells_state && !exchange->past.is_asked &&
        (exchange_watch_precedes_restore(exchange, revision) ||
            !past_access_allows(exchange, revision, NULL))) {
        end_as_too_old(exchange, revision);
        return;
    }
    /* The past has changed no more. */
    if (!exchange->past.is_asked && revision < window->floor) {
        if (!exchange_watch_catchup_begin(exchange, revision)) {
            end_as_too_old(exchange, revision);
            return;
        }
    } else if (!exchange->past.is_asked) {
        feed_window_seek(window, revision, &watch->cursor);
        if (!tells_state && past_access_hides_cached_change(exchange, is_about)) {
            end_as_too_old(exchange, revision);
            return;
        }
    }
    subscribe(exchange);
    exchange_watch_advance(exchange);
}

static void on_state_read(struct exchange *exchange)
{
    const struct exchange_list *list = &exchange->list;
    bool tells_state = !list->has_initial || list->sends_initial;
    uint64_t revision = view_stat(exchange->view)->revision;

    if (list->has_revision && list->revision > 0 && !list->sends_initial) {
        if (exchange_watch_check_reached(exchange)) {
            begin(exchange, list->revision, false);
        }
        return;
    }
    if (list->has_revision && list->revision > revision) {
        exchange_fail_too_large(exchange, list->revision);
        return;
    }
    begin(exchange, revision, tells_state);
}

void exchange_watch(struct exchange *exchange)
{
    struct exchange_list *list = &exchange->list;
    uint64_t local = view_stat(exchange->shared->window.view)->revision;

    if (exchange_watch_is_cut_off(exchange)) {
        exchange_fail_err(exchange, ERR_UNAVAILABLE);
        return;
    }
    if (!exchange_choose_media(
            exchange, MEDIA_CAN_TABLE | MEDIA_CAN_METADATA | MEDIA_CAN_PROTOBUF) ||
        !exchange_read_list_options(exchange) ||
        !exchange_socket_begin(exchange, EXCHANGE_SOCKET_EVENTS)) {
        return;
    }
    exchange_neighbour_choose(exchange);
    if (list->has_revision && list->revision > 0 && !list->sends_initial &&
        !exchange_watch_may_be_discarded(exchange)) {
        begin(exchange, list->revision, false);
        return;
    }
    exchange_read(exchange, list->has_revision && list->revision <= local, on_state_read);
}

void exchange_watch_deinit(struct exchange *exchange)
{
    if (exchange->is_watching) {
        exchange->is_watching = false;
        exchange_watch_catchup_deinit(exchange);
        memory_user_hold(exchange->memory.user, MEMORY_EVENTS, &exchange->watch.held, 0);
        exchange_conversion_deinit(exchange);
        if (!list_is_empty(&exchange->watch.link)) {
            watch_dispatch_remove(&exchange->shared->dispatch, &exchange->watch.subscription);
        }
        list_remove(&exchange->watch.link);
        arena_deinit(&exchange->watch.arena);
    }
}
