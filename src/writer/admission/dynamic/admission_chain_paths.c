/* SPDX-License-Identifier: Apache-2.0 */
/* The paths at which two versions of an object differ. */
#include "base/check.h"
#include "base/text.h"
#include "writer/admission/dynamic/admission_chain.h"

struct walk {
    struct tree *tree;
    struct doc paths;
};

static struct bytes below(struct tree *tree, struct bytes path, struct bytes key)
{
    uint8_t *text = arena_alloc_text(tree->arena, path.size + 1 + 2 * key.size);
    size_t size = path.size;

    if (text == NULL) {
        tree->err = ERR_NO_MEMORY;
        return path;
    }
    memcpy(text, path.base, path.size);
    text[size++] = '/';
    for (size_t i = 0; i < key.size; i++) {
        bool is_escaped = key.base[i] == '~' || key.base[i] == '/';

        text[size++] = is_escaped ? '~' : key.base[i];
        if (is_escaped) {
            text[size++] = key.base[i] == '~' ? '0' : '1';
        }
    }
    return bytes_of(text, size);
}

static void compare(
    struct walk *walk, struct bytes path, const struct doc *before, const struct doc *after);

static void descend(struct walk *walk, struct bytes path, struct bytes key,
    const struct doc *before, const struct doc *after)
{
    if (walk->paths.count < ADMISSION_CHAIN_PATHS_MAX && !doc_is_equal(before, after)) {
        compare(walk, below(walk->tree, path, key), before, after);
    }
}

/* Skip the common suffix of the two lists, then compare the remaining elements by index. */
static void compare_lists(
    struct walk *walk, struct bytes path, const struct doc *before, const struct doc *after)
{
    uint32_t old_count = before->count, count = after->count;

    CHECK(count >= old_count);
    while (old_count > 0 &&
           doc_is_equal(&before->elements[old_count - 1], &after->elements[count - 1])) {
        old_count--;
        count--;
    }
    for (uint32_t i = 0; i < count && walk->paths.count < ADMISSION_CHAIN_PATHS_MAX; i++) {
        descend(walk, path, text_format(walk->tree->arena, "%u", i),
            i < old_count ? &before->elements[i] : NULL, &after->elements[i]);
    }
}

/* The depth of decoded documents is bounded, and so is this recursion. */
static void compare(
    struct walk *walk, struct bytes path, const struct doc *before, const struct doc *after)
{
    bool is_alike = before != NULL && after != NULL && before->type == after->type;

    if (is_alike && after->type == DOC_ARRAY && after->count >= before->count) {
        compare_lists(walk, path, before, after);
    } else if (is_alike && after->type == DOC_OBJECT) {
        for (uint32_t i = 0; i < after->count; i++) {
            struct bytes key = doc_key(&after->members[i]);

            descend(walk, path, key, doc_get(before, key), &after->members[i].value);
        }
        for (uint32_t i = 0; i < before->count; i++) {
            struct bytes key = doc_key(&before->members[i]);

            if (doc_get(after, key) == NULL) {
                descend(walk, path, key, &before->members[i].value, NULL);
            }
        }
    } else {
        tree_append(walk->tree, &walk->paths, doc_string(path));
    }
}

struct doc admission_chain_paths(
    struct tree *tree, const struct doc *before, const struct doc *after)
{
    struct walk walk = {.tree = tree, .paths = doc_array()};

    compare(&walk, bytes_of_string(""), before, after);
    CHECK(walk.paths.count <= ADMISSION_CHAIN_PATHS_MAX);
    return walk.paths;
}
