/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Resolves the references of a HorizontalPodAutoscaler (HPA): its scale target, and the object that
 * an Object metric describes. As in Kubernetes, only the group and kind count, not the version.
 *
 * Owner    results belong to the view and the arena.
 * Thread   any: pure functions.
 */
#ifndef CONTROLLERS_AUTOSCALER_AUTOSCALER_REFERENCE_H
#define CONTROLLERS_AUTOSCALER_AUTOSCALER_REFERENCE_H

#include "schema/label_selector.h"
#include "schema/schema.h"
#include "schema/tree.h"
#include "state/view.h"

#define AUTOSCALER_SCALED_TO_ZERO "ScaledToZero" /* The type of a condition. */

struct scale_target {
    const struct object *object; /* NULL: it does not exist, or has no scale subresource. */
    const struct schema_kind *kind;
    struct doc doc;
    int64_t replicas; /* The desired number. */
    struct label_selector selector;
};

/* The kind that a CrossVersionObjectReference names; NULL if there is none. Without a view, only
 * built-in kinds are found. */
const struct schema_kind *autoscaler_reference_kind(
    const struct view *view, const struct doc *reference);

/* Find the scale target of the HPA `autoscaler`. ERR_INVALID, ERR_CORRUPT, ERR_TOO_BIG,
 * ERR_NO_MEMORY. */
MUST_USE enum err autoscaler_reference_target(const struct view *view, const struct doc *autoscaler,
    struct arena *arena, struct scale_target *out_target);

/* Whether somebody else has scaled the target to zero, which disables the HPA. */
bool autoscaler_reference_is_disabled(
    const struct doc *autoscaler, const struct scale_target *target);

#endif
