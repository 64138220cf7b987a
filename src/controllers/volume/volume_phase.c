/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The PersistentVolume controller: sets the phase of each volume and applies its reclaim policy
 * when its claim is gone.
 *
 * A directory on a node is removed by that node, which reports this in the volume's status. The
 * volume is deleted after that, or without waiting if the node itself is gone. A volume with a
 * trash retention goes to the trash instead (volume_trash.h).
 */
#include "base/text.h"
#include "base/try.h"
#include "controllers/common/object_edit.h"
#include "controllers/common/reaction_write.h"
#include "controllers/lookup.h"
#include "controllers/lookup/lookup_view.h"
#include "controllers/reaction.h"
#include "controllers/volume/volume_binding.h"
#include "controllers/volume/volume_trash.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "state/object_peek.h"
#include "writer/admission/admission_volume.h"
#include "writer/admission/trash_retention.h"

enum { RETRY_MS = 10000 };

struct pass {
    const struct reactor_input *input;
    struct reaction *reaction;
    struct tree tree;
    struct doc volume;
    bool is_ephemeral; /* Its claim is that of a generic ephemeral volume. */
};

/* -- Change handlers --------------------------------------------------------------------------- */

static void on_change(const struct change *change, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch)
{
    const struct object *object = change->after != NULL ? change->after : change->before;
    struct object_key key = object_key_of("", "persistentvolumes", "", "");

    if (kind->builtin == KIND_PERSISTENT_VOLUME || kind->builtin == KIND_VOLUME_ATTRIBUTES_CLASS) {
        reactor_touch(touch, change_key(change));
    } else if (kind->builtin == KIND_PERSISTENT_VOLUME_CLAIM) {
        key.name = object_peek_text(object, "spec", "volumeName");
        if (key.name.size > 0) {
            lookup_touch(touch, &key);
        }
    } else if (kind->builtin == KIND_NODE && change->after == NULL) {
        lookup_enqueue_found(touch, view, VALUE_INDEX_LOCAL_VOLUMES_BY_NODE, VALUE_INDEX_NONE,
            lookup_key(object).name);
    }
}

/* -- Phase ------------------------------------------------------------------------------------- */

/* Whether a bound claim names the volume. */
static bool is_claimed(const struct pass *pass)
{
    struct bytes name = GET_TEXT(&pass->volume, PersistentVolume.metadata.name);
    const struct object *claim;
    struct index_walk walk;

    value_index_walk(
        &walk, pass->input->view, VALUE_INDEX_CLAIMS_BY_VOLUME, VALUE_INDEX_NONE, name);
    while ((claim = index_walk_next(&walk)) != NULL) {
        if (bytes_are_equal(object_peek_text(claim, "spec", "volumeName"), name) &&
            text_is(object_peek_text(claim, "status", "phase"), "Bound")) {
            return true;
        }
    }
    return false;
}

/* A pod also owns a StatefulSet's claim during a scale-down, so its spec decides. */
static enum err find_ephemeral(struct pass *pass, const struct volume_claim *claim)
{
    struct object_key key =
        lookup_key_in(KIND_PERSISTENT_VOLUME_CLAIM, claim->namespace, claim->name);
    const struct object *object = view_get(pass->input->view, &key);
    struct object_owner owner;
    struct doc pod = doc_null();
    enum err err;

    if (!object_peek_controller(object, &owner) || !text_is(owner.kind, "Pod")) {
        return ERR_OK;
    }
    key = lookup_key_in(KIND_POD, claim->namespace, owner.name);
    err = lookup_object(pass->input, &key, &pod, &object);
    FOR_EACH (volume, GET(&pod, Pod.spec.volumes)) {
        pass->is_ephemeral |= HAS(volume, Volume.ephemeral) &&
                              bytes_are_equal(claim->name,
                                  text_format(pass->input->arena, "%.*s-%.*s", TEXT_OF(owner.name),
                                      TEXT_OF(GET_TEXT(volume, Volume.name))));
    }
    return err;
}

/* Derive the phase from the volume's claim: Available, Bound, or Released if the claim is gone. */
static enum err find_phase(struct pass *pass, const char **out_phase)
{
    const struct doc *holder = GET(&pass->volume, PersistentVolume.spec.claimRef);
    struct volume_claim claim;

