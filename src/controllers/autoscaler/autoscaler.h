/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the parts of the autoscaler share.
 *
 * Owner    autoscaler.c; only the files autoscaler*.c include this.
 */
#ifndef CONTROLLERS_AUTOSCALER_AUTOSCALER_H
#define CONTROLLERS_AUTOSCALER_AUTOSCALER_H

#include "controllers/reaction.h"
#include "schema/label_selector.h"
#include "schema/tree.h"

/* One look at an autoscaler. */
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
    struct doc conditions, metrics; /* Of the new status. */
    struct doc failure;             /* Of the first metric that failed; null: none did. */
    const char *failure_reason;
    uint32_t failures;  /* Metrics that failed. */
    struct bytes cause; /* The metric that wants most pods. */
};

/* Read the autoscaler, what it scales and the pods of that. `scaling->doc` is null where it has
 * gone, `scaling->target` where that is not there. */
MUST_USE enum err autoscaler_begin(struct scaling *scaling, const struct reactor_input *input);

#endif
