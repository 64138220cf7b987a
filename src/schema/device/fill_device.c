/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/fill.h"

#include "base/text.h"

void fill_device_request(struct tree *tree, struct doc *object)
{
    struct bytes mode = tree_text(object, "allocationMode");

    if ((mode.size == 0 || text_is(mode, "ExactCount")) && tree_int(object, "count") == 0) {
        tree_set(tree, object, "count", doc_int(1));
    }
}
