/* SPDX-License-Identifier: Apache-2.0 */
#include "history/rollback/rollback_claim.h"

#include "base/text.h"
#include "history/rollback/doc_path.h"
#include "schema/builtin.h"
#include "state/object_doc.h"

#define NOTES "metadata annotations "

static const char *const given[] = {
    "spec volumeName",
    NOTES "pv.kubernetes.io/bind-completed",
    NOTES "pv.kubernetes.io/bound-by-controller",
    NOTES "volume.kubernetes.io/selected-node",
    NOTES "volume.kubernetes.io/storage-provisioner",
};

void rollback_claim_keep(struct tree *tree, const struct doc *present, struct doc *claim)
{
    const struct doc *notes;

    for (size_t i = 0; i < sizeof given / sizeof given[0]; i++) {
        doc_path_set(tree, claim, given[i], doc_path_get(present, given[i]));
    }
    notes = doc_path_get(claim, "metadata annotations");
    if (notes != NULL && tree_count(notes) == 0) {
        doc_path_set(tree, claim, "metadata annotations", NULL);
    }
}

bool rollback_claim_find(struct tree *tree, const struct view *now, struct doc *claim)
{
    struct bytes uid = tree_text(tree_at(claim, "metadata"), "uid");
    struct object_key key = {.resource = bytes_of_string("persistentvolumes"),
        .name = tree_text(tree_at(claim, "spec"), "volumeName")};
    const struct object *object = key.name.size == 0 ? NULL : view_get(now, &key);
    struct doc volume = doc_object(), nothing = doc_object();

    if (object != NULL && tree->err == ERR_OK) {
        tree->err =
            object_doc_of(object, builtin_kind(KIND_PERSISTENT_VOLUME), 0, tree->arena, &volume);
    }
    if (key.name.size == 0 ||
        bytes_are_equal(uid, tree_text(tree_at(&volume, "spec.claimRef"), "uid"))) {
        return true;
    }
    rollback_claim_keep(tree, &nothing, claim);
    return false;
}
