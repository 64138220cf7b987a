/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Orders the fields of a diff by their importance to a reader.
 */
#include "history/diff/diff.h"

#include "base/check.h"
#include "base/text.h"

enum rank { RANK_CONTENT, RANK_METADATA, RANK_BOOKKEEPING, RANKS };

static enum rank rank_of(const struct diff_field *field)
{
    if (text_begins(field->path, "metadata.annotations") ||
        text_begins(field->path, "metadata.finalizers")) {
        return RANK_BOOKKEEPING;
    }
    return text_begins(field->path, "metadata.") ? RANK_METADATA : RANK_CONTENT;
}

void diff_put_metadata_last(struct tree *tree, struct diff *diff)
{
    struct diff_field *ordered;
    uint32_t count = 0;

    if (diff->count < 2 || tree->err != ERR_OK) {
        return;
    }
    ordered = arena_alloc_array(tree->arena, diff->count, sizeof *ordered);
    if (ordered == NULL) {
        tree->err = ERR_NO_MEMORY;
        return;
    }
    for (int rank = 0; rank < RANKS; rank++) {
        for (uint32_t i = 0; i < diff->count; i++) {
            if ((int)rank_of(&diff->fields[i]) == rank) {
                ordered[count++] = diff->fields[i];
            }
        }
    }
    CHECK(count == diff->count);
    diff->fields = ordered;
    diff->capacity = count;
}

bool diff_is_bookkeeping(const struct diff *diff)
{
    for (uint32_t i = 0; i < diff->count; i++) {
        if (rank_of(&diff->fields[i]) != RANK_BOOKKEEPING) {
            return false;
        }
    }
    return true;
}
