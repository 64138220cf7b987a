/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/statefulset/statefulset_pvc.h"

#include "base/text.h"
#include "base/try.h"
#include "controllers/common/object_edit.h"
#include "controllers/common/reaction_write.h"
#include "controllers/lookup.h"
#include "controllers/lookup/lookup_view.h"
#include "controllers/ownership.h"
#include "controllers/reaction.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "state/object_doc.h"
#include "state/object_peek.h"

static const struct doc *templates_of(const struct statefulset_pvc *claims)
{
    return GET(claims->set, StatefulSet.spec.volumeClaimTemplates);
}

static struct bytes template_name(const struct doc *template)
{
    return GET_TEXT(template, PersistentVolumeClaim.metadata.name);
}

/* The key of the claim, whose name belongs to the arena. */
static struct object_key key_of(const struct statefulset_pvc *claims, const struct doc *template)
{
    struct bytes name = text_format(
        claims->tree->arena, "%.*s-%.*s", TEXT_OF(template_name(template)), TEXT_OF(claims->pod));

    return lookup_key_in(
        KIND_PERSISTENT_VOLUME_CLAIM, GET_TEXT(claims->set, StatefulSet.metadata.namespace), name);
}

static bool is_deleted(const struct statefulset_pvc *claims, field_id when)
{
    const struct doc *policy =
        GET(claims->set, StatefulSet.spec.persistentVolumeClaimRetentionPolicy);

    return field_text_is(policy, when, "Delete");
}

/* -- New pods ---------------------------------------------------------------------------------- */

static enum err make_claim(
    const struct statefulset_pvc *claims, const struct doc *template, struct bytes name)
{
    struct tree *tree = claims->tree;
    const struct doc *selected = GET(claims->set, StatefulSet.spec.selector.matchLabels);
    const struct doc *given = GET(template, PersistentVolumeClaim.metadata.labels);
    struct doc claim = doc_object(),
               metadata = tree_shallow(tree, GET(template, PersistentVolumeClaim.metadata));
    struct doc labels = tree_shallow(tree, given);

    for (uint32_t i = 0; i < tree_count(selected); i++) {
        tree_set_bytes(tree, &labels, doc_key(&selected->members[i]), selected->members[i].value);
    }
    SET_FIELD(tree, &metadata, ObjectMeta.name, doc_string(name));
    SET_FIELD(tree, &metadata, ObjectMeta.namespace,
        doc_string(GET_TEXT(claims->set, StatefulSet.metadata.namespace)));
    SET_FIELD(tree, &metadata, ObjectMeta.labels, labels);
    SET_FIELD(tree, &claim, Object.metadata, metadata);
    SET_FIELD(tree, &claim, PersistentVolumeClaim.spec, *GET(template, PersistentVolumeClaim.spec));
    if (is_deleted(claims, FIELD(StatefulSetPersistentVolumeClaimRetentionPolicy.whenDeleted))) {
        ownership_add_controller(tree, &claim, builtin_kind(KIND_STATEFUL_SET), claims->set);
    }
    return reaction_create(claims->reaction, tree, KIND_PERSISTENT_VOLUME_CLAIM, claim);
}

static void record_created(const struct statefulset_pvc *claims, struct bytes name)
{
    struct reactor_event event = {.schema = builtin_kind(KIND_STATEFUL_SET),
        .about = *claims->set,
        .reason = "SuccessfulCreate"};

    reaction_note(claims->reaction, claims->tree->arena, &event, false,
        "create Claim %.*s Pod %.*s in StatefulSet %.*s success", TEXT_OF(name),
        TEXT_OF(claims->pod), TEXT_OF(GET_TEXT(claims->set, StatefulSet.metadata.name)));
}

/* Add a volume for each claim template, replacing any pod volume with the same name. */
static void set_volumes(const struct statefulset_pvc *claims, struct doc *pod)
{
    struct tree *tree = claims->tree;
    const struct doc *templates = templates_of(claims);
    struct doc volumes = doc_array();

    FOR_EACH (template, templates) {
        struct doc volume = doc_object(), source = doc_object();

        SET_FIELD(tree, &source, PersistentVolumeClaimVolumeSource.claimName,
            doc_string(key_of(claims, template).name));
        SET_FIELD(tree, &volume, Volume.name, doc_string(template_name(template)));
        SET_FIELD(tree, &volume, Volume.persistentVolumeClaim, source);
        tree_append(tree, &volumes, volume);
    }
    FOR_EACH (other, GET_LIST(pod, Pod.spec.volumes)) {
        struct bytes name = GET_TEXT(other, Volume.name);
        bool is_replaced = false;

        FOR_EACH (item, templates) {
            is_replaced = is_replaced || bytes_are_equal(name, template_name(item));
        }
        if (!is_replaced) {
            tree_append(tree, &volumes, *other);
        }
    }
    SET_SPEC(tree, pod, PodSpec.volumes, volumes);
}

enum err statefulset_pvc_complete(const struct statefulset_pvc *claims, bool *out_is_held)
{
    const struct doc *templates = templates_of(claims);
    enum err err = ERR_OK;

