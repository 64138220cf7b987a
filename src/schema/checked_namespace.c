/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/checked.h"
#include "schema/pod_security.h"

/* Labels that hold pods to a standard have to name one. What stood there before stays: nobody asked
 * for it to be changed. */
void checked_namespace(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    struct location metadata = location_field(at, "metadata");
    struct location list = location_field(&metadata, "labels");
    const struct doc *labels = tree_at(value, "metadata.labels");
    const struct doc *before = tree_at(validation->old, "metadata.labels");

    if (tree_at(value, "metadata.deletionTimestamp") == NULL &&
        !tree_is_word(tree_text(tree_at(value, "status"), "phase"), "Active") &&
        checked_is_changed(validation, "status.phase")) {
        struct location phase = location_field(at, "status.Phase");

        issues_invalid(validation->issues, &phase, tree_at(value, "status.phase"),
            "may only be 'Active' if `deletionTimestamp` is empty");
    }
    for (uint32_t i = 0; i < tree_count(labels); i++) {
        struct bytes key = doc_key(&labels->members[i]);
        struct bytes text = doc_bytes(&labels->members[i].value);
        const struct doc *old = doc_get(before, key);
        const char *complaint = pod_security_complaint(key, text);
        struct location label = location_key(&list, key);

        if (complaint != NULL && syntax_is_right(SCHEMA_FORMAT_label_value, text) &&
            (old == NULL || !bytes_are_equal(doc_bytes(old), text))) {
            issues_invalid_text(validation->issues, &label, text, complaint);
        }
    }
}
