/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/statefulset/statefulset_pvc.h"

#include "base/text.h"
#include "base/uuid.h"
#include "controllers/common/object_edit.h"
#include "controllers/common/reaction_write.h"
#include "controllers/lookup.h"
#include "controllers/lookup/lookup_view.h"
#include "controllers/ownership.h"
#include "controllers/reaction.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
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
    return err != ERR_OK ? err : claims->tree->err;
}

enum err statefulset_pvc_make(
    const struct statefulset_pvc *claims, struct doc *pod, bool *out_is_held)
{
    enum err err = statefulset_pvc_complete(claims, out_is_held);

    if (err != ERR_OK) {
        return err;
    }
    if (tree_count(templates_of(claims)) > 0) {
        set_volumes(claims, pod);
    }
    return claims->tree->err;
}

/* -- Existing pods ----------------------------------------------------------------------------- */

static bool has_owner(const struct object *claim, const struct doc *owner)
{
    struct object_owner owners[OBJECT_PEEK_OWNERS_MAX];
    uint32_t count = object_peek_owners(claim, owners);
    struct bytes uid = GET_TEXT(owner, Object.metadata.uid);

    for (uint32_t i = 0; i < count; i++) {
        char text[UUID_TEXT_SIZE + 1];

        uuid_write(owners[i].uid, text);
        if (text_is(uid, text)) {
            return true;
        }
    }
    return false;
}

/* Set the claim's owner to the StatefulSet, the pod, or neither. */
static enum err set_owner(const struct statefulset_pvc *claims, const struct object_key *key,
    const struct doc *condemned, bool is_of_set, bool is_of_pod)
{
    struct tree *tree = claims->tree;
    const struct object *claim;
    struct doc doc;
    enum err err = lookup_object(claims->input, key, &doc, &claim);

    if (err != ERR_OK || claim == NULL ||
        (has_owner(claim, claims->set) == is_of_set &&
            (condemned == NULL || has_owner(claim, condemned) == is_of_pod))) {
        return err;
    }
    doc = tree_shallow(tree, &doc);
    SET_FIELD(tree, &doc, Object.metadata, tree_shallow(tree, GET(&doc, Object.metadata)));
    ownership_remove(tree, &doc, GET_TEXT(claims->set, StatefulSet.metadata.uid));
    if (is_of_set) {
        ownership_add_controller(tree, &doc, builtin_kind(KIND_STATEFUL_SET), claims->set);
    } else if (is_of_pod) {
        ownership_add_controller(tree, &doc, builtin_kind(KIND_POD), condemned);
    }
    return reaction_update(claims->reaction, tree, KIND_PERSISTENT_VOLUME_CLAIM, doc);
}

enum err statefulset_pvc_set_owners(
    const struct statefulset_pvc *claims, const struct doc *condemned)
{
    const struct doc *templates = templates_of(claims);
    bool is_of_pod =
        condemned != NULL &&
        is_deleted(claims, FIELD(StatefulSetPersistentVolumeClaimRetentionPolicy.whenScaled));
    bool is_of_set =
        !is_of_pod &&
        is_deleted(claims, FIELD(StatefulSetPersistentVolumeClaimRetentionPolicy.whenDeleted));
    enum err err = ERR_OK;

    for (uint32_t i = 0; i < tree_count(templates) && err == ERR_OK; i++) {
        struct object_key key = key_of(claims, &templates->elements[i]);

        err = key.name.size == 0 ? ERR_NO_MEMORY
                                 : set_owner(claims, &key, condemned, is_of_set, is_of_pod);
    }
    return err;
}