    *out_phase = "Available";
    if (holder == NULL && TEXT_IS(&pass->volume, PersistentVolume.status.phase, "Bound") &&
        is_claimed(pass)) {
        *out_phase = "Bound"; /* No other claim may get its data. */
    }
    if (GET_TEXT(holder, ObjectReference.uid).size == 0) {
        return ERR_OK; /* A claimRef without a UID only reserves the volume; it is not bound. */
    }
    TRY(volume_claim_read(pass->input->view, GET_TEXT(holder, ObjectReference.namespace),
        GET_TEXT(holder, ObjectReference.name), pass->input->arena, &claim));
    if (claim.phase == VOLUME_CLAIM_MISSING ||
        !bytes_are_equal(claim.uid, GET_TEXT(holder, ObjectReference.uid))) {
        *out_phase = "Released";
    } else if (claim.phase == VOLUME_CLAIM_BOUND) {
        *out_phase = "Bound";
        return find_ephemeral(pass, &claim);
    }
    return ERR_OK;
}

/* -- Reclaiming -------------------------------------------------------------------------------- */

/* Return the node that holds a locally provisioned volume; empty for other volumes. */
static struct bytes local_node_of(const struct doc *volume)
{
    const struct doc *terms =
        GET(volume, PersistentVolume.spec.nodeAffinity.required.nodeSelectorTerms);
    const struct doc *rules =
        tree_count(terms) == 0 ? NULL : GET(&terms->elements[0], NodeSelectorTerm.matchExpressions);
    const struct doc *names =
        tree_count(rules) == 0 ? NULL : GET(&rules->elements[0], NodeSelectorRequirement.values);

    return tree_count(names) == 0 ||
                   !text_begins(GET_TEXT(volume, PersistentVolume.spec.local.path),
                       VOLUME_BINDING_DIRECTORY "/")
               ? bytes_of(NULL, 0)
               : doc_bytes(&names->elements[0]);
}

/* Whether a local volume has the Delete policy, and its directory or its node is gone. */
static bool is_removed(const struct pass *pass)
{
    struct object_key key = lookup_cluster_key(KIND_NODE, local_node_of(&pass->volume));

    return key.name.size > 0 &&
           TEXT_IS(&pass->volume, PersistentVolume.spec.persistentVolumeReclaimPolicy, "Delete") &&
           (TEXT_IS(&pass->volume, PersistentVolume.status.reason, VOLUME_BINDING_REMOVED) ||
               view_get(pass->input->view, &key) == NULL);
}

/* The time that the volume would spend in the trash. It is 0 for one that is already Released,
 * because the node may be erasing it. A deleted Node makes no difference, because it may return. */
static enum err find_retention(const struct pass *pass, int64_t *out_seconds)
{
    const struct doc *volume = &pass->volume;

    *out_seconds = 0;
    if (local_node_of(volume).size == 0 ||
        TEXT_IS(volume, PersistentVolume.status.reason, VOLUME_BINDING_REMOVED) ||
        !TEXT_IS(volume, PersistentVolume.spec.persistentVolumeReclaimPolicy, "Delete") ||
        TEXT_IS(volume, PersistentVolume.status.phase, "Released")) {
        return ERR_OK;
    }
    return trash_retention_of(pass->input->view, volume, pass->input->arena, out_seconds);
}

/* Whether a volume or a claim names the VolumeAttributesClass. */
static bool is_class_used(const struct view *view, struct bytes class)
{
    static const char *const resources[] = {"persistentvolumes", "persistentvolumeclaims"};

    for (size_t i = 0; i < sizeof resources / sizeof resources[0]; i++) {
        struct view_list list;
        const struct object *object;

        lookup_list_resource(&list, view, "", resources[i], bytes_of(NULL, 0));
        while ((object = view_list_next(&list)) != NULL) {
            if (bytes_are_equal(
                    object_peek_text(object, "spec", "volumeAttributesClassName"), class)) {
                return true;
            }
        }
    }
    return false;
}

/* Remove the finalizer of a deleted VolumeAttributesClass once nothing refers to it. */
static enum err sync_class(struct pass *pass, struct bytes name)
{
    struct doc doc = tree_shallow(&pass->tree, &pass->volume);

