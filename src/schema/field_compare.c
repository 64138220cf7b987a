/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/field_compare.h"

#include <stdlib.h>

#include "base/doc_fast.h"
#include "base/text.h"

/* -- Elements of lists by their names -----------------------------------------------------------
 */

struct element {
    struct bytes key;
    const struct doc *value;
    uint32_t place;
};

struct elements {
    struct element *items; /* Sorted by key, then by place. */
    uint32_t count;
};

static int compare_elements(const void *a, const void *b)
{
    const struct element *left = a;
    const struct element *right = b;
    int order = bytes_compare(left->key, right->key);

    return order != 0 ? order : (left->place > right->place) - (left->place < right->place);
}

static struct elements sort_elements(
    struct tree *tree, const struct field_shape *shape, const struct doc *list)
{
    struct elements elements = {0};
    uint32_t count = list != NULL && list->type == DOC_ARRAY ? list->count : 0;

    elements.items = arena_alloc_array(tree->arena, count + 1, sizeof *elements.items);
    if (elements.items == NULL) {
        tree->err = tree->err == ERR_OK ? ERR_NO_MEMORY : tree->err;
        return elements;
    }
    for (uint32_t i = 0; i < count; i++) {
        elements.items[i] =
            (struct element){.key = field_key_of_element(tree, shape, &list->elements[i]),
                .value = &list->elements[i],
                .place = i};
    }
    elements.count = count;
    if (count > 1) {
        qsort(elements.items, count, sizeof *elements.items, compare_elements);
    }
    return elements;
}

/* How many of them have the key of the first. */
static uint32_t run_of(const struct element *items, uint32_t count)
{
    uint32_t size = count > 0 ? 1 : 0;

    while (size < count && bytes_are_equal(items[size].key, items[0].key)) {
        size++;
    }
    return size;
}

/* -- Differences --------------------------------------------------------------------------------
 */

enum { ADDED, MODIFIED, REMOVED, NODES };

static void compare(struct tree *tree, const struct field_shape *shape, const struct doc *before,
    const struct doc *after, struct field_node out[NODES]);

static void compare_leaf(
    const struct doc *before, const struct doc *after, struct field_node out[NODES])
{
    if (before == NULL) {
        out[ADDED].is_member = true;
    } else if (after == NULL) {
        out[REMOVED].is_member = true;
    } else if (!doc_is_equal(before, after)) {
        out[MODIFIED].is_member = true;
    }
}

static void compare_below(struct tree *tree, const struct field_shape *shape, struct bytes key,
    const struct doc *before, const struct doc *after, struct field_node out[NODES])
{
    struct field_node below[NODES];

    if (before == NULL && shape->form == FIELD_LEAF) {
        if (tree->err == ERR_OK) {
            tree->err = doc_object_add(&out[ADDED].below, tree->arena, key, doc_object());
        }
        return;
    }
    below[ADDED] = below[MODIFIED] = below[REMOVED] = field_node_empty();
    compare(tree, shape, before, after, below);
    field_node_add(tree, &out[ADDED], key, &below[ADDED]);
    if (before != NULL) {
        field_node_add(tree, &out[MODIFIED], key, &below[MODIFIED]);
        field_node_add(tree, &out[REMOVED], key, &below[REMOVED]);
    }
}

static void compare_members(struct tree *tree, const struct field_shape *shape,
    const struct doc *before, const struct doc *after, struct field_node out[NODES])
{
    struct field_shape below;

    for (uint32_t i = 0; before != NULL && before->type == DOC_OBJECT && i < before->count; i++) {
        struct bytes key = doc_key(&before->members[i]);
        const struct doc *other = doc_get(after, key);
        bool is_same = other != NULL && doc_is_equal(&before->members[i].value, other);
        if (!is_same && field_shape_below(shape, key, &below)) {
            compare_below(
                tree, &below, field_key_of_name(tree, key), &before->members[i].value, other, out);
        }
    }
    for (uint32_t i = 0; after != NULL && after->type == DOC_OBJECT && i < after->count; i++) {
        struct bytes key = doc_key(&after->members[i]);
        if ((before == NULL || doc_get(before, key) == NULL) &&
            field_shape_below(shape, key, &below)) {
            compare_below(
                tree, &below, field_key_of_name(tree, key), NULL, &after->members[i].value, out);
        }
    }
}

