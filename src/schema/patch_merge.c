/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/patch_merge.h"

#include "schema/tree.h"

struct frame {
    struct doc *target;      /* An object of the result's own. */
    const struct doc *patch; /* An object. */
    uint32_t next;           /* Its next member. */
};

/* An object of its own to merge into: what stays of one level, or a new one. */
static struct doc open_target(struct tree *tree, const struct doc *target, const struct doc *patch)
{
    return target != NULL && target->type == DOC_OBJECT ? tree_without_nulls(tree, target, patch)
                                                        : doc_object();
}

/* Recurses along the patch, whose decoder has bounded its depth. */
static struct doc without_null_members(struct tree *tree, const struct doc *value)
{
    struct doc made = value->type == DOC_OBJECT ? tree_without_nulls(tree, value, value)
                                                : tree_shallow(tree, value);

    for (uint32_t i = 0; tree->err == ERR_OK && i < tree_count(&made); i++) {
        struct doc *child = made.type == DOC_ARRAY ? &made.elements[i] : &made.members[i].value;

        *child = without_null_members(tree, child);
    }
    return made;
}

/* Merge one member; where it is an object, say what to merge below it. */
static struct doc *merge_member(
    struct tree *tree, struct doc *target, const struct doc_member *member)
{
    struct bytes key = doc_key(member);

    if (member->value.type == DOC_NULL) {
        return NULL;
    }
    if (member->value.type != DOC_OBJECT) {
        tree_set_bytes(tree, target, key, without_null_members(tree, &member->value));
        return NULL;
    }
    tree_set_bytes(tree, target, key, open_target(tree, doc_get(target, key), &member->value));
    return tree->err == ERR_OK ? tree_member_bytes(target, key) : NULL;
}

enum err patch_merge(
    const struct doc *target, const struct doc *patch, struct arena *arena, struct doc *out_result)
{
    struct frame frames[DOC_DEPTH_MAX];
    struct doc result;
    struct tree tree;
    int depth = 0;

    tree_init(&tree, arena);
    if (patch->type != DOC_OBJECT) {
        *out_result = *patch;
        return ERR_OK;
    }
    result = open_target(&tree, target, patch);
    frames[depth++] = (struct frame){.target = &result, .patch = patch};
    while (tree.err == ERR_OK && depth > 0) {
        struct frame *frame = &frames[depth - 1];
        const struct doc_member *member;
        struct doc *below;

        if (frame->next == frame->patch->count) {
            depth--;
            continue;
        }
        member = &frame->patch->members[frame->next++];
        below = merge_member(&tree, frame->target, member);
        if (below != NULL) {
            if (depth == DOC_DEPTH_MAX) {
                return ERR_TOO_DEEP;
            }
            frames[depth++] = (struct frame){.target = below, .patch = &member->value};
        }
    }
    if (tree.err == ERR_OK) {
        *out_result = result;
    }
    return tree.err;
}
