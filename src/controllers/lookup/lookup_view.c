/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/lookup/lookup_view.h"

#include "base/text.h"
#include "base/try.h"
#include "controllers/lookup.h"
#include "state/object_peek.h"
#include "state/view_owner.h"
#include "state/view_resource.h"

void lookup_list_resource(struct view_list *list, const struct view *view, const char *group,
    const char *resource, struct bytes namespace)
{
    if (view_list_resource(
            list, view, bytes_of_string(group), bytes_of_string(resource), namespace) != ERR_OK) {
        *list = (struct view_list){0};
    }
}

void lookup_list(
    struct view_list *list, const struct view *view, enum builtin kind, struct bytes namespace)
{
    const struct schema_kind *schema = builtin_kind(kind);

    lookup_list_resource(list, view, schema->stored_group, schema->plural, namespace);
}

void lookup_list_all(struct view_list *list, const struct view *view, enum builtin kind)
{
    lookup_list(list, view, kind, VIEW_ALL_NAMESPACES);
}

void lookup_enqueue_list(
    struct reactor_touch *touch, const struct view *view, enum builtin kind, struct bytes namespace)
{
    const struct object *object;
    struct view_list list;

    lookup_list(&list, view, kind, namespace);
    while ((object = view_list_next(&list)) != NULL) {
        reactor_touch(touch, object_key_encoded(object));
    }
}

void lookup_walk(struct index_walk *walk, const struct view *view, enum value_index index)
{
    value_index_walk(walk, view, index, VALUE_INDEX_NONE, VALUE_INDEX_NONE);
}

void lookup_enqueue_found(struct reactor_touch *touch, const struct view *view,
    enum value_index index, struct bytes scope, struct bytes value)
{
    const struct object *object;
    struct index_walk walk;

    value_index_walk(&walk, view, index, scope, value);
    while ((object = index_walk_next(&walk)) != NULL) {
        reactor_touch(touch, object_key_encoded(object));
    }
}

const struct object *lookup_first(const struct object *first, const struct object *other)
{
    return first != NULL && bytes_compare(object_key_encoded(first), object_key_encoded(other)) <= 0
               ? first
               : other;
}

struct object_key lookup_key_in(enum builtin kind, struct bytes namespace, struct bytes name)
{
    const struct schema_kind *schema = builtin_kind(kind);

    return (struct object_key){.group = bytes_of_string(schema->stored_group),
        .resource = bytes_of_string(schema->plural),
        .namespace = namespace,
        .name = name};
}

struct object_key lookup_cluster_key(enum builtin kind, struct bytes name)
{
    return lookup_key_in(kind, VIEW_NO_NAMESPACE, name);
}

enum err lookup_reconciled(const struct reactor_input *input, struct object_key *out_key,
    struct doc *out_doc, const struct object **out_object)
{
    TRY(object_key_decode(input->key, out_key));
    return lookup_object(input, out_key, out_doc, out_object);
}

enum err lookup_fields(const struct view *view, const char *group, const char *resource,
    struct bytes name, const struct pick *fields, struct arena *arena, struct doc *out_doc)
{
    const struct object *object =
        name.size == 0 ? NULL : view_get_named(view, group, resource, VIEW_NO_NAMESPACE, name);

    *out_doc = doc_null();
    return object == NULL ? ERR_OK : pick_read(object_body(object), fields, arena, out_doc);
}

bool lookup_is_unchanged(const struct change *change, const char *first, const char *second)
{
    return change->before != NULL && change->after != NULL &&
           bytes_are_equal(object_peek_value(change->before, first, second),
               object_peek_value(change->after, first, second));
}

bool lookup_is_pod(const struct object *object)
{
    struct object_key key = lookup_key(object);

    return key.group.size == 0 && text_is(key.resource, "pods");
}

bool lookup_is_finished(const struct object *pod)
{
    struct bytes phase = pod == NULL ? bytes_of(NULL, 0) : object_peek_text(pod, "status", "phase");

    return text_is(phase, "Succeeded") || text_is(phase, "Failed");
}

bool lookup_mentions(
    const struct object *object, const char *first, const char *second, const char *text)
{
    struct bytes packed = object_peek_value(object, first, second);

    return packed.size > 0 && memmem(packed.base, packed.size, text, strlen(text)) != NULL;
}

bool lookup_is_controlled_by(const struct object *object, const struct object *owner)
{
    struct object_owner reference;

    return object_peek_controller(object, &reference) &&
           object_is_owner(owner, object, reference.uid);
}
