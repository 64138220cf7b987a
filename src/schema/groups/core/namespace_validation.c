/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/pod/pod_security.h"
#include "schema/validation/validate.h"

/* Pod Security labels must name a valid level or version. An update may keep an invalid value that
 * was already stored. */
void checked_namespace(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    const struct location *list = NESTED_PATH(at, Namespace.metadata.labels);
    const struct doc *labels = GET(value, Namespace.metadata.labels);
    const struct doc *before = GET(validation->old, Object.metadata.labels);

    if (!HAS(value, Namespace.metadata.deletionTimestamp) &&
        !TEXT_IS(value, Namespace.status.phase, "Active") &&
        validate_is_changed(validation, FIELD(Namespace.status.phase))) {
        struct location phase = location_field(at, "status.Phase");

        issues_invalid(validation->issues, &phase, GET(value, Namespace.status.phase),
            "may only be 'Active' if `deletionTimestamp` is empty");
    }
    for (uint32_t i = 0; i < tree_count(labels); i++) {
        struct bytes key = doc_key(&labels->members[i]);
        struct bytes text = doc_bytes(&labels->members[i].value);
        const struct doc *old = doc_get(before, key);
        const char *complaint = pod_security_label_error(key, text);
        struct location label = location_key(list, key);

        if (complaint != NULL && syntax_is_right(SCHEMA_FORMAT_label_value, text) &&
            (old == NULL || !bytes_are_equal(doc_bytes(old), text))) {
            issues_invalid_text(validation->issues, &label, text, complaint);
        }
    }
}
