/* SPDX-License-Identifier: Apache-2.0 */
/* Deletes what extension API servers keep in a terminating namespace. */
#include "server/extension/extension_collector_impl.h"

#include "api/http/url.h"
#include "base/auto.h"
#include "base/text.h"
#include "base/timestamp.h"
#include "schema/builtin.h"
#include "schema/field/condition.h"
#include "schema/field/field.h"
#include "schema/pod/pod_condition.h"
#include "state/object_doc.h"
#include "state/object_peek.h"

#define CONDITION "NamespaceExtensionContentRemaining"

enum { PAGE_SIZE = 100 };

struct cleanup {
    struct extension_collector *collector;
    struct doc namespace;
    struct bytes name;
    unsigned pending;
    /* Why the namespace cannot be deleted yet. Of several reasons, the one with the lowest
     * `obstacle_rank` is kept, so that the message does not depend on the order of responses. */
    struct bytes obstacle;
    size_t obstacle_rank;
};

/* One resource of an extension, in the namespace. */
struct collection {
    struct cleanup *cleanup;
    struct bytes name, path;
    size_t index; /* The resource's position in discovery. */
};

static struct doc read_object(struct arena *arena, const struct object *object, enum builtin kind)
{
    struct doc doc;

    return object_doc_of(object, builtin_kind(kind), 0, arena, &doc) == ERR_OK ? doc : doc_null();
}

static bool is_waiting(struct extension_collector *collector, const struct object *namespace)
{
    struct doc doc;

    if (!object_peek_has(namespace, "metadata", "deletionTimestamp")) {
        return false;
    }
    doc = read_object(&collector->arena, namespace, KIND_NAMESPACE);
    return !TEXT_IS(condition_find(&doc, CONDITION), Condition.status, "False");
}

void extension_find_namespaces(struct extension_collector *collector)
{
    struct bytes after = object_key_bytes_of(&collector->last_namespace);
    const struct object *namespace;
    struct object_key_range range;
    struct view_list list;

    if (object_key_range_of(bytes_of(NULL, 0), bytes_of_string("namespaces"), bytes_of(NULL, 0),
            &range) != ERR_OK ||
        view_list_init(&list, collector->view, &range, after, EXTENSION_COLLECTOR_SCAN_MAX) !=
            ERR_OK) {
        return;
    }
    while (collector->namespaces_count < COLLECTOR_NAMESPACES_MAX &&
           (namespace = view_list_next(&list)) != NULL) {
        if (is_waiting(collector, namespace)) {
            collector->namespaces[collector->namespaces_count++] = namespace;
        }
    }
    after = view_list_continue(&list);
    collector->last_namespace.size = (uint16_t)after.size;
    if (after.size > 0) {
        memcpy(collector->last_namespace.base, after.base, after.size);
    }
}

/* -- The condition ----------------------------------------------------------------------------- */

/* A failed update is ignored, because the next pass processes the namespace again. */
static void on_reported(void *data, const struct api_outcome *outcome)
{
    (void)outcome;
    ((struct extension_collector *)data)->pending--;
}

static void report(struct cleanup *cleanup)
{
    struct extension_collector *collector = cleanup->collector;
    const struct doc *old = condition_find(&cleanup->namespace, CONDITION);
    bool is_left = cleanup->obstacle_rank != SIZE_MAX;
    char now[TIMESTAMP_SIZE + 1];
    struct pod_condition condition = {.type = CONDITION,
        .is_true = is_left,
        .reason = is_left ? "SomeResourcesRemain" : "ContentRemoved",
        .message = is_left ? cleanup->obstacle
                           : bytes_of_string("All content of extension API servers is removed")};
    struct doc namespace;
    struct tree tree;

    if (bytes_are_equal(GET_TEXT(old, Condition.message), condition.message)) {
        return;
    }
    timestamp_write(env_wall_ms(collector->options.client.env), now);
    condition.now = bytes_of_string(now);
    tree_init(&tree, &collector->arena);
    namespace = tree_shallow(&tree, &cleanup->namespace);
    pod_condition_set(&tree, &namespace, &condition);
    if (tree.err == ERR_OK) {
        (void)extension_send(
            collector, &(struct api_ask){.method = "PUT",
                           .target = (const char *)text_format(
                               tree.arena, "/api/v1/namespaces/%.*s/status", TEXT_OF(cleanup->name))
                                         .base,
                           .body = &namespace,
                           .on_answered = on_reported,
                           .data = collector});
    }
}

/* Record why the namespace cannot be deleted yet. Failures take precedence over remaining
 * objects. */
