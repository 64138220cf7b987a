/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/common/controller_manager.h"

#include "base/text.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "state/level.h"
#include "state/object_doc.h"

#define ACCOUNT "system:serviceaccount:kube-system:"

static bool changes_only_status(const struct doc *old, const struct doc *wanted)
{
    for (uint32_t i = 0; i < wanted->count; i++) {
        struct bytes key = doc_key(&wanted->members[i]);
        const struct doc *before = doc_get(old, key);

        if (!text_is(key, "status") && !text_is(key, "kind") && !text_is(key, "apiVersion") &&
            (before == NULL || !doc_is_equal(before, &wanted->members[i].value))) {
            return false;
        }
    }
    return true;
}

struct field_manager controller_manager_of(const struct writing *writing,
    const struct schema_kind *kind, const struct doc *old, const struct doc *wanted)
{
    const struct bytes user = writing->source.caller.user;
    struct managed_fields_writer writer = {.manager = bytes_of_string("kube-controller-manager"),
        .now = writing->now,
        .dates_ownership = true}; /* Logged decisions must replay to the same bytes. */

    if (kind->builtin == KIND_POD || !HAS(old, Object.metadata.managedFields) ||
        view_level(writing->source.view) < LEVEL_MANAGERS || changes_only_status(old, wanted)) {
        return (struct field_manager){0};
    }
    if (text_is(user, ACCOUNT "clusterrole-aggregation-controller")) {
        writer.manager = bytes_of_string("clusterrole-aggregation-controller");
    } else if (text_is(user, ACCOUNT "horizontal-pod-autoscaler") &&
               kind->builtin != KIND_HORIZONTAL_POD_AUTOSCALER) {
        writer.subresource = bytes_of_string("scale");
    }
    writer.version = object_doc_version(kind, writing->source.arena);
    return (struct field_manager){.writer = writer};
}
