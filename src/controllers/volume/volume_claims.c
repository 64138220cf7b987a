/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The PersistentVolumeClaim (PVC) controller: binds each claim to a volume, keeps it bound, and
 * delays its deletion while a pod uses it.
 *
 * A claim whose StorageClass has WaitForFirstConsumer is bound in the log entry that binds its pod
 * to a node (volume_needs.h). This controller binds such a claim only if the pod was assigned to
 * its node without the scheduler.
 */
#include "base/auto.h"
#include "base/pick.h"
#include "base/text.h"
#include "base/try.h"
#include "controllers/common/object_edit.h"
#include "controllers/common/pod_shutdown.h"
#include "controllers/common/reaction_write.h"
#include "controllers/lookup.h"
#include "controllers/lookup/lookup_view.h"
#include "controllers/reaction.h"
#include "controllers/volume/volume_binding.h"
#include "controllers/volume/volume_needs.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "schema/storage/claim_source.h"
#include "state/object_peek.h"
#include "state/occupancy.h"
#include "writer/admission/admission_volume.h"
#include "writer/admission/storage_class.h"

enum {
    PICK_MAX = 64 << 20,
    /* Kubernetes restores a removed claimRef only at its next resync. A script that removes it and
     * then deletes the claim expects the volume to stay, whatever its reclaim policy. */
    REBIND_MS = 15000
};

/* The state of one reconcile of a claim. */
struct pass {
    const struct reactor_input *input;
    struct reaction *reaction;
    struct tree tree;
    struct volume_claim claim;
};

/* -- Change handlers --------------------------------------------------------------------------- */

/* The claim's own volume has changed. It goes before other claims, and REBIND_MS starts. */
static void enqueue_for_volume(struct bytes claim, struct reactor_touch *touch)
{
    reactor_hear(touch, claim);
    reactor_touch_first(touch, claim);
}

/* Enqueue the claims that may be bindable now: the pending ones that have this StorageClass or
 * none, and those that name `volume`, unless that is empty. */
static void enqueue_open(
    const struct view *view, struct bytes class, struct bytes volume, struct reactor_touch *touch)
{
    const struct object *claim;
    struct index_walk walk;

    lookup_walk(&walk, view, VALUE_INDEX_PENDING_CLAIMS);
    while ((claim = index_walk_next(&walk)) != NULL) {
        struct bytes named = storage_class_peek(claim);

        if (bytes_are_equal(named, class) || named.size == 0 ||
            (volume.size > 0 && class.size == 0)) {
            reactor_touch(touch, object_key_encoded(claim));
        }
    }
    value_index_walk(&walk, view, VALUE_INDEX_CLAIMS_BY_VOLUME, VALUE_INDEX_NONE, volume);
    while ((claim = index_walk_next(&walk)) != NULL) {
        enqueue_for_volume(object_key_encoded(claim), touch);
    }
}

static void enqueue_holder(const struct object *volume, struct reactor_touch *touch)
{
    static const struct pick requested[] = {{"namespace", NULL}, {"name", NULL}, {NULL, NULL}};
    struct object_key key = object_key_of("", "persistentvolumeclaims", "", "");
    struct bytes holder = object_peek_value(volume, "spec", "claimRef");
    AUTO(arena_deinit) struct arena arena = {.size_max = PICK_MAX};
    struct object_key_bytes encoded;
    struct doc doc;

    if (holder.size > 0 && pick_read(holder, requested, &arena, &doc) == ERR_OK) {
        key.namespace = GET_TEXT(&doc, ObjectReference.namespace);
        key.name = GET_TEXT(&doc, ObjectReference.name);
        if (object_key_encode(&key, &encoded) == ERR_OK) {
            enqueue_for_volume(object_key_bytes_of(&encoded), touch);
        }
    }
}

static void on_volume_changed(
    const struct change *change, const struct view *view, struct reactor_touch *touch)
{
    const struct object *after = change->after;

    if (after != NULL && object_peek_has(after, "spec", "claimRef")) {
        enqueue_holder(after, touch);
    } else if (after != NULL) {
        enqueue_open(view, storage_class_peek(after), lookup_key(after).name, touch);
    }
    if (change->before != NULL) {
        enqueue_holder(change->before, touch);
    }
}