    *out_is_held = false;
    FOR_EACH (template, templates) {
        struct object_key key = key_of(claims, template);
        const struct object *claim = view_get(claims->input->view, &key);

        *out_is_held = *out_is_held ||
                       (claim != NULL && object_peek_has(claim, "metadata", "deletionTimestamp"));
    }
    for (uint32_t i = 0; i < tree_count(templates) && err == ERR_OK && !*out_is_held; i++) {
        struct object_key key = key_of(claims, &templates->elements[i]);

        if (view_get(claims->input->view, &key) == NULL) {
            err = make_claim(claims, &templates->elements[i], key.name);
            record_created(claims, key.name);
        }
    }
    TRY(err);
    return claims->tree->err;
}

enum err statefulset_pvc_make(
    const struct statefulset_pvc *claims, struct doc *pod, bool *out_is_held)
{
    TRY(statefulset_pvc_complete(claims, out_is_held));
    if (tree_count(templates_of(claims)) > 0) {
        set_volumes(claims, pod);
    }
    return claims->tree->err;
}

/* -- Existing pods ----------------------------------------------------------------------------- */

/* How a claim's owner references relate to its StatefulSet and pod. */
struct claim_owners {
    uint32_t own_count;      /* References to either of them. */
    enum builtin controller; /* Which of them is the controller, or KIND_NONE. */
    bool has_other_controller;
    bool is_stale; /* It belongs to an earlier StatefulSet or pod of the same name. */
};

static struct claim_owners read_owners(
    const struct statefulset_pvc *claims, const struct doc *claim, const struct doc *pod)
{
    struct claim_owners owners = {.controller = KIND_NONE};

    FOR_EACH (reference, GET_LIST(claim, Object.metadata.ownerReferences)) {
        const struct schema_kind *kind =
            schema_kind_typed(GET_TEXT(reference, OwnerReference.apiVersion),
                GET_TEXT(reference, OwnerReference.kind));
        enum builtin builtin = kind == NULL ? KIND_NONE : kind->builtin;
        const struct doc *owner = builtin == KIND_POD ? pod : claims->set;
        bool is_controller = GET_BOOL(reference, OwnerReference.controller);

        if ((builtin != KIND_POD && builtin != KIND_STATEFUL_SET) ||
            !bytes_are_equal(
                GET_TEXT(reference, OwnerReference.name), GET_TEXT(owner, Object.metadata.name))) {
            owners.has_other_controller = owners.has_other_controller || is_controller;
        } else if (bytes_are_equal(GET_TEXT(reference, OwnerReference.uid),
                       GET_TEXT(owner, Object.metadata.uid))) {
            owners.own_count++;
            owners.controller = is_controller ? builtin : owners.controller;
        } else {
            owners.is_stale = true;
        }
    }
    return owners;
}

static void record_conflict(const struct statefulset_pvc *claims, struct bytes name)
{
    struct reactor_event event = {.schema = builtin_kind(KIND_STATEFUL_SET),
        .about = *claims->set,
        .reason = "ConflictingController"};

    reaction_note(claims->reaction, claims->tree->arena, &event, true,
        "the retention policy does not apply to the claim %.*s, which has another controller",
        TEXT_OF(name));
}

/* Make the StatefulSet, the pod or neither (KIND_NONE) the claim's controller. */
static enum err set_owner(const struct statefulset_pvc *claims, const struct object_key *key,
    const struct doc *pod, enum builtin wanted)
{
    struct tree *tree = claims->tree;
    struct claim_owners owners;
    const struct object *claim;
    struct doc doc;

    TRY(lookup_object(claims->input, key, &doc, &claim));
    if (claim == NULL) {
        return ERR_OK;
    }
    owners = read_owners(claims, &doc, pod);
    if (owners.has_other_controller && wanted != KIND_NONE) {
        record_conflict(claims, key->name);
        wanted = KIND_NONE;
    }
    if (owners.is_stale ||
        (owners.controller == wanted && owners.own_count == (wanted == KIND_NONE ? 0U : 1U))) {
        return ERR_OK;
    }
    ownership_remove(tree, &doc, GET_TEXT(claims->set, StatefulSet.metadata.uid));
    ownership_remove(tree, &doc, GET_TEXT(pod, Pod.metadata.uid));
    if (wanted != KIND_NONE) {
        ownership_add_controller(
            tree, &doc, builtin_kind(wanted), wanted == KIND_POD ? pod : claims->set);
    }
    return reaction_update(claims->reaction, tree, KIND_PERSISTENT_VOLUME_CLAIM, doc);
}

enum err statefulset_pvc_set_owners(
    const struct statefulset_pvc *claims, const struct object *pod, bool is_condemned)
{
    const struct doc *templates = templates_of(claims);
    enum builtin wanted = KIND_NONE;
    struct doc reference;

    if (tree_count(templates) == 0) {
        return ERR_OK;
    }
    if (is_condemned &&
        is_deleted(claims, FIELD(StatefulSetPersistentVolumeClaimRetentionPolicy.whenScaled))) {
        wanted = KIND_POD;
    } else if (is_deleted(
                   claims, FIELD(StatefulSetPersistentVolumeClaimRetentionPolicy.whenDeleted))) {
        wanted = KIND_STATEFUL_SET;
    }
    TRY(object_doc_reference(pod, claims->tree->arena, &reference));
    for (uint32_t i = 0; i < tree_count(templates); i++) {
        struct object_key key = key_of(claims, &templates->elements[i]);

        if (key.name.size == 0) {
            return ERR_NO_MEMORY;
        }
        TRY(set_owner(claims, &key, &reference, wanted));
    }
    return ERR_OK;
}
