/* SPDX-License-Identifier: Apache-2.0 */
/* Steps in the order in which they are written, one for each object. */
#include "history/rollback/rollback_impl.h"

#include <stdlib.h>

#include "schema/builtin.h"

int rollback_rank(const struct schema_kind *kind)
{
    return kind->builtin == KIND_NAMESPACE ? 0 : kind->builtin == KIND_SERVICE_ACCOUNT ? 1 : 2;
}

static int compare(const void *a, const void *b)
{
    const struct rollback_step *left = a, *right = b;
    int order = rollback_rank(left->kind) - rollback_rank(right->kind);

    if (order == 0 && left->kind != right->kind) { /* As the table of kinds has them. */
        order = left->kind < right->kind ? -1 : 1;
    }
    order = order != 0 ? order : bytes_compare(left->key.namespace, right->key.namespace);
    return order != 0 ? order : bytes_compare(left->key.name, right->key.name);
}

void rollback_order(struct rollback *rollback)
{
    uint32_t count = 0;

    if (rollback->count == 0) {
        return;
    }
    qsort(rollback->steps, rollback->count, sizeof *rollback->steps, compare);
    for (uint32_t i = 0; i < rollback->count; i++) {
        if (count > 0 && compare(&rollback->steps[count - 1], &rollback->steps[i]) == 0) {
            rollback->refused -= rollback->steps[i].verb == ROLLBACK_REFUSE;
        } else {
            rollback->steps[count++] = rollback->steps[i];
        }
    }
    rollback->count = count;
}
