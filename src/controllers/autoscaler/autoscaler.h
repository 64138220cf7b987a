/* SPDX-License-Identifier: Apache-2.0 */
/*
 * State shared by the files of the HorizontalPodAutoscaler (HPA) controller.
 *
 * Owner    autoscaler.c; only the files autoscaler*.c include this.
 */
#ifndef CONTROLLERS_AUTOSCALER_AUTOSCALER_H
#define CONTROLLERS_AUTOSCALER_AUTOSCALER_H

#include "controllers/autoscaler/autoscaler_reference.h"
#include "controllers/autoscaler/autoscaler_rule.h"
#include "controllers/reaction.h"

/* The state of one reconcile of an HPA. */
struct scaling {
    const struct reactor_input *input;
    struct reaction *reaction; /* NULL while measuring. */
    struct tree tree;
    struct doc doc;
    struct bytes namespace;
    struct scale_target target;
    const struct object **pods;
    uint32_t pods_count;
    uint64_t scaled_ms; /* The end of the second of the last scaling; 0: none. */
    int64_t more, less; /* Tolerances, as in struct autoscaler_target. */
    struct autoscaler_memory memory;
    /* For the new status. */
    struct doc conditions, metrics;
    int64_t desired;
    bool is_scaled;
};

/* What one metric says. */
struct proposal {
    enum {
        PROPOSAL_VALID,
        PROPOSAL_PENDING, /* It waits for a sample that counts. */
        PROPOSAL_FAILED
    } state;
    int64_t replicas;
    uint64_t taken_ms; /* Of the oldest sample. */
    struct doc status; /* An element of status.currentMetrics. */
    struct doc text;   /* The metric's description, or why it failed. */
};

/* Load the HPA, its scale target and the target's pods. `scaling->doc` is null if the HPA does not
 * exist. */
MUST_USE enum err autoscaler_begin(struct scaling *scaling, const struct reactor_input *input);

/* The name of another HPA for the same target or pods, or empty. */
struct bytes autoscaler_find_duplicate(const struct scaling *scaling);

/* Append the measurements of the target's pods. ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err autoscaler_measure_pods(
    const struct scaling *scaling, struct buffer *out_measured);

/* Evaluate a Resource or ContainerResource metric. */
struct proposal autoscaler_propose_resource(struct scaling *scaling, const struct doc *metric);

/* Read the scaling history from the status. */
void autoscaler_read_memory(struct scaling *scaling);

/* Set a condition, at most once for each type. Those that are not set keep their values. */
void autoscaler_set_condition(struct scaling *scaling, const char *type, bool is_true,
    const char *reason, struct doc message);

/* Append to status.currentMetrics, whose elements correspond to those of spec.metrics. */
void autoscaler_add_metric(
    struct scaling *scaling, const struct doc *metric, const struct proposal *proposal);

/* Whether the stored status.currentMetrics lists other metrics than the new one. */
bool autoscaler_has_other_metrics(const struct scaling *scaling);

/* Update the HPA's status. ERR_TOO_MANY, ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err autoscaler_write_status(struct scaling *scaling);

#endif
