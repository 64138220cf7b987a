/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The controller for generic ephemeral volumes: creates a PersistentVolumeClaim named POD-VOLUME
 * for each, which is deleted with its pod.
 */
#include "base/text.h"
#include "base/try.h"
#include "controllers/common/reaction_write.h"
#include "controllers/lookup.h"
#include "controllers/lookup/lookup_view.h"
#include "controllers/ownership.h"
#include "controllers/reaction.h"
#include "controllers/volume/volume_needs.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "state/object_peek.h"

static void on_change(const struct change *change, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch)
{
    struct object_key key = object_key_of("", "pods", "", "");
    struct object_owner owner;

    (void)view;
    if (kind->builtin == KIND_POD && change->before == NULL &&
        volume_needs_has_ephemeral(change->after)) {
        reactor_touch(touch, change_key(change));
    } else if (kind->builtin == KIND_PERSISTENT_VOLUME_CLAIM && change->after == NULL &&
               object_peek_controller(change->before, &owner) && text_is(owner.kind, "Pod")) {
        key.namespace = lookup_key(change->before).namespace;
        key.name = owner.name;
        lookup_touch(touch, &key);
    }
}

static enum err make_claim(const struct reactor_input *input, struct reaction *reaction,
    const struct doc *pod, const struct doc *template, struct bytes name)
{
    const struct doc *given = GET(template, PersistentVolumeClaimTemplate.metadata);
    struct doc claim = doc_object(), metadata;
    struct tree tree = {.arena = input->arena};

    metadata = tree_shallow(&tree, given);
    SET_FIELD(&tree, &metadata, ObjectMeta.name, doc_string(name));
    SET_FIELD(
        &tree, &metadata, ObjectMeta.namespace, doc_string(GET_TEXT(pod, Pod.metadata.namespace)));
    SET_FIELD(&tree, &claim, Object.metadata, metadata);
    SET_FIELD(&tree, &claim, PersistentVolumeClaim.spec,
        *GET(template, PersistentVolumeClaimTemplate.spec));
    ownership_add_controller(&tree, &claim, builtin_kind(KIND_POD), pod);
    return reaction_create(reaction, &tree, KIND_PERSISTENT_VOLUME_CLAIM, claim);
}

static enum err react(const struct reactor_input *input, struct reaction *out_reaction)
{
    struct reactor_event event = {.schema = builtin_kind(KIND_POD), .reason = "FailedBinding"};
    struct object_key key, at_claim = object_key_of("", "persistentvolumeclaims", "", "");
    const struct object *object;
    const struct doc *volumes;
    struct doc pod;

    TRY(lookup_reconciled(input, &key, &pod, &object));
    if (object == NULL || HAS(&pod, Pod.metadata.deletionTimestamp)) {
        return ERR_OK;
    }
    event.about = pod;
    volumes = GET(&pod, Pod.spec.volumes);
    at_claim.namespace = key.namespace;
    for (uint32_t i = 0; i < tree_count(volumes); i++) {
        const struct doc *template =
            GET(&volumes->elements[i], Volume.ephemeral.volumeClaimTemplate);
        const struct object *claim;

        if (template == NULL) {
            continue;
        }
        at_claim.name = text_format(input->arena, "%.*s-%.*s", TEXT_OF(key.name),
            TEXT_OF(GET_TEXT(&volumes->elements[i], Volume.name)));
        claim = view_get(input->view, &at_claim);
        if (claim == NULL) {
            TRY(make_claim(input, out_reaction, &pod, template, at_claim.name));
        } else if (!lookup_is_controlled_by(claim, object)) {
            reaction_note(out_reaction, input->arena, &event, true,
                "PVC %.*s/%.*s was not created for pod %.*s/%.*s (pod is not owner)",
                TEXT_OF(key.namespace), TEXT_OF(at_claim.name), TEXT_OF(key.namespace),
                TEXT_OF(key.name));
        }
    }
    return ERR_OK;
}

const struct reactor volume_ephemeral_reactor = {
    .name = "ephemeral-volume-controller", .version = 1, .on_change = on_change, .react = react};
