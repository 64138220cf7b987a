/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/admission/admission_volume.h"

#include "base/pick.h"
#include "base/try.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "schema/quantity.h"
#include "schema/storage/claim_source.h"
#include "state/view_resource.h"
#include "writer/admission/class/admission_class.h"
#include "writer/admission/storage_class.h"
#include "writer/admission/trash_retention.h"

/* Add the finalizer unless the object has it. */
static void add_finalizer(struct tree *tree, struct doc *object, const char *finalizer)
{
    struct doc *metadata = tree_object_in(tree, object, "metadata");
    const struct doc *before = GET(metadata, ObjectMeta.finalizers);
    struct doc finalizers = before == NULL ? doc_array() : tree_shallow(tree, before);
    struct doc name = doc_text(finalizer);

    if (metadata != NULL && !tree_has(before, &name)) {
        tree_append(tree, &finalizers, name);
        SET_FIELD(tree, metadata, ObjectMeta.finalizers, finalizers);
    }
}

/* -- Claims ------------------------------------------------------------------------------------ */

enum err admission_volume_default_class(
    const struct view *view, struct arena *arena, struct bytes *out_name)
{
    return admission_class_find_default(view, builtin_kind(KIND_STORAGE_CLASS),
        "storageclass.kubernetes.io/is-default-class", arena, out_name);
}

enum err admission_volume_claim(const struct admission *admission)
{
    struct writing *writing = admission->writing;
    struct tree *tree = &writing->tree;
    struct doc *spec = tree_object_in(tree, admission->object, "spec");
    struct bytes class;

    add_finalizer(tree, admission->object, ADMISSION_VOLUME_CLAIM_FINALIZER);
    if (spec != NULL && claim_source_class(admission->object) == NULL) {
        TRY(admission_volume_default_class(writing->source.view, tree->arena, &class));
        if (class.size > 0) {
            SET_FIELD(tree, spec, PersistentVolumeClaimSpec.storageClassName, doc_string(class));
        }
    }
    return tree->err;
}

static bool is_grown(const struct doc *old, const struct doc *claim)
{
    static const char path[] = "spec.resources.requests.storage";
    const struct doc *was = tree_at(old, path), *wanted = tree_at(claim, path);
    struct quantity a, b;

    return was != NULL && wanted != NULL && quantity_parse(doc_bytes(was), &a) == ERR_OK &&
           quantity_parse(doc_bytes(wanted), &b) == ERR_OK && quantity_compare(&b, &a) > 0;
}

enum err admission_volume_check_expansion(const struct view *view, const struct doc *old,
    const struct doc *claim, struct arena *arena, const char **out_refusal)
{
    static const struct pick wanted[] = {{"allowVolumeExpansion", NULL}, {NULL, NULL}};
    const struct doc *name = storage_class_of_claim(view, claim);
    const struct object *class = NULL;
    struct doc doc = doc_null();

    *out_refusal = NULL;
    if (!is_grown(old, claim)) {
        return ERR_OK;
    }
    if (!TEXT_IS(old, PersistentVolumeClaim.status.phase, "Bound")) {
        *out_refusal = "Only bound persistent volume claims can be expanded";
        return ERR_OK;
    }
    if (name != NULL && name->count > 0) {
        class = view_get_named(
            view, "storage.k8s.io", "storageclasses", VIEW_NO_NAMESPACE, doc_bytes(name));
    }
    if (class != NULL) {
        TRY(pick_read(object_body(class), wanted, arena, &doc));
    }
    if (!GET_BOOL(&doc, StorageClass.allowVolumeExpansion)) {
        *out_refusal = "only dynamically provisioned pvc can be resized and the storageclass that "
                       "provisions the pvc must support resize";
    }
    return ERR_OK;
}

/* -- Volumes ----------------------------------------------------------------------------------- */

static void set_transition_time(const struct admission *admission)
{
    struct tree *tree = &admission->writing->tree;
    struct doc *status = tree_object_in(tree, admission->object, "status");

    if (status != NULL) {
        SET_FIELD(tree, status, PersistentVolumeStatus.lastPhaseTransitionTime,
            doc_string(admission->writing->now));
    }
}

enum err admission_volume(const struct admission *admission)
{
    add_finalizer(&admission->writing->tree, admission->object, ADMISSION_VOLUME_FINALIZER);
    set_transition_time(admission);
    TRY(admission->writing->tree.err);
    return trash_retention_admit(admission);
}

enum err admission_volume_change(const struct admission *admission)
{
    struct bytes now = GET_TEXT(admission->object, PersistentVolume.status.phase);

    if (!bytes_are_equal(now, GET_TEXT(admission->old, PersistentVolume.status.phase))) {
        set_transition_time(admission);
    } else if (!HAS(admission->object, PersistentVolume.status.lastPhaseTransitionTime) &&
               HAS(admission->old, PersistentVolume.status.lastPhaseTransitionTime)) {
        SET_FIELD(&admission->writing->tree, tree_member(admission->object, "status"),
            PersistentVolumeStatus.lastPhaseTransitionTime,
            *GET(admission->old, PersistentVolume.status.lastPhaseTransitionTime));
    }
    TRY(admission->writing->tree.err);
    return trash_retention_admit(admission);
}

enum err admission_volume_class(const struct admission *admission)
{
    add_finalizer(&admission->writing->tree, admission->object, ADMISSION_VOLUME_CLASS_FINALIZER);
    return admission->writing->tree.err;
}
