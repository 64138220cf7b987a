/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/volume/volume_zone.h"

#include <string.h>

#include "schema/tree.h"

/* `list` separates its values with "__". One with an empty value is invalid, and allows all. */
static bool list_allows(struct bytes list, struct bytes value)
{
    while (list.size > 0) {
        const uint8_t *end = memmem(list.base, list.size, "__", 2);
        size_t size = end == NULL ? list.size : (size_t)(end - list.base);

        if (size == 0 || bytes_are_equal(bytes_of(list.base, size), value)) {
            return true;
        }
        if (end == NULL) {
            return false;
        }
        list = bytes_of(end + 2, list.size - size - 2);
    }
    return true;
}

bool volume_zone_allows(const struct doc *volume_labels, const struct doc *node_labels)
{
    static const struct {
        const char *current, *deprecated;
    } keys[] = {{"topology.kubernetes.io/zone", "failure-domain.beta.kubernetes.io/zone"},
        {"topology.kubernetes.io/region", "failure-domain.beta.kubernetes.io/region"}};
    bool is_labelled = false, is_allowed = true;

    if (volume_labels == NULL || node_labels == NULL) {
        return true;
    }
    for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++) {
        const char *current = keys[i].current, *deprecated = keys[i].deprecated;
        const char *on_node =
            doc_get(node_labels, bytes_of_string(deprecated)) != NULL ? deprecated : current;

        is_labelled = is_labelled || doc_get(node_labels, bytes_of_string(on_node)) != NULL;
        is_allowed =
            is_allowed &&
            list_allows(tree_text(volume_labels, current), tree_text(node_labels, current)) &&
            list_allows(tree_text(volume_labels, deprecated), tree_text(node_labels, on_node));
    }
    return is_allowed || !is_labelled;
}