static void on_pod_changed(const struct change *change, struct reactor_touch *touch)
{
    const struct object *pod = change->after != NULL ? change->after : change->before;
    struct object_key key = object_key_of("", "persistentvolumeclaims", "", "");
    struct volume_needs_names names;
    AUTO(arena_deinit) struct arena arena = {.size_max = PICK_MAX};

    if (!volume_needs_may_have(pod) ||
        (change->before != NULL && change->after != NULL &&
            occupancy_is_same(change->before, change->after) &&
            pod_shutdown_is_complete(change->before) == pod_shutdown_is_complete(change->after))) {
        return;
    }
    if (volume_needs_names(pod, &arena, &names) == ERR_OK) {
        key.namespace = lookup_key(pod).namespace;
        for (uint32_t i = 0; i < names.count; i++) {
            key.name = names.items[i];
            lookup_touch(touch, &key);
        }
    }
}

static void on_change(const struct change *change, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch)
{
    if (kind->builtin == KIND_PERSISTENT_VOLUME_CLAIM) {
        reactor_touch(touch, change_key(change));
    } else if (kind->builtin == KIND_PERSISTENT_VOLUME) {
        on_volume_changed(change, view, touch);
    } else if (kind->builtin == KIND_STORAGE_CLASS && change->after != NULL) {
        enqueue_open(view, lookup_key(change->after).name, bytes_of(NULL, 0), touch);
    } else if (kind->builtin == KIND_POD) {
        on_pod_changed(change, touch);
    }
}

/* -- Events and updates ------------------------------------------------------------------------ */

static void record_event(
    struct pass *pass, const char *reason, bool is_warning, struct bytes message)
{
    struct reactor_event event = {.schema = builtin_kind(KIND_PERSISTENT_VOLUME_CLAIM),
        .about = pass->claim.doc,
        .reason = reason};

    reaction_note(pass->reaction, pass->input->arena, &event, is_warning, "%.*s", TEXT_OF(message));
}

static void record_text(struct pass *pass, const char *reason, bool is_warning, const char *message)
{
    record_event(pass, reason, is_warning, bytes_of_string(message));
}

static enum err update(struct pass *pass, struct doc doc)
{
    return reaction_update(pass->reaction, &pass->tree, KIND_PERSISTENT_VOLUME_CLAIM, doc);
}

/* -- Deleted claims ---------------------------------------------------------------------------- */

static enum err remove_finalizer(struct pass *pass)
{
    struct tree *tree = &pass->tree;
    struct doc doc = tree_shallow(tree, &pass->claim.doc);
    const struct object_key key =
        lookup_key_in(KIND_PERSISTENT_VOLUME_CLAIM, pass->claim.namespace, pass->claim.name);
    const struct object *pod;

    TRY(volume_needs_find_protector(
        pass->input->view, view_get(pass->input->view, &key), pass->input->arena, &pod));
    if (pod != NULL) {
        return ERR_OK;
    }
    if (!object_edit_has_finalizer(&doc, ADMISSION_VOLUME_CLAIM_FINALIZER)) {
        return tree->err;
    }
    object_edit_remove_finalizer(tree, &doc, ADMISSION_VOLUME_CLAIM_FINALIZER);
    return update(pass, doc);
}

/* -- Bound claims ------------------------------------------------------------------------------ */

/* Expand a local volume to its claim's request. One log entry updates both objects. */
static enum err grow(struct pass *pass, const struct doc *volume)
{
    struct tree *tree = &pass->tree;
    const struct doc *requested =
        tree_at(GET(pass->claim.spec, PersistentVolumeClaimSpec.resources.requests), "storage");
    struct doc doc = tree_shallow(tree, &pass->claim.doc), of_volume = tree_shallow(tree, volume);
    const struct doc *class = claim_source_class(volume);
    struct doc capacity = doc_object();
    struct quantity has;
    enum err err = tree->err;

    if (!volume_claim_is_local(&pass->claim) || requested == NULL || class == NULL ||
        !bytes_are_equal(doc_bytes(class), pass->claim.class) ||
        !GET_BOOL(&pass->claim.of_class, StorageClass.allowVolumeExpansion) ||
        quantity_parse(tree_text(GET(&doc, PersistentVolumeClaim.status.capacity), "storage"),
            &has) != ERR_OK ||
        quantity_compare(&pass->claim.size, &has) <= 0) {
        return err;
    }
    tree_set(tree, &capacity, "storage", *requested);
    SET_SPEC(tree, &of_volume, PersistentVolumeSpec.capacity, capacity);
    SET_STATUS(tree, &doc, PersistentVolumeClaimStatus.capacity, capacity);
    record_text(pass, "FileSystemResizeSuccessful", false, "the local volume was expanded");
    TRY(reaction_update(pass->reaction, tree, KIND_PERSISTENT_VOLUME, of_volume));
    return update(pass, doc);
}

