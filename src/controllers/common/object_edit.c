/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/common/object_edit.h"

#include "base/text.h"

void object_edit_set_in(
    struct tree *tree, struct doc *object, field_id section, field_id field, struct doc value)
{
    struct doc copy = tree_shallow(tree, field_get(object, section));

    field_put(tree, &copy, field, value);
    field_put(tree, object, section, copy);
}

void object_edit_set_optional(
    struct tree *tree, struct doc *object, field_id field, const struct doc *value)
{
    if (value != NULL) {
        field_put(tree, object, field, *value);
    }
}

void object_edit_set_or_remove(
    struct tree *tree, struct doc *object, field_id field, struct doc container)
{
    if (container.count > 0) {
        field_put(tree, object, field, container);
    } else if (tree->err == ERR_OK) {
        (void)doc_object_remove(object, bytes_of_string(field_key(field)));
    }
}

void object_edit_set_entry(
    struct tree *tree, struct doc *object, field_id map, const char *key, struct doc value)
{
    struct doc copy = tree_shallow(tree, field_get(object, map));

    tree_set(tree, &copy, key, value);
    field_put(tree, object, map, copy);
}

void object_edit_add_finalizer(struct tree *tree, struct doc *object, const char *name)
{
    const struct doc *old = GET(object, Object.metadata.finalizers);
    struct doc finalizers = old == NULL ? doc_array() : tree_shallow(tree, old);

    tree_append(tree, &finalizers, doc_text(name));
    SET_METADATA(tree, object, ObjectMeta.finalizers, finalizers);
}

void object_edit_remove_finalizer(struct tree *tree, struct doc *object, const char *name)
{
    SET_METADATA(
        tree, object, ObjectMeta.finalizers, object_edit_other_finalizers(tree, object, name));
}

struct doc object_edit_other_finalizers(
    struct tree *tree, const struct doc *object, const char *name)
{
    struct doc others = doc_array();

    FOR_EACH (finalizer, GET_LIST(object, Object.metadata.finalizers)) {
        if (!text_is(doc_bytes(finalizer), name)) {
            tree_append(tree, &others, *finalizer);
        }
    }
    return others;
}

bool object_edit_has_finalizer(const struct doc *object, const char *name)
{
    struct doc finalizer = doc_text(name);

    return tree_has(GET(object, Object.metadata.finalizers), &finalizer);
}

struct doc object_edit_list_of(struct tree *tree, struct doc element)
{
    struct doc list = doc_array();

    tree_append(tree, &list, element);
    return list;
}

struct doc object_edit_wrap(struct tree *tree, field_id field, struct doc value)
{
    struct doc object = doc_object();

    field_put(tree, &object, field, value);
    return object;
}

struct doc object_edit_node_selector(
    struct tree *tree, field_id list, const char *key, struct doc value)
{
    struct doc requirement = doc_object(), term;

    SET_FIELD(tree, &requirement, NodeSelectorRequirement.key, doc_text(key));
    SET_FIELD(tree, &requirement, NodeSelectorRequirement.operator, doc_text("In"));
    SET_FIELD(tree, &requirement, NodeSelectorRequirement.values, object_edit_list_of(tree, value));
    term = object_edit_wrap(tree, list, object_edit_list_of(tree, requirement));
    return object_edit_wrap(
        tree, FIELD(NodeSelector.nodeSelectorTerms), object_edit_list_of(tree, term));
}
