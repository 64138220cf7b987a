/* SPDX-License-Identifier: Apache-2.0 */
#include "history/diff/diff_patch.h"

#include "base/auto.h"
#include "base/buffer.h"
#include "base/text.h"
#include "history/diff/diff_shape.h"
#include "schema/places.h"

enum { POINTER_MAX = 1 << 20 };

struct patching {
    struct tree *tree;
    struct doc patch;
    struct buffer *pointer; /* Where the walk is. */
};

/* -- Places ------------------------------------------------------------------------------------ */

static void append(struct patching *patching, const char *text, size_t size)
{
    enum err err = buffer_append(patching->pointer, text, size);

    patching->tree->err = patching->tree->err == ERR_OK ? err : patching->tree->err;
}

/* Go down by one step; returns where to go back to. */
static size_t enter(struct patching *patching, struct bytes name)
{
    size_t before = patching->pointer->size;

    append(patching, "/", 1);
    for (size_t i = 0; i < name.size; i++) {
        const char *byte = (const char *)&name.base[i];
        if (*byte == '~' || *byte == '/') {
            append(patching, *byte == '~' ? "~0" : "~1", 2);
        } else {
            append(patching, byte, 1);
        }
    }
    return before;
}

static size_t enter_place(struct patching *patching, uint32_t place)
{
    return enter(patching, text_format(patching->tree->arena, "%u", place));
}

static void leave(struct patching *patching, size_t before)
{
    patching->pointer->size = before;
}

/* `value` may be NULL: the operation has none. */
static void add(struct patching *patching, const char *verb, const struct doc *value)
{
    struct tree *tree = patching->tree;
    struct doc operation = doc_object();

    tree_set(tree, &operation, "op", doc_text(verb));
    tree_set(tree, &operation, "path", tree_copy_text(tree, buffer_bytes(patching->pointer)));
    if (value != NULL) {
        tree_set(tree, &operation, "value", *value);
    }
    tree_append(tree, &patching->patch, operation);
}

/* -- The walk ---------------------------------------------------------------------------------- */

static void compare(struct patching *patching, const struct field_shape *shape,
    const struct doc *before, const struct doc *after);

static void compare_members(struct patching *patching, const struct field_shape *shape,
    const struct doc *before, const struct doc *after)
{
    for (uint32_t i = 0; i < before->count; i++) {
        struct bytes key = doc_key(&before->members[i]);
        if (doc_get(after, key) == NULL) {
            size_t above = enter(patching, key);
            add(patching, "remove", NULL);
            leave(patching, above);
        }
    }
    for (uint32_t i = 0; i < after->count; i++) {
        struct bytes key = doc_key(&after->members[i]);
        const struct doc *old = doc_get(before, key);
        size_t above = enter(patching, key);
        if (old == NULL) {
            add(patching, "add", &after->members[i].value);
        } else {
            struct field_shape below = diff_shape_below(shape, key);
            compare(patching, &below, old, &after->members[i].value);
        }
        leave(patching, above);
    }
}

/* Test the keys of an element, so that no other one is changed in its place. */
static void test_keys(
    struct patching *patching, const struct field_shape *shape, const struct doc *element)
{
    const char *const *keys = diff_shape_keys(shape);

    for (unsigned i = 0; keys != NULL && keys[i] != NULL; i++) {
        struct bytes key = bytes_of_string(keys[i]);
        const struct doc *value = doc_get(element, key);
        size_t above = enter(patching, key);
        if (value != NULL) {
            add(patching, "test", value);
        }
        leave(patching, above);
    }
}

/* Elements that are in both lists, at the same places; what is new or gone stands behind them. */
static bool is_in_place(struct tree *tree, const struct field_shape *shape,
    const struct doc *before, const struct doc *after)
{
    struct diff_element *old = diff_shape_elements(tree, shape, before);
    struct diff_element *new = diff_shape_elements(tree, shape, after);
    uint32_t shorter = before->count < after->count ? before->count : after->count;

    for (uint32_t i = 0; i < shorter; i++) {
        if (old == NULL || new == NULL || !bytes_are_equal(old[i].name, new[i].name)) {
            return false;
        }
    }
    return shorter > 0;
}

static void compare_elements(struct patching *patching, const struct field_shape *shape,
    const struct doc *before, const struct doc *after)
{
    struct field_shape below = diff_shape_of_element(shape);

    for (uint32_t i = before->count; i > after->count; i--) {
        size_t above = enter_place(patching, i - 1);
        test_keys(patching, shape, &before->elements[i - 1]);
        add(patching, "remove", NULL);
        leave(patching, above);
    }
    for (uint32_t i = 0; i < after->count; i++) {
        size_t above =
            i < before->count ? enter_place(patching, i) : enter(patching, bytes_of_string("-"));
        if (i >= before->count) {
            add(patching, "add", &after->elements[i]);
        } else if (!doc_is_equal(&before->elements[i], &after->elements[i])) {
            test_keys(patching, shape, &before->elements[i]);
            compare(patching, &below, &before->elements[i], &after->elements[i]);
        }
        leave(patching, above);
    }
}

/* Recurses along documents, whose decoder has bounded their depth. */
static void compare(struct patching *patching, const struct field_shape *shape,
    const struct doc *before, const struct doc *after)
{
    bool has_members = shape->form == FIELD_STRUCT || shape->form == FIELD_MAP;

    if (has_members && before->type == DOC_OBJECT && after->type == DOC_OBJECT) {
        compare_members(patching, shape, before, after);
    } else if (shape->form == FIELD_KEYED && before->type == DOC_ARRAY &&
               after->type == DOC_ARRAY && diff_shape_keys(shape) != NULL &&
               is_in_place(patching->tree, shape, before, after)) {
        compare_elements(patching, shape, before, after);
    } else if (!doc_is_equal(before, after)) {
        add(patching, "replace", after);
    }
}

/* -- What a client may write ------------------------------------------------------------------- */

static bool is_wanted_metadata(const struct doc_member *member, void *context)
{
    static const char *const written[] = {
        "annotations", "finalizers", "labels", "ownerReferences", NULL};

    (void)context;
    return schema_list_has(written, doc_key(member));
}

static bool is_no_status(const struct doc_member *member, void *context)
{
    (void)context;
    return !text_is(doc_key(member), "status");
}

static struct doc writable(
    struct tree *tree, const struct schema_kind *kind, const struct doc *object)
{
    bool has_own_status =
        kind != NULL && schema_subresource_find(kind, bytes_of_string("status")) != NULL;
    struct doc part =
        has_own_status ? tree_filter(tree, object, is_no_status, NULL) : tree_shallow(tree, object);
    struct doc *metadata = tree_member(&part, "metadata");

    if (metadata != NULL && metadata->type == DOC_OBJECT) {
        *metadata = tree_filter(tree, metadata, is_wanted_metadata, NULL);
    }
    return part;
}

struct doc diff_patch(struct tree *tree, const struct schema_kind *kind, const struct doc *before,
    const struct doc *after, enum diff_patch_part part)
{
    AUTO(buffer_deinit) struct buffer pointer = {0};
    struct patching patching = {.tree = tree, .patch = doc_array(), .pointer = &pointer};
    struct field_shape shape = diff_shape_of_kind(kind);
    struct doc old = *before, new = *after;

    if (part == DIFF_PATCH_WRITABLE) {
        old = writable(tree, kind, before);
        new = writable(tree, kind, after);
    }
    buffer_init(&pointer, POINTER_MAX);
    compare(&patching, &shape, &old, &new);
    return patching.patch;
}
