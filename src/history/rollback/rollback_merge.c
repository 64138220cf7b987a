/* SPDX-License-Identifier: Apache-2.0 */
#include "history/rollback/rollback_merge.h"

#include "base/check.h"

/* The same field in the three documents; NULL where it is missing. */
struct versions {
    const struct doc *before, *after, *now;
};

static bool are_of(enum doc_type type, const struct versions *at)
{
    return at->before != NULL && at->after != NULL && at->now != NULL && at->before->type == type &&
           at->after->type == type && at->now->type == type;
}

static struct versions member_of(const struct versions *at, struct bytes key)
{
    return (struct versions){.before = doc_get(at->before, key),
        .after = doc_get(at->after, key),
        .now = doc_get(at->now, key)};
}

static struct doc merge(
    struct tree *tree, const struct versions *at, unsigned depth, bool *partial);

/* Whether the field is a map of unrelated entries, for which missing and empty are the same. */
static bool is_open_map(struct bytes key)
{
    return tree_is_word(key, "labels") || tree_is_word(key, "annotations") ||
           tree_is_word(key, "data");
}

static void merge_member(struct tree *tree, const struct versions *at, struct bytes key,
    unsigned depth, struct doc *merged, bool *partial)
{
    struct versions below = member_of(at, key);
    const struct doc empty = doc_object();
    bool is_map = is_open_map(key) && tree_count(below.now) > 0 && below.now->type == DOC_OBJECT &&
                  !doc_is_equal(below.now, below.after);
    struct doc value;

    if (doc_is_equal(below.before, below.after)) {
        return;
    }
    if (is_map) {
        below.before = below.before != NULL ? below.before : &empty;
        below.after = below.after != NULL ? below.after : &empty;
    }
    value = merge(tree, &below, depth, partial);
    if (value.type == DOC_NULL || (is_map && tree_count(&value) == 0)) {
        (void)doc_object_remove(merged, key);
    } else {
        tree_set_bytes(tree, merged, key, value);
    }
}

static struct doc merge_members(
    struct tree *tree, const struct versions *at, unsigned depth, bool *partial)
{
    struct doc merged = tree_shallow(tree, at->now);

    for (uint32_t i = 0; i < at->before->count; i++) {
        merge_member(tree, at, doc_key(&at->before->members[i]), depth, &merged, partial);
    }
    for (uint32_t i = 0; i < at->after->count; i++) {
        struct bytes key = doc_key(&at->after->members[i]);
        if (doc_get(at->before, key) == NULL) {
            merge_member(tree, at, key, depth, &merged, partial);
        }
    }
    return merged;
}

/* Lists of unchanged length are merged element by element. */
static struct doc merge_elements(
    struct tree *tree, const struct versions *at, unsigned depth, bool *partial)
{
    struct doc merged = doc_array();

    CHECK(at->before->count == at->now->count);
    CHECK(at->after->count == at->now->count);
    for (uint32_t i = 0; i < at->now->count; i++) {
        struct versions below = {.before = &at->before->elements[i],
            .after = &at->after->elements[i],
            .now = &at->now->elements[i]};
        tree_append(tree, &merged, merge(tree, &below, depth, partial));
    }
    return merged;
}

static struct doc merge(struct tree *tree, const struct versions *at, unsigned depth, bool *partial)
{
    if (doc_is_equal(at->now, at->after)) {
        return at->before == NULL ? doc_null() : *at->before;
    }
    if (!doc_is_equal(at->before, at->after) && depth > 0 && are_of(DOC_OBJECT, at)) {
        return merge_members(tree, at, depth - 1, partial);
    }
    if (!doc_is_equal(at->before, at->after) && depth > 0 && are_of(DOC_ARRAY, at) &&
        at->before->count == at->now->count && at->after->count == at->now->count) {
        return merge_elements(tree, at, depth - 1, partial);
    }
    *partial =
        *partial || (!doc_is_equal(at->before, at->after) && !doc_is_equal(at->before, at->now));
    return at->now == NULL ? doc_null() : *at->now;
}

struct doc rollback_merge(struct tree *tree, const struct doc *before, const struct doc *after,
    const struct doc *now, bool *out_is_partial)
{
    struct versions at = {.before = before, .after = after, .now = now};

    *out_is_partial = false;
    return merge(tree, &at, DOC_DEPTH_MAX, out_is_partial);
}
