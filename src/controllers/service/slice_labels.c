/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/service/slice_labels.h"

#include "schema/field/field.h"
#include "schema/schema.h"

#define MANAGED_BY "endpointslice.kubernetes.io/managed-by"
#define HEADLESS "service.kubernetes.io/headless"

struct doc slice_labels_make(struct tree *tree, const struct doc *from, const char *manager)
{
    static const char *const own[] = {SLICE_LABELS_SERVICE, MANAGED_BY, HEADLESS, NULL};
    const struct doc *given = GET(from, Service.metadata.labels);
    struct bytes address = GET_TEXT(from, Service.spec.clusterIP);
    struct doc labels = doc_object();

    for (uint32_t i = 0; i < tree_count(given); i++) {
        struct bytes key = doc_key(&given->members[i]);

        if (!schema_list_has(own, key)) {
            tree_set_bytes(tree, &labels, key, given->members[i].value);
        }
    }
    if (tree_is_word(address, "None")) {
        tree_set(tree, &labels, HEADLESS, doc_text(""));
    }
    tree_set(tree, &labels, MANAGED_BY, doc_text(manager));
    tree_set(
        tree, &labels, SLICE_LABELS_SERVICE, doc_string(GET_TEXT(from, Service.metadata.name)));
    return labels;
}

bool slice_labels_is_managed_by(const struct doc *slice, const char *manager)
{
    return tree_is_word(tree_text(GET(slice, Object.metadata.labels), MANAGED_BY), manager);
}
