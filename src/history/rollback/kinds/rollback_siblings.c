/* SPDX-License-Identifier: Apache-2.0 */
#include "history/rollback/kinds/rollback_siblings.h"

#include "base/text.h"
#include "base/uuid.h"
#include "history/rollback/plan/doc_path.h"
#include "schema/field/field.h"
#include "state/object_peek.h"
#include "state/view_owner.h"

static bool has_others(const struct view *now, const struct doc *set, const uint8_t uid[UUID_SIZE])
{
    struct index_walk walk;

    view_find_siblings(&walk, now, GET_TEXT(set, Object.metadata.namespace), uid);
    return index_walk_next(&walk) != NULL;
}

/* Whether the ReplicaSet had already been scaled to match its Deployment's replica count. */
static bool is_sized(const struct view *then, const struct doc *set, struct bytes owner)
{
    const struct doc *metadata = GET(set, Object.metadata);
    struct object_key key = object_key_of("apps", "deployments", "", "");
    struct bytes noted = tree_text(
        GET(metadata, ObjectMeta.annotations), "deployment.kubernetes.io/desired-replicas");
    const struct object *deployment;
    uint64_t replicas;

    key.namespace = GET_TEXT(metadata, ObjectMeta.namespace);
    key.name = owner;
    deployment = view_get(then, &key);
    return deployment == NULL || !text_read_uint(noted, &replicas) ||
           (int64_t)replicas == object_peek_int(deployment, "spec", "replicas");
}

void rollback_siblings_shrink(
    struct tree *tree, const struct view *then, const struct view *now, struct doc *set)
{
    const struct doc none = doc_int(0);

    FOR_EACH (owner, GET_LIST(set, Object.metadata.ownerReferences)) {
        uint8_t uid[UUID_SIZE];

        if (GET_BOOL(owner, OwnerReference.controller) &&
            uuid_read(GET_TEXT(owner, OwnerReference.uid), uid) &&
            (has_others(now, set, uid) ||
                !is_sized(then, set, GET_TEXT(owner, OwnerReference.name)))) {
            doc_path_set(tree, set, "spec replicas", &none);
            return;
        }
    }
}
