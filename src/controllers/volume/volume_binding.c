/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/volume/volume_binding.h"

#include "base/text.h"
#include "base/try.h"
#include "controllers/common/object_edit.h"
#include "controllers/common/reaction_write.h"
#include "controllers/reaction.h"
#include "schema/builtin.h"
#include "schema/field/field.h"

#define PROVISIONER_KEY "volume.kubernetes.io/storage-provisioner"
#define BETA_PROVISIONER_KEY "volume.beta.kubernetes.io/storage-provisioner"

/* -- Annotations ------------------------------------------------------------------------------- */

/* Set an annotation in place. `metadata` must not be shared with another document. */
static void annotate(struct tree *tree, struct doc *metadata, const char *key, struct doc value)
{
    object_edit_set_entry(tree, metadata, FIELD(ObjectMeta.annotations), key, value);
}

/* -- The claim's side -------------------------------------------------------------------------- */

/* Return the claim as bound to the volume `name`, whose spec is `volume`. */
static struct doc bound_claim(struct tree *tree, const struct volume_claim *claim,
    struct bytes name, const struct doc *volume, struct bytes node)
{
    struct doc doc = tree_shallow(tree, &claim->doc);
    struct doc metadata = tree_shallow(tree, GET(&doc, PersistentVolumeClaim.metadata));
    struct doc spec = tree_shallow(tree, claim->spec);
    struct doc status = doc_object();

    annotate(tree, &metadata, "pv.kubernetes.io/bind-completed", doc_text("yes"));
    if (claim->volume.size == 0) {
        annotate(tree, &metadata, "pv.kubernetes.io/bound-by-controller", doc_text("yes"));
    }
    if (node.size > 0) {
        annotate(tree, &metadata, VOLUME_CLAIM_SELECTED_NODE, doc_string(node));
        annotate(tree, &metadata, PROVISIONER_KEY, doc_text(VOLUME_CLAIM_LOCAL));
    }
    SET_FIELD(tree, &spec, PersistentVolumeClaimSpec.volumeName, doc_string(name));
    SET_FIELD(tree, &status, PersistentVolumeClaimStatus.phase, doc_text("Bound"));
    SET_FIELD(tree, &status, PersistentVolumeClaimStatus.accessModes,
        *GET(volume, PersistentVolumeSpec.accessModes));
    SET_FIELD(tree, &status, PersistentVolumeClaimStatus.capacity,
        *GET(volume, PersistentVolumeSpec.capacity));
    SET_OPTIONAL(tree, &status, PersistentVolumeClaimStatus.currentVolumeAttributesClassName,
        GET(volume, PersistentVolumeSpec.volumeAttributesClassName));
    SET_FIELD(tree, &doc, PersistentVolumeClaim.metadata, metadata);
    SET_FIELD(tree, &doc, PersistentVolumeClaim.spec, spec);
    SET_FIELD(tree, &doc, PersistentVolumeClaim.status, status);
    return doc;
}

/* -- The volume's side ------------------------------------------------------------------------- */

static struct doc claim_reference(struct tree *tree, const struct volume_claim *claim)
{
    struct doc holder = doc_object();

    SET_FIELD(tree, &holder, ObjectReference.apiVersion, doc_text("v1"));
    SET_FIELD(tree, &holder, ObjectReference.kind, doc_text("PersistentVolumeClaim"));
    SET_FIELD(tree, &holder, ObjectReference.namespace, doc_string(claim->namespace));
    SET_FIELD(tree, &holder, ObjectReference.name, doc_string(claim->name));
    SET_FIELD(tree, &holder, ObjectReference.uid, doc_string(claim->uid));
    SET_FIELD(tree, &holder, ObjectReference.resourceVersion,
        doc_string(GET_TEXT(&claim->doc, PersistentVolumeClaim.metadata.resourceVersion)));
    return holder;
}

static struct doc bound_status(struct tree *tree)
{
    return object_edit_wrap(tree, FIELD(PersistentVolumeStatus.phase), doc_text("Bound"));
}

/* Write the volume and the claim in one command. The caller may join further decisions to it. */
static enum err decide_pair(struct tree *tree, struct reaction *reaction, enum decision_kind kind,
    struct doc volume, struct doc claim)
{
    TRY(reaction_write(reaction, tree, KIND_PERSISTENT_VOLUME, volume, kind == DECISION_CREATE));
    reaction->decisions[reaction->decisions_count - 1].is_joined = true;
    return reaction_update(reaction, tree, KIND_PERSISTENT_VOLUME_CLAIM, claim);
}

enum err volume_binding_bind(const struct reactor_input *input, struct reaction *reaction,
    const struct volume_claim *claim, const struct doc *volume)
{
    struct bytes name = GET_TEXT(volume, PersistentVolume.metadata.name);
    struct doc doc, metadata, spec;
    struct tree tree = {.arena = input->arena};

    doc = tree_shallow(&tree, volume);
    metadata = tree_shallow(&tree, GET(volume, PersistentVolume.metadata));
    spec = tree_shallow(&tree, GET(volume, PersistentVolume.spec));
    if (!HAS(&spec, PersistentVolumeSpec.claimRef)) {
        annotate(&tree, &metadata, "pv.kubernetes.io/bound-by-controller", doc_text("yes"));
    }
    SET_FIELD(&tree, &spec, PersistentVolumeSpec.claimRef, claim_reference(&tree, claim));
    SET_FIELD(&tree, &doc, PersistentVolume.metadata, metadata);
    SET_FIELD(&tree, &doc, PersistentVolume.spec, spec);
    SET_FIELD(&tree, &doc, PersistentVolume.status, bound_status(&tree));
    return decide_pair(&tree, reaction, DECISION_UPDATE, doc,
        claim->phase == VOLUME_CLAIM_BOUND
            ? claim->doc /* A resize may be under way. */
            : bound_claim(&tree, claim, name, &spec, bytes_of(NULL, 0)));
}