/* Elements of the same name on both sides. Several with one name count as one value without fields,
 * which a single element replaces as if it were new (structured-merge-diff, visitListItems in
 * typed/compare.go). */
static void compare_runs(struct tree *tree, const struct field_shape *shape, struct bytes key,
    const struct elements *before, const struct elements *after, struct field_node out[NODES])
{
    struct field_shape below = field_shape_of_element(shape);
    struct field_node node[NODES] = {field_node_empty(), field_node_empty(), field_node_empty()};
    const struct doc *old = before->count == 1 ? before->items[0].value : NULL;
    const struct doc *new = after->count == 1 ? after->items[0].value : NULL;
    bool is_same = before->count == after->count;

    if (before->count <= 1 && after->count <= 1) {
        compare_below(tree, &below, key, old, new, out);
        return;
    }
    if (old != NULL || new != NULL) {
        compare(tree, &below, old, new, node);
    }
    for (uint32_t i = 0; is_same && i < before->count; i++) {
        is_same = doc_is_equal(before->items[i].value, after->items[i].value);
    }
    node[ADDED].is_member |= before->count <= 1;
    node[REMOVED].is_member |= after->count <= 1;
    node[MODIFIED].is_member = before->count > 1 && after->count > 1 && !is_same;
    for (unsigned i = 0; i < NODES; i++) {
        field_node_add(tree, &out[i], key, &node[i]);
    }
}

static void compare_lists(struct tree *tree, const struct field_shape *shape,
    const struct doc *before, const struct doc *after, struct field_node out[NODES])
{
    struct elements left = sort_elements(tree, shape, before);
    struct elements right = sort_elements(tree, shape, after);

    while (tree->err == ERR_OK && left.count + right.count > 0) {
        int order = left.count == 0    ? 1
                    : right.count == 0 ? -1
                                       : bytes_compare(left.items[0].key, right.items[0].key);
        struct elements a = {
            .items = left.items, .count = order <= 0 ? run_of(left.items, left.count) : 0};
        struct elements b = {
            .items = right.items, .count = order >= 0 ? run_of(right.items, right.count) : 0};
        compare_runs(tree, shape, order <= 0 ? left.items[0].key : right.items[0].key, &a, &b, out);
        left = (struct elements){.items = left.items + a.count, .count = left.count - a.count};
        right = (struct elements){.items = right.items + b.count, .count = right.count - b.count};
    }
}

/* Recurses along the structures: SCHEMA_DEPTH_MAX. */
static void compare(struct tree *tree, const struct field_shape *shape, const struct doc *before,
    const struct doc *after, struct field_node out[NODES])
{
    bool is_empty = tree_count(before) == 0 && tree_count(after) == 0;

    if (shape->form == FIELD_LEAF || is_empty) {
        compare_leaf(before, after, out);
        return;
    }
    if (shape->form == FIELD_STRUCT || shape->form == FIELD_MAP) {
        compare_members(tree, shape, before, after, out);
    } else {
        compare_lists(tree, shape, before, after, out);
    }
    out[ADDED].is_member = before == NULL;
    out[REMOVED].is_member = after == NULL;
    /* A value of another type, which a custom resource may have, counts as a whole. */
    if (before != NULL && after != NULL && before->type != DOC_NULL && after->type != DOC_NULL &&
        !(field_shape_fits(shape, before) && field_shape_fits(shape, after))) {
        compare_leaf(before, after, out);
    }
}

void field_compare(struct tree *tree, const struct schema_struct *object, const struct doc *before,
    const struct doc *after, struct field_comparison *out_comparison)
{
    struct field_shape shape = field_shape_of_struct(object);
    struct field_node nodes[NODES] = {field_node_empty(), field_node_empty(), field_node_empty()};

    compare(tree, &shape, before, after, nodes);
    *out_comparison = (struct field_comparison){.added = nodes[ADDED].below,
        .modified = nodes[MODIFIED].below,
        .removed = nodes[REMOVED].below};
}

