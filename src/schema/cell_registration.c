/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/cell.h"

#include "base/text.h"

struct doc cell_registration_service(struct tree *tree, const struct doc *object, int64_t now)
{
    const struct doc *service = tree_at(object, "spec.service");

    (void)now;
    return service == NULL
               ? doc_text("Local")
               : tree_format(tree, "%.*s/%.*s", TEXT_OF(tree_text(service, "namespace")),
                     TEXT_OF(tree_text(service, "name")));
}

/* "True", "False (ServiceNotFound)" */
struct doc cell_registration_available(struct tree *tree, const struct doc *object, int64_t now)
{
    const struct doc *conditions = tree_at(object, "status.conditions");

    (void)now;
    for (uint32_t i = 0; i < tree_count(conditions); i++) {
        const struct doc *condition = &conditions->elements[i];
        struct bytes status = tree_text(condition, "status");

        if (text_is(tree_text(condition, "type"), "Available")) {
            return text_is(status, "True") ? doc_text("True")
                                           : tree_format(tree, "%.*s (%.*s)", TEXT_OF(status),
                                                 TEXT_OF(tree_text(condition, "reason")));
        }
    }
    return doc_text("Unknown");
}

struct doc cell_webhook_count(struct tree *tree, const struct doc *object, int64_t now)
{
    (void)tree;
    (void)now;
    return doc_int(tree_count(tree_at(object, "webhooks")));
}
