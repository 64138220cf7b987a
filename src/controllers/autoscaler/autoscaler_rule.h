/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The HorizontalPodAutoscaler algorithm: computes the desired replica count from pod metrics, as
 * Kubernetes documents it ("Horizontal Pod Autoscaling", "Algorithm details").
 *
 * Thread   any: pure functions, integer arithmetic only.
 */
#ifndef CONTROLLERS_AUTOSCALER_AUTOSCALER_RULE_H
#define CONTROLLERS_AUTOSCALER_AUTOSCALER_RULE_H

#include "schema/tree.h"

#define AUTOSCALER_PAST_MAX 32
#define AUTOSCALER_WINDOW_S 300 /* Default stabilization window for scaling down. */
#define AUTOSCALER_NANOS 1000000000

/* A pod of the scale target. */
struct autoscaler_pod {
    enum autoscaler_part {
        AUTOSCALER_COUNTS,  /* Ready, and has metrics. */
        AUTOSCALER_UNREADY, /* Not ready: its usage is not meaningful yet. */
        AUTOSCALER_MISSING, /* Has no metrics. */
        AUTOSCALER_LEFT_OUT /* Used only inside the algorithm. */
    } part;
    int64_t used;      /* In thousandths, like `requested`. */
    int64_t requested; /* 0: no request. */
};

/* The target for the average over the pods. */
struct autoscaler_target {
    bool is_percent;    /* A percentage of the requests. */
    int64_t value;      /* Percent, or thousandths per pod. */
    int64_t more, less; /* Tolerance of the ratio above and below 1, in billionths. */
};

struct autoscaler_outcome {
    int64_t replicas;
    int64_t percent; /* Utilization of the requests; -1: not computed. */
    int64_t average; /* Average usage per pod, in thousandths. */
};

/*
 * Compute the desired replica count, given the `current` one. Modifies the pods. ERR_NOT_FOUND: no
 * pod has metrics; ERR_INVALID: no pod has a request.
 */
MUST_USE enum err autoscaler_rule_count(struct autoscaler_pod *pods, uint32_t count,
    const struct autoscaler_target *target, int64_t current,
    struct autoscaler_outcome *out_outcome);

/* -- Scaling behavior -------------------------------------------------------------------------- */

#define AUTOSCALER_NEVER (-1)  /* The HPA has no history yet. */
#define AUTOSCALER_PAUSED (-2) /* The last recommendation has ended. */

/*
 * The HPA's state between reconcile runs. It is stored in a condition, and changes only when the
 * recommendation or the replica count does.
 */
struct autoscaler_memory {
    int64_t recommended; /* The current recommendation, AUTOSCALER_NEVER or AUTOSCALER_PAUSED. */
    struct autoscaler_past {
        /* True for a scale event, false for a recommendation that ended at `at_s`. */
        bool is_change;
        int64_t replicas; /* The recommended count, or the replica delta of a scale event. */
        int64_t at_s;     /* Unix time. */
    } past[AUTOSCALER_PAST_MAX];
    uint32_t past_count;
};

/* Parse a text like "=3 5<1797819300 +2@1797819310", which begins with "=none" during a pause.
 * Unreadable parts are dropped. */
void autoscaler_memory_read(struct bytes text, struct autoscaler_memory *out_memory);
struct doc autoscaler_memory_write(struct tree *tree, const struct autoscaler_memory *memory);

struct autoscaler_limits {
    int64_t least, most;        /* minReplicas, maxReplicas. */
    const struct doc *behavior; /* spec.behavior; NULL: none. */
    int64_t now_s;
};

struct autoscaler_decision {
    int64_t replicas;
    /* The condition reason if the stabilization window changed the count; else NULL. */
    const char *stabilized;
    const char *limited; /* The condition reason if a limit capped the count; else NULL. */
};

/* Record the recommendation `wanted`, and decide the replica count that replaces `current`. */
struct autoscaler_decision autoscaler_rule_decide(struct autoscaler_memory *memory,
    const struct autoscaler_limits *limits, int64_t current, int64_t wanted);

/* End the current recommendation, so that it leaves the stabilization windows while the HPA makes
 * no new one. */
void autoscaler_memory_pause(struct autoscaler_memory *memory, int64_t current, int64_t now_s);

/* Record that the replica count was changed by `change`. */
void autoscaler_memory_record(struct autoscaler_memory *memory, int64_t change, int64_t now_s);

#endif
