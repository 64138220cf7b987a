/* SPDX-License-Identifier: Apache-2.0 */
#include "history/rollback/scope/rollback_managers.h"

#include "base/doc_msgpack.h"
#include "base/text.h"
#include "controllers/autoscaler/autoscaler_reference.h"
#include "controllers/lookup.h"
#include "controllers/lookup/lookup_view.h"
#include "history/replay/authors/authorship.h"
#include "history/rollback/plan/doc_path.h"
#include "schema/field/field.h"
#include "schema/field_set.h"
#include "state/object_doc.h"
#include "state/object_peek.h"
#include "state/registry/type_registry.h"
#include "state/selector_index.h"

struct bytes rollback_managers_scaler(const struct doc *object)
{
    FOR_EACH (entry, GET_LIST(object, Object.metadata.managedFields)) {
        struct bytes name = GET_TEXT(entry, ManagedFieldsEntry.manager);
        if (TEXT_IS(entry, ManagedFieldsEntry.subresource, "scale") &&
            doc_path_get(entry, "fieldsV1 f:spec f:replicas") != NULL &&
            authorship_is_program(name)) {
            return name;
        }
    }
    return bytes_of(NULL, 0);
}

static bool targets(const struct object *scaler, struct bytes name, struct arena *arena)
{
    const struct arena_mark mark = arena_mark(arena);
    struct doc target;
    const bool is_target =
        doc_msgpack_decode(
            object_peek_value(scaler, "spec", "scaleTargetRef"), arena, &target, NULL) == ERR_OK &&
        bytes_are_equal(GET_TEXT(&target, CrossVersionObjectReference.name), name);

    arena_release(arena, mark);
    return is_target;
}

struct object_map rollback_managers_custom_autoscalers(
    const struct view *view, const struct object_key *key, struct arena *arena)
{
    const struct registry_entry *entry;
    struct object_map scalers = {0};
    struct registry_walk walk;

    registry_walk_init(&walk, view, bytes_of(NULL, 0));
    while ((entry = registry_walk_next(&walk)) != NULL) {
        struct object *object;
        struct view_list list;

        lookup_list_resource(
            &list, view, entry->storage->group, entry->storage->plural, key->namespace);
        while ((object = view_list_next(&list)) != NULL &&
               object_peek_has(object, "spec", "scaleTargetRef")) {
            if (targets(object, key->name, arena) &&
                !object_peek_has(object, "metadata", "deletionTimestamp")) {
                object_unref(object_map_put(&scalers, object_ref(object)));
            }
        }
    }
    return scalers;
}

bool rollback_managers_is_target(
    const struct doc *autoscaler, const struct schema_kind *kind, struct bytes name)
{
    const struct doc *target = GET(autoscaler, HorizontalPodAutoscaler.spec.scaleTargetRef);

    return text_is(GET_TEXT(target, CrossVersionObjectReference.kind), kind->kind) &&
           bytes_are_equal(GET_TEXT(target, CrossVersionObjectReference.name), name);
}

static bool scales(const struct object *autoscaler, const struct schema_kind *kind,
    const struct object_key *key, struct arena *arena)
{
    const struct object_key own = lookup_key(autoscaler);
    struct arena_mark mark = arena_mark(arena);
    struct doc doc;
    bool is_target = bytes_are_equal(own.namespace, key->namespace) &&
                     object_doc_of(autoscaler, object_doc_kind(&own), 0, arena, &doc) == ERR_OK &&
                     rollback_managers_is_target(&doc, kind, key->name);

    arena_release(arena, mark);
    return is_target;
}

/* Find the object's autoscaler by a linear scan. Views read from the log have no index, but hold
 * only a few objects. */
static struct bytes scan_autoscalers(const struct view *view, const struct schema_kind *kind,
    const struct object_key *key, struct arena *arena)
{
    const struct object *object;
    struct view_list list;

    lookup_list(&list, view, KIND_HORIZONTAL_POD_AUTOSCALER, key->namespace);
    while ((object = view_list_next(&list)) != NULL) {
        if (scales(object, kind, key, arena)) {
            return lookup_key(object).name;
        }
    }
    return bytes_of(NULL, 0);
}

