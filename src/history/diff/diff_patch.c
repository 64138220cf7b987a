/* SPDX-License-Identifier: Apache-2.0 */
#include "history/diff/diff_patch.h"

#include "base/auto.h"
#include "base/buffer.h"
#include "base/check.h"
#include "base/text.h"
#include "history/diff/diff_shape.h"

enum { POINTER_MAX = 1 << 20 };

struct builder {
    struct tree *tree;
    struct doc patch;
    struct buffer *pointer; /* JSON pointer of the current value. */
};

/* -- JSON pointers ----------------------------------------------------------------------------- */

static void append(struct builder *builder, const char *text, size_t size)
{
    enum err err = buffer_append(builder->pointer, text, size);

    if (builder->tree->err == ERR_OK) {
        builder->tree->err = err;
    }
}

/* Append a segment to the pointer. Returns the previous size, for leave(). */
static size_t enter(struct builder *builder, struct bytes name)
{
    size_t before = builder->pointer->size;

    append(builder, "/", 1);
    for (size_t i = 0; i < name.size; i++) {
        const char *byte = (const char *)&name.base[i];
        if (*byte == '~' || *byte == '/') {
            append(builder, *byte == '~' ? "~0" : "~1", 2);
        } else {
            append(builder, byte, 1);
        }
    }
    return before;
}

static size_t enter_index(struct builder *builder, uint32_t index)
{
    return enter(builder, text_format(builder->tree->arena, "%u", index));
}

static void leave(struct builder *builder, size_t before)
{
    CHECK(before <= builder->pointer->size);
    builder->pointer->size = before;
}

/* `value` is NULL for an operation without one. */
static void add(struct builder *builder, const char *verb, const struct doc *value)
{
    struct tree *tree = builder->tree;
    struct doc operation = doc_object();

    tree_set(tree, &operation, "op", doc_text(verb));
    tree_set(tree, &operation, "path", tree_copy_text(tree, buffer_bytes(builder->pointer)));
    if (value != NULL) {
        tree_set(tree, &operation, "value", *value);
    }
    tree_append(tree, &builder->patch, operation);
}

/* -- The walk ---------------------------------------------------------------------------------- */

static void compare(struct builder *builder, const struct field_shape *shape,
    const struct doc *before, const struct doc *after);

static void compare_members(struct builder *builder, const struct field_shape *shape,
    const struct doc *before, const struct doc *after)
{
    for (uint32_t i = 0; i < before->count; i++) {
        struct bytes key = doc_key(&before->members[i]);
        if (doc_get(after, key) == NULL) {
            size_t above = enter(builder, key);
            add(builder, "remove", NULL);
            leave(builder, above);
        }
    }
    for (uint32_t i = 0; i < after->count; i++) {
        struct bytes key = doc_key(&after->members[i]);
        const struct doc *old = doc_get(before, key);
        size_t above = enter(builder, key);
        if (old == NULL) {
            add(builder, "add", &after->members[i].value);
        } else {
            struct field_shape below = diff_shape_below(shape, key);
            compare(builder, &below, old, &after->members[i].value);
        }
        leave(builder, above);
    }
}

/* Add test operations for an element's keys, so that the patch fails if another element has its
 * index. */
static void test_keys(
    struct builder *builder, const struct field_shape *shape, const struct doc *element)
{
    const char *const *keys = diff_shape_keys(shape);

    for (unsigned i = 0; keys != NULL && keys[i] != NULL; i++) {
        struct bytes key = bytes_of_string(keys[i]);
        const struct doc *value = doc_get(element, key);
        size_t above = enter(builder, key);
        if (value != NULL) {
            add(builder, "test", value);
        }
        leave(builder, above);
    }
}

/* Whether the lists have the same keys at the same indexes, so that elements were only added or
 * removed at the end. */
static bool are_aligned(struct tree *tree, const struct field_shape *shape,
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

static void compare_elements(struct builder *builder, const struct field_shape *shape,
    const struct doc *before, const struct doc *after)
{
    struct field_shape below = diff_shape_of_element(shape);

    for (uint32_t i = before->count; i > after->count; i--) {
        size_t above = enter_index(builder, i - 1);
        test_keys(builder, shape, &before->elements[i - 1]);
        add(builder, "remove", NULL);
        leave(builder, above);
    }
    for (uint32_t i = 0; i < after->count; i++) {
        size_t above =
            i < before->count ? enter_index(builder, i) : enter(builder, bytes_of_string("-"));
        if (i >= before->count) {
            add(builder, "add", &after->elements[i]);
        } else if (!doc_is_equal(&before->elements[i], &after->elements[i])) {
            test_keys(builder, shape, &before->elements[i]);
            compare(builder, &below, &before->elements[i], &after->elements[i]);
        }
        leave(builder, above);
    }
}

/* DOC_DEPTH_MAX bounds the recursion. */
static void compare(struct builder *builder, const struct field_shape *shape,
    const struct doc *before, const struct doc *after)
{
    bool has_members = shape->form == FIELD_STRUCT || shape->form == FIELD_MAP;

    if (has_members && before->type == DOC_OBJECT && after->type == DOC_OBJECT) {
        compare_members(builder, shape, before, after);
    } else if (shape->form == FIELD_KEYED && before->type == DOC_ARRAY &&
               after->type == DOC_ARRAY && diff_shape_keys(shape) != NULL &&
               are_aligned(builder->tree, shape, before, after)) {
        compare_elements(builder, shape, before, after);
    } else if (!doc_is_equal(before, after)) {
        add(builder, "replace", after);
    }
}

/* -- Client-writable fields -------------------------------------------------------------------- */

static bool is_writable_metadata(const struct doc_member *member, void *context)
{
    static const char *const written[] = {
        "annotations", "finalizers", "labels", "ownerReferences", NULL};

    (void)context;
    return schema_list_has(written, doc_key(member));
}

static bool is_not_status(const struct doc_member *member, void *context)
{
    (void)context;
    return !text_is(doc_key(member), "status");
}

static struct doc writable(
    struct tree *tree, const struct schema_kind *kind, const struct doc *object)
{
    bool has_own_status =
        kind != NULL && schema_subresource_find(kind, bytes_of_string("status")) != NULL;
    struct doc part = has_own_status ? tree_filter(tree, object, is_not_status, NULL)
                                     : tree_shallow(tree, object);
    struct doc *metadata = tree_member(&part, "metadata");

    if (metadata != NULL && metadata->type == DOC_OBJECT) {
        *metadata = tree_filter(tree, metadata, is_writable_metadata, NULL);
    }
    return part;
}

struct doc diff_patch(struct tree *tree, const struct schema_kind *kind, const struct doc *before,
    const struct doc *after, enum diff_patch_part part)
{
    AUTO(buffer_deinit) struct buffer pointer = {0};
    struct builder builder = {.tree = tree, .patch = doc_array(), .pointer = &pointer};
    struct field_shape shape = diff_shape_of_kind(kind);
    struct doc old = *before, new = *after;

    if (part == DIFF_PATCH_WRITABLE) {
        old = writable(tree, kind, before);
        new = writable(tree, kind, after);
    }
    buffer_init(&pointer, POINTER_MAX);
    compare(&builder, &shape, &old, &new);
    CHECK(pointer.size == 0);
    return builder.patch;
}
