/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/cell.h"

struct doc cell_resource_claim_state(struct tree *tree, const struct doc *object, int64_t now)
{
    bool is_deleted = tree_at(object, "metadata.deletionTimestamp") != NULL;

    (void)now;
    if (tree_at(object, "status.allocation") == NULL) {
        return doc_text(is_deleted ? "deleted" : "pending");
    }
    return tree_format(tree, "%sallocated%s", is_deleted ? "deleted," : "",
        tree_count(tree_at(object, "status.reservedFor")) > 0 ? ",reserved" : "");
}