struct bytes rollback_managers_autoscaler(const struct view *view, const struct schema_kind *kind,
    const struct object_key *key, struct arena *arena)
{
    struct bytes first = bytes_of(NULL, 0);
    const struct object *object;
    struct index_walk walk;

    if (view_index(view)->map.count == 0) {
        return scan_autoscalers(view, kind, key, arena);
    }
    selector_index_walk_autoscalers(
        &walk, view, key->namespace, bytes_of_string(kind->kind), key->name);
    while ((object = index_walk_next(&walk)) != NULL) {
        struct bytes name = lookup_key(object).name;

        if ((first.size == 0 || bytes_compare(name, first) < 0) &&
            scales(object, kind, key, arena)) {
            first = name;
        }
    }
    return first;
}

bool rollback_managers_is_switched_off(const struct view *view, const struct schema_kind *kind,
    const struct object_key *key, struct arena *arena)
{
    const struct object_key name = lookup_key_in(KIND_HORIZONTAL_POD_AUTOSCALER, key->namespace,
        rollback_managers_autoscaler(view, kind, key, arena));
    const struct object *autoscaler = view_get(view, &name);
    const struct arena_mark mark = arena_mark(arena);
    struct doc doc;
    const bool is_off =
        autoscaler == NULL ||
        object_doc_of(autoscaler, object_doc_kind(&name), 0, arena, &doc) != ERR_OK ||
        autoscaler_reference_is_disabled(&doc, &(struct scale_target){0});

    arena_release(arena, mark);
    return is_off;
}

const struct doc *rollback_managers_fields(const struct doc *entry)
{
    const struct doc *fields = GET(entry, ManagedFieldsEntry.fieldsV1);

    return fields != NULL && !TEXT_IS(entry, ManagedFieldsEntry.subresource, "status") &&
                   field_set_is_valid(fields)
               ? fields
               : NULL;
}

struct bytes rollback_managers_program(const struct doc *object)
{
    struct bytes found = bytes_of(NULL, 0);

    FOR_EACH (entry, GET_LIST(object, Object.metadata.managedFields)) {
        const struct bytes name = GET_TEXT(entry, ManagedFieldsEntry.manager);

        if (rollback_managers_fields(entry) == NULL || authorship_is_component(name)) {
            continue;
        }
        if (!authorship_is_program(name)) {
            return bytes_of(NULL, 0);
        }
        found = name;
    }
    return found;
}

struct doc rollback_managers_combine(struct tree *tree, const struct doc *was, const struct doc *is)
{
    const struct doc *documents[] = {was, is};
    struct doc managers = doc_array();

    for (int i = 0; i < 2; i++) {
        FOR_EACH (item, GET(documents[i], Object.metadata.managedFields)) {
            bool is_of_status = TEXT_IS(item, ManagedFieldsEntry.subresource, "status");
            if (is_of_status == (i == 1)) {
                tree_append(tree, &managers, *item);
            }
        }
    }
    return managers;
}

static bool is_same_manager(const struct doc *a, const struct doc *b)
{
    return doc_is_equal(GET(a, ManagedFieldsEntry.manager), GET(b, ManagedFieldsEntry.manager)) &&
           doc_is_equal(
               GET(a, ManagedFieldsEntry.operation), GET(b, ManagedFieldsEntry.operation)) &&
           doc_is_equal(
               GET(a, ManagedFieldsEntry.subresource), GET(b, ManagedFieldsEntry.subresource));
}

static const struct doc *entry_in(const struct doc *object, const struct doc *wanted)
{
    FOR_EACH (entry, GET_LIST(object, Object.metadata.managedFields)) {
        if (is_same_manager(entry, wanted)) {
            return entry;
        }
    }
    return NULL;
}

struct doc rollback_managers_apply(
    struct tree *tree, const struct doc *object, const struct doc *before, const struct doc *after)
{
    struct doc managers = doc_array();

    FOR_EACH (entry, GET_LIST(object, Object.metadata.managedFields)) {
        if (doc_is_equal(entry_in(before, entry), entry_in(after, entry))) {
            tree_append(tree, &managers, *entry);
        }
    }
    FOR_EACH (entry, GET_LIST(after, Object.metadata.managedFields)) {
        if (!doc_is_equal(entry_in(before, entry), entry)) {
            tree_append(tree, &managers, *entry);
        }
    }
    return managers;
}

bool rollback_managers_is_version(const struct object *a, const struct object *b)
{
    return a == NULL || b == NULL ? a == b : object_revision(a) == object_revision(b);
}

int rollback_managers_compare_keys(const struct object *was, const struct object *is)
{
    if (was == NULL) {
        return 1;
    }
    return is == NULL ? -1 : bytes_compare(object_key_encoded(was), object_key_encoded(is));
}