/* -- Local volumes ----------------------------------------------------------------------------- */

/* Build a volume node affinity that matches only `node`. */
static struct doc only_on(struct tree *tree, struct bytes node)
{
    struct doc required = object_edit_node_selector(
        tree, FIELD(NodeSelectorTerm.matchExpressions), "kubernetes.io/hostname", doc_string(node));

    return object_edit_wrap(tree, FIELD(VolumeNodeAffinity.required), required);
}

static struct doc local_spec(
    struct tree *tree, const struct volume_claim *claim, struct bytes name, struct bytes node)
{
    const struct doc *size =
        tree_at(GET(claim->spec, PersistentVolumeClaimSpec.resources.requests), "storage");
    struct doc spec = doc_object(), capacity = doc_object(), local = doc_object();

    if (size != NULL) {
        tree_set(tree, &capacity, "storage", *size);
    }
    SET_FIELD(tree, &local, LocalVolumeSource.path,
        tree_format(tree, VOLUME_BINDING_DIRECTORY "/%.*s", TEXT_OF(name)));
    SET_FIELD(tree, &spec, PersistentVolumeSpec.capacity, capacity);
    SET_FIELD(tree, &spec, PersistentVolumeSpec.local, local);
    SET_FIELD(tree, &spec, PersistentVolumeSpec.nodeAffinity, only_on(tree, node));
    SET_FIELD(tree, &spec, PersistentVolumeSpec.claimRef, claim_reference(tree, claim));
    SET_FIELD(tree, &spec, PersistentVolumeSpec.storageClassName, doc_string(claim->class));
    SET_OPTIONAL(tree, &spec, PersistentVolumeSpec.accessModes,
        GET(claim->spec, PersistentVolumeClaimSpec.accessModes));
    SET_OPTIONAL(tree, &spec, PersistentVolumeSpec.volumeMode,
        GET(claim->spec, PersistentVolumeClaimSpec.volumeMode));
    SET_OPTIONAL(tree, &spec, PersistentVolumeSpec.mountOptions,
        GET(&claim->of_class, StorageClass.mountOptions));
    SET_OPTIONAL(tree, &spec, PersistentVolumeSpec.persistentVolumeReclaimPolicy,
        GET(&claim->of_class, StorageClass.reclaimPolicy));
    return spec;
}

enum err volume_binding_provision(const struct reactor_input *input, struct reaction *reaction,
    const struct volume_claim *claim, struct bytes node)
{
    struct doc doc = doc_object(), metadata = doc_object(), name, spec;
    struct tree tree = {.arena = input->arena};

    name = tree_format(&tree, "pvc-%.*s", TEXT_OF(claim->uid));
    SET_FIELD(&tree, &metadata, ObjectMeta.name, name);
    annotate(&tree, &metadata, "pv.kubernetes.io/provisioned-by", doc_text(VOLUME_CLAIM_LOCAL));
    spec = local_spec(&tree, claim, doc_bytes(&name), node);
    SET_FIELD(&tree, &doc, Object.metadata, metadata);
    SET_FIELD(&tree, &doc, PersistentVolume.spec, spec);
    SET_FIELD(&tree, &doc, PersistentVolume.status, bound_status(&tree));
    TRY(tree.err);
    return decide_pair(&tree, reaction, DECISION_CREATE, doc,
        bound_claim(&tree, claim, doc_bytes(&name), &spec, node));
}

/* -- External provisioners --------------------------------------------------------------------- */

enum err volume_binding_request(const struct reactor_input *input, struct reaction *reaction,
    const struct volume_claim *claim, struct bytes node)
{
    struct bytes provisioner = GET_TEXT(&claim->of_class, StorageClass.provisioner);
    struct doc doc, metadata;
    struct tree tree = {.arena = input->arena};

    doc = tree_shallow(&tree, &claim->doc);
    metadata = tree_shallow(&tree, GET(&doc, PersistentVolumeClaim.metadata));
    annotate(&tree, &metadata, BETA_PROVISIONER_KEY, doc_string(provisioner));
    annotate(&tree, &metadata, PROVISIONER_KEY, doc_string(provisioner));
    if (node.size > 0) {
        annotate(&tree, &metadata, VOLUME_CLAIM_SELECTED_NODE, doc_string(node));
    }
    SET_FIELD(&tree, &doc, PersistentVolumeClaim.metadata, metadata);
    TRY(tree.err);
    if (doc_is_equal(&doc, &claim->doc)) {
        return ERR_OK;
    }
    return reaction_decide(
        reaction, DECISION_UPDATE, builtin_kind(KIND_PERSISTENT_VOLUME_CLAIM), doc);
}
