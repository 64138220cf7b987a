/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/device/pod_claims.h"

static const struct doc *find(const struct doc *list, const char *key, struct bytes value)
{
    for (uint32_t i = 0; i < tree_count(list); i++) {
        if (bytes_are_equal(tree_text(&list->elements[i], key), value)) {
            return &list->elements[i];
        }
    }
    return NULL;
}

enum pod_claims_state pod_claims_name(
    const struct doc *pod, const struct doc *entry, struct bytes *out_name)
{
    const struct doc *statuses = tree_at(pod, "status.resourceClaimStatuses");
    const struct doc *source = tree_at(entry, "resourceClaimName") != NULL
                                   ? entry
                                   : find(statuses, "name", tree_text(entry, "name"));

    *out_name = tree_text(source, "resourceClaimName");
    if (source == NULL) {
        return POD_CLAIMS_PENDING;
    }
    return out_name->size > 0 ? POD_CLAIMS_NAMED : POD_CLAIMS_UNNEEDED;
}

bool pod_claims_is_owned(const struct doc *claim, struct bytes pod_uid)
{
    const struct doc *owners = tree_at(claim, "metadata.ownerReferences");

    return tree_is_true(find(owners, "uid", pod_uid), "controller");
}

bool pod_claims_is_reserved(const struct doc *claim, struct bytes pod_uid)
{
    const struct doc *consumers = tree_at(claim, "status.reservedFor");

    return find(consumers, "uid", pod_uid) != NULL;
}

void pod_claims_reserve(struct tree *tree, struct doc *claim, const struct doc *pod)
{
    const struct doc *metadata = tree_at(pod, "metadata");
    const struct doc *before = tree_at(claim, "status.reservedFor");
    struct doc consumers = before == NULL ? doc_array() : tree_shallow(tree, before);
    struct doc status = tree_shallow(tree, tree_at(claim, "status")), consumer = doc_object();

    if (pod_claims_is_reserved(claim, tree_text(metadata, "uid"))) {
        return;
    }
    tree_set(tree, &consumer, "resource", doc_text("pods"));
    tree_set(tree, &consumer, "name", doc_string(tree_text(metadata, "name")));
    tree_set(tree, &consumer, "uid", doc_string(tree_text(metadata, "uid")));
    tree_append(tree, &consumers, consumer);
    tree_set(tree, &status, "reservedFor", consumers);
    tree_set(tree, claim, "status", status);
}
