/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/tree.h"

#include "base/text.h"

void tree_init(struct tree *tree, struct arena *arena)
{
    *tree = (struct tree){.arena = arena, .err = ERR_OK};
}

void tree_set_bytes(struct tree *tree, struct doc *object, struct bytes key, struct doc value)
{
    if (tree->err == ERR_OK) {
        tree->err = doc_object_set(object, tree->arena, key, value);
    }
}

void tree_append(struct tree *tree, struct doc *array, struct doc value)
{
    if (tree->err == ERR_OK) {
        tree->err = doc_array_append(array, tree->arena, value);
    }
}

void tree_set_some(struct tree *tree, struct doc *object, const char *key, struct bytes text)
{
    if (text.size > 0) {
        tree_set(tree, object, key, doc_string(text));
    }
}

struct doc tree_format(struct tree *tree, const char *format, ...)
{
    struct bytes text = {0};
    va_list arguments;

    if (tree->err == ERR_OK) {
        va_start(arguments, format);
        tree->err = text_vformat(tree->arena, &text, format, arguments);
        va_end(arguments);
    }
    return tree->err == ERR_OK ? doc_string(text) : doc_null();
}

struct doc tree_copy_text(struct tree *tree, struct bytes text)
{
    uint8_t *copy = tree->err == ERR_OK ? arena_copy(tree->arena, text) : NULL;

    if (copy == NULL && tree->err == ERR_OK) {
        tree->err = arena_refusal(tree->arena, text.size);
    }
    return copy == NULL ? doc_null() : doc_string(bytes_of(copy, text.size));
}

struct doc tree_strings(struct tree *tree, const char *const *list)
{
    struct doc array = doc_array();

    for (; *list != NULL; list++) {
        tree_append(tree, &array, doc_text(*list));
    }
    return array;
}

struct doc tree_shallow(struct tree *tree, const struct doc *doc)
{
    struct doc copy = doc_array();
    uint32_t duplicate;

    if (doc == NULL) {
        return doc_object();
    }
    if (doc->type == DOC_OBJECT) {
        copy = doc_object();
        if (tree->err == ERR_OK && doc->count > DOC_SMALL_MAX) {
            tree->err = doc_object_make(tree->arena, doc->members, doc->count, &copy, &duplicate);
        } else if (tree->err == ERR_OK && doc->count > 0) {
            /* A small object has no index, and the keys are known to be distinct. */
            tree->err = doc_object_alloc(tree->arena, doc->count, &copy);
            if (tree->err == ERR_OK) {
                memcpy(copy.members, doc->members, doc->count * sizeof *doc->members);
            }
        }
        return copy;
    }
    if (doc->type != DOC_ARRAY) {
        return *doc;
    }
    for (uint32_t i = 0; tree->err == ERR_OK && i < doc->count; i++) {
        tree_append(tree, &copy, doc->elements[i]);
    }
    return copy;
}

struct doc tree_filter(struct tree *tree, const struct doc *object,
    bool (*is_wanted)(const struct doc_member *member, void *context), void *context)
{
    struct doc_member *kept = arena_alloc_array(tree->arena, object->count, sizeof *kept);
    struct doc copy = doc_object();
    uint32_t duplicate, count = 0;

    if (kept == NULL && tree->err == ERR_OK) {
        tree->err = arena_refusal(tree->arena, object->count * sizeof *kept);
    }
    for (uint32_t i = 0; tree->err == ERR_OK && i < object->count; i++) {
        if (is_wanted(&object->members[i], context)) {
            kept[count++] = object->members[i];
        }
    }
    if (tree->err == ERR_OK) {
        tree->err = doc_object_make(tree->arena, kept, count, &copy, &duplicate);
    }
    return copy;
}

static bool is_not_null(const struct doc_member *member, void *context)
{
    const struct doc *value = doc_get(context, doc_key(member));

    return value == NULL || value->type != DOC_NULL;
}

struct doc tree_without_nulls(struct tree *tree, const struct doc *object, const struct doc *patch)
{
    struct doc nulls = *patch;

    return tree_filter(tree, object, is_not_null, &nulls);
}

struct doc *tree_member_bytes(struct doc *object, struct bytes key)
{
    const struct doc *value = doc_get(object, key);

    size_t offset =
        value == NULL ? 0 : (size_t)((const uint8_t *)value - (uint8_t *)object->members);

    /* The same place, through the pointer that may write. */
    return value == NULL ? NULL : &object->members[offset / sizeof *object->members].value;
}

struct doc *tree_object_in(struct tree *tree, struct doc *object, const char *key)
{
    struct doc *value = tree_member(object, key);

    if (value == NULL || value->type == DOC_NULL) {
        tree_set(tree, object, key, doc_object());
        value = tree->err == ERR_OK ? tree_member(object, key) : NULL;
    }
    return tree->err == ERR_OK ? value : NULL;
}

void tree_fill(struct tree *tree, struct doc *object, const char *key, const struct doc *from)
{
    struct doc given = from == NULL || from->type == DOC_NULL ? doc_object() : *from;
    struct doc *to;

    if (given.type != DOC_OBJECT) {
        tree->err = tree->err == ERR_OK ? ERR_MALFORMED : tree->err;
        return;
    }
    to = given.count > 0 ? tree_object_in(tree, object, key) : NULL;
    for (uint32_t i = 0; to != NULL && tree->err == ERR_OK && i < given.count; i++) {
        if (doc_get(to, doc_key(&given.members[i])) == NULL) {
            tree_set_bytes(tree, to, doc_key(&given.members[i]), given.members[i].value);
        }
    }
}

const struct doc *tree_at(const struct doc *doc, const char *path)
{
    const struct doc *value = doc == NULL ? NULL : doc_lookup(doc, path);

    return value == NULL || value->type == DOC_NULL ? NULL : value;
}

bool tree_has(const struct doc *array, const struct doc *element)
{
    for (uint32_t i = 0; i < tree_count(array) && array->type == DOC_ARRAY; i++) {
        if (doc_is_equal(&array->elements[i], element)) {
            return true;
        }
    }
    return false;
}