/* -- What is said -------------------------------------------------------------------------------
 */

struct saying {
    struct tree *tree;
    struct error *error;
    enum err err; /* ERR_DUPLICATE. */
};

/* The way to a value: each step has the one above. */
struct trail {
    const struct trail *above; /* NULL for the object itself. */
    struct bytes key;          /* As in a set. */
};

/* As field_set_paths() has it: ".spec.containers[name=\"c\"]". Recurses along the trail. */
static struct bytes trail_text(struct tree *tree, const struct trail *trail)
{
    struct doc set = doc_object(), paths = doc_array();

    if (trail == NULL) {
        return bytes_of(NULL, 0);
    }
    tree_set_bytes(tree, &set, trail->key, doc_object());
    field_set_paths(tree, &set, &paths);
    return text_format(tree->arena, "%.*s%.*s", TEXT_OF(trail_text(tree, trail->above)),
        TEXT_OF(paths.count == 0 ? bytes_of(NULL, 0) : doc_bytes(&paths.elements[0])));
}

static void collect(struct saying *saying, const struct field_shape *shape, const struct doc *doc,
    const struct trail *trail, struct field_node *out);

static void collect_members(struct saying *saying, const struct field_shape *shape,
    const struct doc *doc, const struct trail *trail, struct field_node *out)
{
    for (uint32_t i = 0; doc->type == DOC_OBJECT && i < doc->count; i++) {
        const struct doc *value = &doc->members[i].value;
        struct bytes name = doc_key(&doc->members[i]);
        struct field_node node = field_node_empty();
        struct trail next = {.above = trail, .key = field_key_of_name(saying->tree, name)};
        struct field_shape below;
        if (!field_shape_below(shape, name, &below)) {
            continue;
        }
        collect(saying, &below, value, &next, &node);
        node.is_member = node.is_member || value->type == DOC_NULL ||
                         (value->type == DOC_OBJECT && value->count == 0) ||
                         !field_shape_declares(shape, name);
        field_node_add(saying->tree, out, next.key, &node);
    }
}

static void collect_elements(struct saying *saying, const struct field_shape *shape,
    const struct doc *doc, const struct trail *trail, struct field_node *out)
{
    struct field_shape below = field_shape_of_element(shape);

    for (uint32_t i = 0; doc->type == DOC_ARRAY && i < doc->count; i++) {
        struct trail next = {
            .above = trail, .key = field_key_of_element(saying->tree, shape, &doc->elements[i])};
        struct field_node node = field_node_empty();
        if (doc_get(&out->below, next.key) != NULL && saying->err == ERR_OK) {
            struct trail last = {.key = next.key};
            saying->err = error_set(saying->error, ERR_DUPLICATE,
                "%.*s: duplicate entries for key %.*s", TEXT_OF(trail_text(saying->tree, trail)),
                TEXT_OF(trail_text(saying->tree, &last)));
            return;
        }
        collect(saying, &below, &doc->elements[i], &next, &node);
        node.is_member = true;
        field_node_add(saying->tree, out, next.key, &node);
    }
}

/* Recurses along the structures: SCHEMA_DEPTH_MAX. */
static void collect(struct saying *saying, const struct field_shape *shape, const struct doc *doc,
    const struct trail *trail, struct field_node *out)
{
    if (!field_shape_fits(shape, doc)) {
        out->is_member = true;
    } else if (shape->form == FIELD_STRUCT || shape->form == FIELD_MAP) {
        collect_members(saying, shape, doc, trail, out);
    } else {
        collect_elements(saying, shape, doc, trail, out);
    }
}

enum err field_set_of(struct tree *tree, const struct schema_struct *object, const struct doc *doc,
    struct doc *out_set, struct error *error)
{
    struct saying saying = {.tree = tree, .error = error};
    struct field_shape shape = field_shape_of_struct(object);
    struct field_node node = field_node_empty();

    collect(&saying, &shape, doc, NULL, &node);
    if (tree->err != ERR_OK) {
        return tree->err;
    }
    *out_set = node.below;
    return saying.err;
}
