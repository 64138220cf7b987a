/* SPDX-License-Identifier: Apache-2.0 */
/* Collects the objects whose owner in an extension API server is gone. */
#include "server/extension/extension_collector_impl.h"

#include "api/http/url.h"
#include "base/auto.h"
#include "base/text.h"
#include "base/trace.h"
#include "base/uuid.h"
#include "schema/field/field.h"
#include "state/object_doc.h"
#include "state/object_peek.h"
#include "state/registry/type_registry.h"

/* The lookup of one owner of one object. */
struct owner_check {
    struct extension_collector *collector;
    const struct object *dependent;
    struct bytes name;
    char uid[UUID_TEXT_SIZE + 1];
};

static bool is_in_extension(const struct view *view, const struct object_owner *owner)
{
    struct bytes version = owner->version, group;

    return text_next(&version, '/', &group) && version.size > 0 &&
           extension_find_service(view, group, version) != NULL;
}

static bool has_extension_owner(const struct view *view, const struct object *object)
{
    struct object_owner owners[OBJECT_PEEK_OWNERS_MAX];
    uint32_t count = object_peek_owners(object, owners);

    for (uint32_t i = 0; i < count; i++) {
        if (is_in_extension(view, &owners[i])) {
            return !object_peek_has(object, "metadata", "deletionTimestamp");
        }
    }
    return false;
}

void extension_find_dependents(struct extension_collector *collector)
{
    struct object_key_bytes *last = &collector->last_object;
    struct object_map_cursor cursor;

    object_map_seek(&cursor, view_map(collector->view), object_key_bytes_of(last));
    last->size = 0;
    for (unsigned i = 0;; i++) {
        const struct object *object = object_map_next(&cursor);

        if (object == NULL) {
            return;
        }
        if (i == EXTENSION_COLLECTOR_SCAN_MAX ||
            collector->dependents_count == COLLECTOR_DEPENDENTS_MAX) {
            last->size = (uint16_t)object_key_encoded(object).size;
            memcpy(last->base, object_key_encoded(object).base, last->size);
            return;
        }
        if (has_extension_owner(collector->view, object)) {
            collector->dependents[collector->dependents_count++] = object;
        }
    }
}

static const char *path_of(const struct api_resource *resource, struct bytes namespace,
    struct bytes name, struct arena *arena)
{
    AUTO(buffer_deinit) struct buffer escaped = {.size_max = API_CLIENT_TARGET_MAX};
    struct bytes path = api_resource_path(resource, namespace, arena);

    if (path.size == 0 || name.size == 0 || url_escape(name, &escaped) != ERR_OK) {
        return NULL;
    }
    return (const char *)text_format(
        arena, "%.*s/%.*s", TEXT_OF(path), TEXT_OF(buffer_bytes(&escaped)))
        .base;
}

static void on_collected(void *data, const struct api_outcome *outcome)
{
    const struct owner_check *check = data;

    if (outcome->result != ERR_OK && outcome->result != ERR_NOT_FOUND &&
        outcome->result != ERR_CONFLICT) {
        trace(TRACE_WARNING, "extensions", "cannot collect a dependent of %.*s: %s",
            TEXT_OF(check->name), outcome->text);
    }
    check->collector->pending--;
}

/* Delete the dependent object, or just remove the ownerReference if it has other owners. Both
 * requests have a resourceVersion precondition. */
static void collect(struct owner_check *check)
{
    struct extension_collector *collector = check->collector;
    struct doc doc, body = doc_object(), metadata = doc_object(), others = doc_array();
    const struct schema_kind *kind;
    const struct doc *owners;
    struct object_key key;
    struct tree tree;

    if (object_key_decode(object_key_encoded(check->dependent), &key) != ERR_OK ||
        (kind = registry_kind_of(collector->view, &key)) == NULL || kind->is_independent ||
        object_doc_of(check->dependent, kind, 0, &collector->arena, &doc) != ERR_OK) {
        return;
    }
    tree_init(&tree, &collector->arena);
    owners = GET(&doc, Object.metadata.ownerReferences);
    FOR_EACH (owner, owners) {
        if (!TEXT_IS(owner, OwnerReference.uid, check->uid)) {
            tree_append(&tree, &others, *owner);
        }
    }
    tree_set_some(
        &tree, &metadata, "resourceVersion", GET_TEXT(&doc, Object.metadata.resourceVersion));
    if (others.count > 0) {
        SET_FIELD(&tree, &metadata, ObjectMeta.ownerReferences, others);
    }
    tree_set(&tree, &body, others.count > 0 ? "metadata" : "preconditions", metadata);
    if (tree.err == ERR_OK) {
        const struct api_resource resource = {.group = key.group,
            .version = bytes_of_string(kind->version),
            .plural = key.resource,
            .is_namespaced = kind->is_namespaced};

        (void)extension_send(
            collector, &(struct api_ask){.method = others.count > 0 ? "PATCH" : "DELETE",
                           .target = path_of(&resource, key.namespace, key.name, tree.arena),
                           .content_type = others.count > 0 ? API_CLIENT_MERGE_PATCH : NULL,
                           .body = &body,
                           .on_answered = on_collected,
                           .data = check});
    }
}

/* Garbage-collect the dependent if its owner is gone or has a new UID. A generic 404 does not
 * count, because the extension server may not have registered its routes yet. */
static void on_owner_read(void *data, const struct api_outcome *outcome)
{
    struct owner_check *check = data;
    struct bytes uid = GET_TEXT(outcome->doc, Object.metadata.uid);
    bool is_missing =
        outcome->result == ERR_NOT_FOUND && TEXT_IS(outcome->doc, Status.reason, "NotFound") &&
        !text_begins(GET_TEXT(outcome->doc, Status.message), "the server could not find");

    if (is_missing || (outcome->result == ERR_OK && uid.size > 0 && !text_is(uid, check->uid))) {
        collect(check);
    }
    check->collector->pending--;
}

static const struct api_resource *find_resource(
    const struct extension_collector *collector, const struct object_owner *owner)
{
    struct bytes version = owner->version, group = {0};
    const struct api_resource *resource;

    (void)text_next(&version, '/', &group);
    for (size_t i = 0; (resource = api_resources_at(collector->resources, i)) != NULL; i++) {
        if (bytes_are_equal(resource->group, group) && resource->failure.size == 0 &&
            bytes_are_equal(resource->kind_name, owner->kind)) {
            return resource;
        }
    }
    return NULL;
}

void extension_check_owners(struct extension_collector *collector, const struct object *dependent)
{
    struct object_owner owners[OBJECT_PEEK_OWNERS_MAX];
    uint32_t count = object_peek_owners(dependent, owners);
    struct object_key key;

    if (object_key_decode(object_key_encoded(dependent), &key) != ERR_OK) {
        return;
    }
    for (uint32_t i = 0; i < count; i++) {
        const struct api_resource *resource = is_in_extension(collector->view, &owners[i])
                                                  ? find_resource(collector, &owners[i])
                                                  : NULL;
        struct owner_check *check;

        if (resource == NULL || (resource->is_namespaced && key.namespace.size == 0)) {
            continue;
        }
        check = arena_alloc(&collector->arena, sizeof *check);
        if (check == NULL) {
            return;
        }
        *check = (struct owner_check){
            .collector = collector, .dependent = dependent, .name = owners[i].name};
        uuid_write(owners[i].uid, check->uid);
        (void)extension_send(collector,
            &(struct api_ask){.method = "GET",
                .target = path_of(resource, key.namespace, check->name, &collector->arena),
                .on_answered = on_owner_read,
                .data = check});
    }
}
