/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Builds and edits the documents that controllers write.
 *
 * Owner    new values belong to the tree's arena. Texts are not copied.
 * Promise  only the top level of `object` is changed in place. Nested containers are copied
 *          first, so they may be shared with other documents.
 */
#ifndef CONTROLLERS_COMMON_OBJECT_EDIT_H
#define CONTROLLERS_COMMON_OBJECT_EDIT_H

#include "schema/field/field.h"

/* Like SET_FIELD, for a field of the object's metadata, spec or status. */
#define SET_METADATA(tree, object, path, value)                                                    \
    object_edit_set_in(tree, object, FIELD(Object.metadata), FIELD(path), value)
#define SET_SPEC(tree, object, path, value)                                                        \
    object_edit_set_in(tree, object, FIELD(Object.spec), FIELD(path), value)
#define SET_STATUS(tree, object, path, value)                                                      \
    object_edit_set_in(tree, object, FIELD(Object.status), FIELD(path), value)

/* Like SET_FIELD, but `value` is a pointer, and NULL leaves the object unchanged. */
#define SET_OPTIONAL(tree, object, path, value)                                                    \
    object_edit_set_optional(tree, object, FIELD(path), value)

/* The functions behind the macros. */
void object_edit_set_in(
    struct tree *tree, struct doc *object, field_id section, field_id field, struct doc value);
void object_edit_set_optional(
    struct tree *tree, struct doc *object, field_id field, const struct doc *value);

/* Set a field to a container, or remove the field if the container is empty. */
void object_edit_set_or_remove(
    struct tree *tree, struct doc *object, field_id field, struct doc container);

/* Set `key` in a map field of `object`, such as ObjectMeta.labels. */
void object_edit_set_entry(
    struct tree *tree, struct doc *object, field_id map, const char *key, struct doc value);

/* Append a finalizer, even if the object already has it. */
void object_edit_add_finalizer(struct tree *tree, struct doc *object, const char *name);

/* Remove a finalizer. The list is set even if it becomes empty. */
void object_edit_remove_finalizer(struct tree *tree, struct doc *object, const char *name);

/* Return the object's finalizers other than `name`. */
struct doc object_edit_other_finalizers(
    struct tree *tree, const struct doc *object, const char *name);
bool object_edit_has_finalizer(const struct doc *object, const char *name);

/* Build an array with one element, or an object with one field. */
struct doc object_edit_list_of(struct tree *tree, struct doc element);
struct doc object_edit_wrap(struct tree *tree, field_id field, struct doc value);

/* Build a NodeSelector that requires `key` to be `value`. `list` is NodeSelectorTerm.matchFields
 * or NodeSelectorTerm.matchExpressions. */
struct doc object_edit_node_selector(
    struct tree *tree, field_id list, const char *key, struct doc value);

#endif
