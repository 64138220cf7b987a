/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/field/field.h"
#include "schema/fill.h"

/* For containers, the default limit defaults to max, and the default request to that limit or else
 * to min. */
void fill_limit_range_item(struct tree *tree, struct doc *object)
{
    if (TEXT_IS(object, LimitRangeItem.type, "Container")) {
        tree_fill(tree, object, "default", GET(object, LimitRangeItem.max));
        tree_fill(tree, object, "defaultRequest", GET(object, LimitRangeItem.default_));
        tree_fill(tree, object, "defaultRequest", GET(object, LimitRangeItem.min));
    }
}
