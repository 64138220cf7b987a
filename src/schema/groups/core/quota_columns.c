/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/cell.h"

#include "base/auto.h"
#include "base/text.h"
#include "schema/field/field.h"

/* Print "pods: 1/2, secrets: 3/10", sorted by name, for either the limits or all other
 * resources. */
static struct doc format_usage(struct tree *tree, const struct doc *quota, bool is_of_limits)
{
    const struct doc *hard = GET(quota, ResourceQuota.status.hard),
                     *used = GET(quota, ResourceQuota.status.used);
    uint32_t count = tree_count(hard);
    uint32_t *order = count == 0 ? NULL : arena_alloc_array(tree->arena, count, sizeof *order);
    AUTO(buffer_deinit) struct buffer text = {.size_max = CELL_SIZE_MAX};

    if (order == NULL) {
        if (count > 0 && tree->err == ERR_OK) {
            tree->err = ERR_NO_MEMORY;
        }
        return doc_text("");
    }
    doc_members_sort(hard->members, count, order);
    for (uint32_t i = 0; i < count; i++) {
        const struct doc_member *member = &hard->members[order[i]];
        const struct doc *amount = doc_get(used, doc_key(member));

        if (text_begins(doc_key(member), "limits.") == is_of_limits) {
            cell_append(&text, bytes_of_string(text.size > 0 ? ", " : ""));
            cell_append(&text, doc_key(member));
            cell_append(&text, bytes_of_string(": "));
            cell_append(&text, amount == NULL ? bytes_of_string("0") : doc_bytes(amount));
            cell_append(&text, bytes_of_string("/"));
            cell_append(&text, doc_bytes(&member->value));
        }
    }
    return tree_copy_text(tree, buffer_bytes(&text));
}

struct doc cell_quota_requests(struct tree *tree, const struct doc *object, int64_t now)
{
    (void)now;
    return format_usage(tree, object, false);
}

struct doc cell_quota_limits(struct tree *tree, const struct doc *object, int64_t now)
{
    (void)now;
    return format_usage(tree, object, true);
}
