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

#define AUTOSCALER_POLICIES_MAX 16
#define AUTOSCALER_PAST_MAX 32
#define AUTOSCALER_WINDOW_S 300 /* Of shrinking, where nothing else is said. */
#define AUTOSCALER_NANOS 1000000000

/* A pod that is scaled. */
struct autoscaler_pod {
    enum autoscaler_part {
        AUTOSCALER_COUNTS,  /* It is ready, and was measured. */
        AUTOSCALER_UNREADY, /* What it uses says nothing yet. */
        AUTOSCALER_MISSING, /* Nobody has measured it. */
        AUTOSCALER_LEFT_OUT /* For the rule itself. */
    } part;
    int64_t used;      /* Thousandths, as the next. */
    int64_t requested; /* 0: nothing. */
};

/* What the average is to be. */
struct autoscaler_target {
    bool is_percent;    /* Of what is requested. */
    int64_t value;      /* Percent, or thousandths a pod. */
    int64_t more, less; /* Up to which ratios above and below 1 nothing changes: billionths. */
};

struct autoscaler_outcome {
    int64_t replicas;
    int64_t percent; /* Of what is requested is used; -1: not asked for. */
    int64_t average; /* Thousandths that a pod uses. */
};

/* How many pods it takes; `current` of them are wanted now. The pods are changed. ERR_NOT_FOUND:
 * none was measured; ERR_INVALID: none requests anything. */
MUST_USE enum err autoscaler_rule_count(struct autoscaler_pod *pods, uint32_t count,
    const struct autoscaler_target *target, int64_t current,
    struct autoscaler_outcome *out_outcome);

/* -- How fast ---------------------------------------------------------------------------------- */

/* What the autoscaler has to remember: it stands in an annotation of its object, and changes only
 * when a recommendation does, or the number of pods. */
struct autoscaler_memory {
    int64_t recommended; /* Last; -1: never. */
    struct autoscaler_past {
        bool is_change;   /* Else a recommendation that held until then. */
        int64_t replicas; /* That many, or so many more. */
        int64_t at_s;     /* Since 1970. */
    } past[AUTOSCALER_PAST_MAX];
    uint32_t past_count;
};

/* "=3 5<1797819300 +2@1797819310"; what cannot be read is forgotten. */
void autoscaler_memory_read(struct bytes text, struct autoscaler_memory *out_memory);
struct doc autoscaler_memory_write(struct tree *tree, const struct autoscaler_memory *memory);

struct autoscaler_limits {
    int64_t least, most;        /* minReplicas, maxReplicas. */
    const struct doc *behavior; /* As of the spec; NULL: none. */
    int64_t now_s;
};

struct autoscaler_decision {
    int64_t replicas;
    const char
        *stabilized;     /* Why an earlier recommendation counts, as a reason; NULL: none does. */
    const char *limited; /* The same of what bounds the number. */
};

/* Take the recommendation `wanted` in, and decide how many there are to be instead of `current`. */
struct autoscaler_decision autoscaler_rule_decide(struct autoscaler_memory *memory,
    const struct autoscaler_limits *limits, int64_t current, int64_t wanted);

/* The number of pods was changed by so many. */
void autoscaler_memory_note(struct autoscaler_memory *memory, int64_t change, int64_t now_s);

#endif