/* Whether the volume lacks a claimRef although a claim is still bound to it (volume_phase.c). */
static bool is_held(const struct doc *volume)
{
    return !HAS(volume, PersistentVolume.spec.claimRef) &&
           TEXT_IS(volume, PersistentVolume.status.phase, "Bound");
}

static enum err set_lost(struct pass *pass, const char *reason, const char *message)
{
    struct tree *tree = &pass->tree;
    struct doc doc = tree_shallow(tree, &pass->claim.doc);
    struct doc status = tree_shallow(tree, GET(&doc, PersistentVolumeClaim.status));

    if (pass->claim.phase == VOLUME_CLAIM_LOST) {
        return ERR_OK;
    }
    SET_FIELD(tree, &status, PersistentVolumeClaimStatus.phase, doc_text("Lost"));
    (void)doc_object_remove(&status, bytes_of_string("accessModes"));
    (void)doc_object_remove(&status, bytes_of_string("capacity"));
    SET_FIELD(tree, &doc, PersistentVolumeClaim.status, status);
    record_text(pass, reason, true, message);
    return update(pass, doc);
}

/* A claim that was bound once follows its volume: it is lost without it, and binds it again. */
static enum err sync_bound(struct pass *pass)
{
    const struct reactor_input *input = pass->input;
    bool is_bound = pass->claim.phase == VOLUME_CLAIM_BOUND;
    const struct doc *holder;
    struct doc volume;

    TRY(volume_claim_volume(input->view, pass->claim.volume, input->arena, &volume));
    if (volume.type == DOC_NULL) {
        return set_lost(pass, "ClaimLost",
            "Bound claim has lost its PersistentVolume. Data on the volume is lost!");
    }
    holder = GET(&volume, PersistentVolume.spec.claimRef);
    if (holder != NULL && !volume_claim_matches_reference(&pass->claim, holder)) {
        return set_lost(
            pass, "ClaimMisbound", "The claimRef of its PersistentVolume names another claim");
    }
    if (is_bound && GET_TEXT(holder, ObjectReference.uid).size > 0) {
        return grow(pass, &volume);
    }
    if (is_bound && input->silent_ms < REBIND_MS) {
        pass->reaction->again_ms = input->now_ms + REBIND_MS - input->silent_ms;
        return ERR_OK;
    }
    return !is_bound && is_held(&volume)
               ? ERR_OK
               : volume_binding_bind(input, pass->reaction, &pass->claim, &volume);
}

/* -- Unbound claims ---------------------------------------------------------------------------- */

/* Assign the default StorageClass to a claim that was created before there was one. */
static enum err assign_default_class(struct pass *pass, bool *out_is_done)
{
    struct tree *tree = &pass->tree;
    struct doc doc = tree_shallow(tree, &pass->claim.doc);
    struct bytes class;
    enum err err = admission_volume_default_class(pass->input->view, pass->input->arena, &class);

    *out_is_done = err == ERR_OK && class.size > 0;
    if (!*out_is_done) {
        return err;
    }
    SET_SPEC(tree, &doc, PersistentVolumeClaimSpec.storageClassName, doc_string(class));
    return update(pass, doc);
}

/* Bind the claim to the volume in spec.volumeName, if possible. */
static enum err bind_named(struct pass *pass)
{
    struct arena *arena = pass->input->arena;
    const struct doc *holder;
    const char *mismatch;
    struct doc volume;

    TRY(volume_claim_volume(pass->input->view, pass->claim.volume, arena, &volume));
    if (volume.type == DOC_NULL) {
        return ERR_OK; /* The volume may be created later. */
    }
    holder = GET(&volume, PersistentVolume.spec.claimRef);
    mismatch = holder != NULL ? NULL : volume_claim_mismatch(&pass->claim, &volume);
    if (is_held(&volume) ||
        (holder != NULL && !volume_claim_matches_reference(&pass->claim, holder))) {
        record_event(pass, "FailedBinding", true,
            text_format(arena, "volume \"%.*s\" already bound to a different claim.",
                TEXT_OF(pass->claim.volume)));
    } else if (mismatch != NULL) {
        record_event(pass, "VolumeMismatch", true,
            text_format(arena, "Cannot bind to requested volume \"%.*s\": %s",
                TEXT_OF(pass->claim.volume), mismatch));
    } else {
        return volume_binding_bind(pass->input, pass->reaction, &pass->claim, &volume);
    }
    return ERR_OK;
}