static void record_obstacle(const struct collection *collection, bool is_failure, const char *text)
{
    struct cleanup *cleanup = collection->cleanup;
    size_t rank = collection->index + (is_failure ? 0 : API_RESOURCES_MAX);

    if (rank < cleanup->obstacle_rank) {
        cleanup->obstacle_rank = rank;
        cleanup->obstacle =
            text_format(&cleanup->collector->arena, "%.*s: %s", TEXT_OF(collection->name), text);
    }
}

/* -- Requests ---------------------------------------------------------------------------------- */

static void send_for(struct collection *collection, const char *method, struct bytes target,
    api_answered_fn on_answered)
{
    const struct api_ask ask = {.method = method,
        .target = (const char *)target.base,
        .on_answered = on_answered,
        .data = collection};

    if (extension_send(collection->cleanup->collector, &ask)) {
        collection->cleanup->pending++;
    } else {
        record_obstacle(collection, false, "has not been emptied yet");
    }
}

static void on_request_ended(void *data, const struct api_outcome *outcome)
{
    struct collection *collection = data;
    struct cleanup *cleanup = collection->cleanup;

    if (outcome->result != ERR_OK && outcome->result != ERR_NOT_FOUND) {
        record_obstacle(collection, true, outcome->text);
    }
    if (--cleanup->pending == 0) {
        report(cleanup);
    }
    cleanup->collector->pending--;
}

static void on_listed(void *data, const struct api_outcome *outcome)
{
    struct collection *collection = data;
    const struct doc *items = GET(outcome->doc, ObjectList.items);
    uint32_t count = items != NULL && items->type == DOC_ARRAY ? items->count : 0;

    if (outcome->result == ERR_OK && outcome->doc == NULL) {
        record_obstacle(collection, true, "the list cannot be decoded");
    }
    for (uint32_t i = 0; i < count && i < PAGE_SIZE; i++) {
        AUTO(buffer_deinit) struct buffer name = {.size_max = API_CLIENT_TARGET_MAX};
        const struct doc *metadata = GET(&items->elements[i], Object.metadata);

        record_obstacle(collection, false, "has objects in the namespace");
        if (!HAS(metadata, ObjectMeta.deletionTimestamp) &&
            url_escape(GET_TEXT(metadata, ObjectMeta.name), &name) == ERR_OK && name.size > 0) {
            send_for(collection, "DELETE",
                text_format(&collection->cleanup->collector->arena, "%.*s/%.*s",
                    TEXT_OF(collection->path), TEXT_OF(buffer_bytes(&name))),
                on_request_ended);
        }
    }
    on_request_ended(data, outcome);
}

/* Skip an extension that runs in the namespace itself. It is deleted too, and would block the
 * deletion forever. */
static bool must_be_emptied(const struct cleanup *cleanup, const struct api_resource *resource)
{
    struct extension_collector *collector = cleanup->collector;
    const struct object *service =
        extension_find_service(collector->view, resource->group, resource->version);
    struct doc doc;

    if (service == NULL ||
        (resource->failure.size == 0 && (!resource->is_namespaced || !resource->can_delete))) {
        return false;
    }
    doc = read_object(&collector->arena, service, KIND_API_SERVICE);
    return !bytes_are_equal(GET_TEXT(&doc, APIService.spec.service.namespace), cleanup->name);
}

void extension_empty_namespace(
    struct extension_collector *collector, const struct object *namespace)
{
    struct arena *arena = &collector->arena;
    struct cleanup *cleanup = arena_alloc(arena, sizeof *cleanup);
    const struct api_resource *resource;

    if (cleanup == NULL) {
        return;
    }
    *cleanup = (struct cleanup){.collector = collector,
        .namespace = read_object(arena, namespace, KIND_NAMESPACE),
        .obstacle_rank = SIZE_MAX};
    cleanup->name = GET_TEXT(&cleanup->namespace, Namespace.metadata.name);
    for (size_t i = 0; (resource = api_resources_at(collector->resources, i)) != NULL; i++) {
        struct collection *collection;

        if (!must_be_emptied(cleanup, resource)) {
            continue;
        }
        collection = arena_alloc(arena, sizeof *collection);
        if (collection == NULL) {
            cleanup->obstacle_rank = 0;
            return;
        }
        *collection = (struct collection){.cleanup = cleanup,
            .name = api_resource_name(resource, arena),
            .path = api_resource_path(resource, cleanup->name, arena),
            .index = i};
        if (resource->failure.size > 0) {
            record_obstacle(collection, true, "unavailable; repair or delete its APIService");
        } else {
            send_for(collection, "GET",
                text_format(arena, "%.*s?limit=%d", TEXT_OF(collection->path), PAGE_SIZE),
                on_listed);
        }
    }
    if (cleanup->pending == 0) {
        report(cleanup);
    }
}
