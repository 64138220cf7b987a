/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/autoscaler/autoscaler_reference.h"

#include "base/text.h"
#include "base/try.h"
#include "schema/field/condition.h"
#include "schema/field/field.h"
#include "schema/groups/autoscaling/scale.h"
#include "state/object_doc.h"
#include "state/registry/type_registry.h"

const struct schema_kind *autoscaler_reference_kind(
    const struct view *view, const struct doc *reference)
{
    struct bytes version = GET_TEXT(reference, CrossVersionObjectReference.apiVersion);
    struct bytes name = GET_TEXT(reference, CrossVersionObjectReference.kind);
    const uint8_t *slash = version.size == 0 ? NULL : memchr(version.base, '/', version.size);
    struct bytes group = bytes_of(version.base, slash == NULL ? 0 : (size_t)(slash - version.base));
    size_t count;
    const struct schema_kind *kinds = schema_kinds(&count);

    for (size_t i = 0; i < count; i++) {
        if (text_is(name, kinds[i].kind) && text_is(group, kinds[i].group) &&
            kinds[i].plural[0] != '\0') {
            return &kinds[i];
        }
    }
    return group.size == 0 ? NULL : registry_kind_referenced(view, version, name);
}

enum err autoscaler_reference_target(const struct view *view, const struct doc *autoscaler,
    struct arena *arena, struct scale_target *out_target)
{
    const struct doc *reference = GET(autoscaler, HorizontalPodAutoscaler.spec.scaleTargetRef);
    const struct schema_kind *kind = autoscaler_reference_kind(view, reference);
    struct scale_target target = {.doc = doc_null()};
    struct object_key key = {.namespace = GET_TEXT(autoscaler, Object.metadata.namespace),
        .name = GET_TEXT(reference, CrossVersionObjectReference.name)};

    if (kind != NULL) {
        key.group = bytes_of_string(kind->group);
        key.resource = bytes_of_string(kind->plural);
        kind = registry_kind_of(view, &key);
    }
    if (kind != NULL && scale_is_served(kind)) {
        target.object = view_get(view, &key);
    }
    if (target.object != NULL) {
        TRY(object_doc_of(target.object, kind, 0, arena, &target.doc));
        TRY(scale_selector(kind, &target.doc, arena, &target.selector));
        target.kind = kind;
        target.replicas = scale_desired(kind, &target.doc);
    }
    *out_target = target;
    return ERR_OK;
}

/* Releases up to 0.11.0 and Kubernetes up to 1.35 do not set the condition. Their status shows that
 * they have just scaled the target to zero, or went on scaling while it was there. */
static bool was_active_at_zero(const struct doc *autoscaler)
{
    const struct doc *active = condition_find(autoscaler, "ScalingActive");

    return GET_INT(autoscaler, HorizontalPodAutoscaler.status.desiredReplicas) == 0 &&
           (TEXT_IS(
                condition_find(autoscaler, "AbleToScale"), Condition.reason, "SucceededRescale") ||
               (GET_INT(autoscaler, HorizontalPodAutoscaler.status.currentReplicas) == 0 &&
                   active != NULL && !TEXT_IS(active, Condition.reason, "ScalingDisabled")));
}

/* kubernetes: reconcileAutoscaler in pkg/controller/podautoscaler/horizontal.go. */
bool autoscaler_reference_is_disabled(
    const struct doc *autoscaler, const struct scale_target *target)
{
    return target->replicas == 0 && !condition_is_true(autoscaler, AUTOSCALER_SCALED_TO_ZERO) &&
           !was_active_at_zero(autoscaler);
}
