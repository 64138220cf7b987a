/* SPDX-License-Identifier: Apache-2.0 */
/*
 * State shared by the files of the HorizontalPodAutoscaler (HPA) controller.
 *
 * Owner    autoscaler.c; only the files autoscaler*.c include this.
 */
#ifndef CONTROLLERS_AUTOSCALER_AUTOSCALER_H
#define CONTROLLERS_AUTOSCALER_AUTOSCALER_H

#include "controllers/reaction.h"
#include "schema/label_selector.h"
#include "schema/tree.h"

/* The state of one reconcile of an HPA. */
struct scaling {
    const struct reactor_input *input;
    struct reaction *reaction; /* NULL while measuring. */
    struct tree tree;
    struct doc doc;
    struct bytes namespace;
    const struct schema_kind *target_kind;
    struct doc target;
    int64_t current;
    struct label_selector selector;
    const struct object **pods;
    uint32_t pods_count;
    struct doc conditions, metrics; /* Lists for the new status. */
    struct doc failure;             /* The error message of the first failed metric, or null. */
    const char *failure_reason;
    uint32_t failures;  /* Metrics that failed. */
    struct bytes cause; /* Describes the metric that needs the most replicas. */
};

/* Load the HPA, its scale target and the target's pods. `scaling->doc` is null if the HPA does not
 * exist, and `scaling->target` is null if the target does not. */
MUST_USE enum err autoscaler_begin(struct scaling *scaling, const struct reactor_input *input);

/* The name of another HPA for the same target or pods, or empty. */
struct bytes autoscaler_find_duplicate(const struct scaling *scaling);

#endif
