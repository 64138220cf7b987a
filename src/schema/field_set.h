/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sets of fields of an object, in the form in which Kubernetes keeps them (FieldsV1).
 *
 * A set is an object whose members name what stands below: "f:NAME" a field or the key of a map,
 * "k:{KEYS}" the element of a list that these keys tell apart, "v:VALUE" the element of a set, each
 * with the set of what is below it. What has nothing below it is in the set itself; so is what has
 * a member "." (Kubernetes, "Server-Side Apply"; structured-merge-diff, fieldpath).
 *
 * Owner    what comes out belongs to the arena and shares what did not change.
 * Limit    the nesting of documents; the arena's.
 * Thread   any: pure functions.
 */
#ifndef SCHEMA_FIELD_SET_H
#define SCHEMA_FIELD_SET_H

#include "schema/schema.h"
#include "schema/tree.h"

/* A set while it is built: what is below a place, and whether the place itself is in it. */
struct field_node {
    struct doc below; /* An object. */
    bool is_member;
};

struct field_node field_node_empty(void);
bool field_node_is_empty(const struct field_node *node);

/* Put what `node` says under `key`; nothing where it is empty. `key` stays where it is. */
void field_node_add(
    struct tree *tree, struct field_node *above, struct bytes key, const struct field_node *node);

/* Whether `text` is a set. */
bool field_set_is_valid(const struct doc *set);

bool field_set_is_empty(const struct doc *set);

/* What is in either, in both, or in `a` alone. Failures of memory stick in the tree. */
struct doc field_set_union(struct tree *tree, const struct doc *a, const struct doc *b);
struct doc field_set_intersection(struct tree *tree, const struct doc *a, const struct doc *b);
struct doc field_set_difference(struct tree *tree, const struct doc *a, const struct doc *b);

/* The places in the set as texts, ".spec.containers[name=\"c\"].image": appended to the array
 * `paths`. */
void field_set_paths(struct tree *tree, const struct doc *set, struct doc *paths);

/* -- How a value is taken apart ---------------------------------------------------------------- */

enum field_form {
    FIELD_LEAF,   /* As a whole: scalars, atomic lists, maps and structures. */
    FIELD_STRUCT, /* By its fields. */
    FIELD_MAP,    /* By its keys. */
    FIELD_KEYED,  /* By elements with keys. */
    FIELD_SET     /* By elements that are told apart by their values. */
};

struct field_shape {
    enum field_form form;
    const struct schema_struct *object; /* Of FIELD_STRUCT. */
    const struct schema_field *field;   /* Of the others; NULL where nothing is known. */
};

struct field_shape field_shape_of_struct(const struct schema_struct *object);
struct field_shape field_shape_of(const struct schema_field *field);

/* Of the member `key` of a FIELD_STRUCT or FIELD_MAP. False: the structure has no such field. */
bool field_shape_below(
    const struct field_shape *shape, struct bytes key, struct field_shape *out_below);

/* Whether a member that field_shape_below() accepts is a field of a structure, as opposed to the
 * key of a map or a preserved unknown field. */
bool field_shape_declares(const struct field_shape *shape, struct bytes key);

/* Whether `value` is the container that the shape takes apart. In a custom resource it may not be.
 */
bool field_shape_fits(const struct field_shape *shape, const struct doc *value);

/* Of the elements of a FIELD_KEYED or FIELD_SET. */
struct field_shape field_shape_of_element(const struct field_shape *shape);

/* "f:" and the key. */
struct bytes field_key_of_name(struct tree *tree, struct bytes name);

/* What names an element of a FIELD_KEYED or FIELD_SET list: keys that are missing count as their
 * defaults. */
struct bytes field_key_of_element(
    struct tree *tree, const struct field_shape *shape, const struct doc *element);

#endif
