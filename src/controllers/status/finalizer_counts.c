/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/status/finalizer_counts.h"

#include "base/text.h"

void finalizer_counts_add(struct finalizer_counts *counts, struct bytes name)
{
    struct finalizer_count *item = counts->items, *end = item + counts->count;

    while (item < end && bytes_compare(item->name, name) < 0) {
        item++;
    }
    if (item < end && bytes_are_equal(item->name, name)) {
        item->objects++;
    } else if (counts->count < FINALIZER_COUNTS_MAX) {
        memmove(item + 1, item, (size_t)(end - item) * sizeof *item);
        *item = (struct finalizer_count){name, 1};
        counts->count++;
    }
}

struct bytes finalizer_counts_describe(const struct finalizer_counts *counts, struct tree *tree)
{
    struct doc text = doc_text("");

    for (uint32_t i = 0; i < counts->count && tree->err == ERR_OK; i++) {
        text = tree_format(tree, "%.*s%s%.*s in %u resource instances", TEXT_OF(doc_bytes(&text)),
            i > 0 ? ", " : "", TEXT_OF(counts->items[i].name), counts->items[i].objects);
    }
    return tree->err == ERR_OK ? doc_bytes(&text) : bytes_of_string("");
}