    if (!HAS(&doc, PersistentVolume.metadata.deletionTimestamp)) {
        return ERR_OK;
    }
    if (is_class_used(pass->input->view, name)) {
        pass->reaction->again_ms = pass->input->now_ms + RETRY_MS;
        return ERR_OK;
    }
    object_edit_remove_finalizer(&pass->tree, &doc, ADMISSION_VOLUME_CLASS_FINALIZER);
    return reaction_update(pass->reaction, &pass->tree, KIND_VOLUME_ATTRIBUTES_CLASS, doc);
}

/* Call for a volume whose claim is gone. Once it is Released, its node may be erasing it. */
static void retain_if_shared(struct pass *pass, const struct object *object, struct doc *updated)
{
    const struct doc *volume = &pass->volume;

    if (local_node_of(volume).size > 0 &&
        !TEXT_IS(volume, PersistentVolume.status.phase, "Released") &&
        TEXT_IS(volume, PersistentVolume.spec.persistentVolumeReclaimPolicy, "Delete") &&
        volume_trash_is_directory_used(
            pass->input->view, GET_TEXT(volume, PersistentVolume.spec.local.path), object)) {
        SET_SPEC(&pass->tree, updated, PersistentVolumeSpec.persistentVolumeReclaimPolicy,
            doc_text("Retain"));
        SET_STATUS(&pass->tree, updated, PersistentVolumeStatus.message,
            doc_text("retained, because another PersistentVolume uses its directory"));
    }
}

static enum err react(const struct reactor_input *input, struct reaction *out_reaction)
{
    struct pass pass = {.input = input, .reaction = out_reaction};
    const struct schema_kind *kind = builtin_kind(KIND_PERSISTENT_VOLUME);
    struct object_key key;
    const struct object *object;
    const char *phase = NULL;
    int64_t retention_s = 0;
    struct doc doc;

    TRY(lookup_reconciled(input, &key, &pass.volume, &object));
    tree_init(&pass.tree, input->arena);
    if (object == NULL) {
        return ERR_OK;
    }
    if (text_is(key.resource, "volumeattributesclasses")) {
        return sync_class(&pass, key.name);
    }
    TRY(find_phase(&pass, &phase));
    TRY(find_retention(&pass, &retention_s));
    if (text_is(bytes_of_string(phase), "Released") && retention_s > 0) {
        return volume_trash_add(
            input, out_reaction, &pass.volume, local_node_of(&pass.volume), retention_s);
    }
    if (text_is(bytes_of_string(phase), "Released") && is_removed(&pass) &&
        !HAS(&pass.volume, PersistentVolume.metadata.deletionTimestamp)) {
        return reaction_decide(out_reaction, DECISION_DELETE, kind, pass.volume);
    }
    if (text_is(bytes_of_string(phase), "Released") &&
        TEXT_IS(&pass.volume, PersistentVolume.spec.persistentVolumeReclaimPolicy, "Recycle")) {
        phase = "Failed"; /* Recycle is deprecated in Kubernetes and not implemented here. */
    }
    doc = tree_shallow(&pass.tree, &pass.volume);
    SET_STATUS(&pass.tree, &doc, PersistentVolumeStatus.phase, doc_text(phase));
    if (text_is(bytes_of_string(phase), "Released")) {
        retain_if_shared(&pass, object, &doc);
    }
    if (pass.is_ephemeral && retention_s > 0) { /* No undelete brings such a claim back. */
        volume_trash_exempt(&pass.tree, &doc);
    }
    if (HAS(&pass.volume, PersistentVolume.metadata.deletionTimestamp) &&
        !text_is(bytes_of_string(phase), "Bound")) {
        object_edit_remove_finalizer(&pass.tree, &doc, ADMISSION_VOLUME_FINALIZER);
    }
    TRY(pass.tree.err);
    if (doc_is_equal(&doc, &pass.volume)) {
        return ERR_OK;
    }
    return reaction_decide(out_reaction, DECISION_UPDATE, kind, doc);
}

const struct reactor volume_phase_reactor = {.name = "persistent-volume-controller",
    .version = 5,
    .simulation = REACTOR_JUMPING,
    .on_change = on_change,
    .react = react};