/* No volume matches: request one from the provisioner, or record why that is impossible. */
static enum err request_provisioning(struct pass *pass)
{
    struct arena *arena = pass->input->arena;
    struct bytes provisioner = GET_TEXT(&pass->claim.of_class, StorageClass.provisioner);

    if (pass->claim.class.size == 0) {
        record_text(pass, "FailedBinding", false,
            "no persistent volumes available for this claim and no storage class is set");
    } else if (pass->claim.of_class.type == DOC_NULL) {
        record_event(pass, "ProvisioningFailed", true,
            text_format(arena, "storageclass.storage.k8s.io \"%.*s\" not found",
                TEXT_OF(pass->claim.class)));
    } else if (volume_claim_is_local(&pass->claim)) {
        record_text(pass, "ProvisioningFailed", true,
            "the local provisioner requires a StorageClass with "
            "volumeBindingMode WaitForFirstConsumer");
    } else if (text_is(provisioner, "kubernetes.io/no-provisioner")) {
        record_text(pass, "FailedBinding", false,
            "no persistent volumes available for this claim, and its class has no provisioner");
    } else {
        record_event(pass, "ExternalProvisioning", false,
            text_format(arena,
                "Waiting for a volume to be created either by the external provisioner '%.*s' or "
                "manually by the system administrator. If volume creation is delayed, please "
                "verify that the provisioner is running and correctly registered.",
                TEXT_OF(provisioner)));
        return volume_binding_request(pass->input, pass->reaction, &pass->claim, bytes_of(NULL, 0));
    }
    return ERR_OK;
}

/* Handle WaitForFirstConsumer. If a pod that uses the claim already has a node, bind for that
 * node. */
static enum err wait_for_pod(struct pass *pass)
{
    struct object_key key = object_key_of("", "nodes", "", "");
    struct placement_node node = {0};
    const struct object *pod, *object;
    struct doc doc;
    bool is_waiting;
    const char *refusal =
        volume_claim_is_local(&pass->claim) ? volume_claim_refusal(&pass->claim) : NULL;
    enum err err = volume_needs_find_user(pass->input->view, pass->claim.namespace,
        pass->claim.name, false, pass->input->arena, &pod);

    if (err == ERR_OK && refusal != NULL) {
        record_text(pass, "ProvisioningFailed", true, refusal);
        return ERR_OK;
    }
    if (err != ERR_OK || pod == NULL) {
        record_text(pass, "WaitForFirstConsumer", false,
            "waiting for first consumer to be created before binding");
        return err;
    }
    key.name = node.name = object_peek_text(pod, "spec", "nodeName");
    TRY(lookup_object(pass->input, &key, &doc, &object));
    node.labels = GET(&doc, Object.metadata.labels);
    return object == NULL
               ? ERR_OK
               : volume_needs_settle(pass->input, pass->reaction, pod, &node, &is_waiting);
}

static enum err find_volume(struct pass *pass)
{
    struct volume_claim_offer *offers;
    uint32_t count;
    bool is_done = false;

    if (!pass->claim.has_class) {
        TRY(assign_default_class(pass, &is_done));
    }
    if (is_done) {
        return ERR_OK;
    }
    if (pass->claim.volume.size > 0) {
        return bind_named(pass);
    }
    TRY(volume_claim_offers(pass->input->view, &pass->claim,
        (struct volume_claim_filter){.is_meant = pass->claim.is_late}, pass->input->arena, &offers,
        &count));
    if (count > 0) {
        return volume_binding_bind(pass->input, pass->reaction, &pass->claim, &offers[0].volume);
    }
    return pass->claim.is_late ? wait_for_pod(pass) : request_provisioning(pass);
}

static enum err react(const struct reactor_input *input, struct reaction *out_reaction)
{
    struct pass pass = {.input = input, .reaction = out_reaction};
    struct object_key key;

    TRY(object_key_decode(input->key, &key));
    tree_init(&pass.tree, input->arena);
    TRY(volume_claim_read(input->view, key.namespace, key.name, input->arena, &pass.claim));
    if (pass.claim.phase == VOLUME_CLAIM_MISSING) {
        return ERR_OK;
    }
    if (pass.claim.is_going) {
        return remove_finalizer(&pass);
    }
    return pass.claim.phase == VOLUME_CLAIM_OPEN ? find_volume(&pass) : sync_bound(&pass);
}

const struct reactor volume_claims_reactor = {.name = "persistent-volume-binder",
    .version = 7,
    .component = "persistentvolume-controller",
    .simulation = REACTOR_JUMPING,
    .on_change = on_change,
    .react = react};
