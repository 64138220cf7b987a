/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Chooses the pods to preempt for an unschedulable pod (Kubernetes, "Pod Priority and Preemption").
 *
 * Each candidate node is tried without its lower-priority pods. They are then added back while the
 * pod still fits: first those that a PodDisruptionBudget protects, and by descending priority. The
 * nominated node is the one with the fewest budget violations, then the lowest victim priorities,
 * the fewest victims, and the latest start time. Only each node's lowest priority is cached, on
 * first use.
 *
 * Owner    the caller's storage, for one pass; init/deinit. The search outlives it.
 * Limit    PREEMPTION_VICTIMS_MAX victims per pod; nodes that need more are skipped.
 */
#ifndef CONTROLLERS_SCHEDULER_PREEMPTION_H
#define CONTROLLERS_SCHEDULER_PREEMPTION_H

#include "controllers/scheduler/node_reasons.h"
#include "controllers/scheduler/node_search.h"

#define PREEMPTION_VICTIMS_MAX 250

/* A PodDisruptionBudget. */
struct preemption_budget {
    struct bytes namespace;
    struct label_selector selector;
    int64_t allowed; /* The disruptions that are still allowed. */
    int64_t left;    /* A working copy of `allowed` while a node is tried. */
    bool is_unread;  /* It stands for those beyond the limits, and selects the whole namespace. */
};

struct preemption_victim {
    const struct object *pod;
    struct bytes node;
    const uint8_t *preemptor; /* The UID of the preempting pod. */
};

struct preemption {
    struct node_search *search;
    struct arena arena; /* Reset for each node that is tried. */
    struct preemption_budget *budgets;
    uint32_t budgets_count;
    bool has_budgets;    /* `budgets` has been loaded. */
    uint32_t candidates; /* The number of nodes found on which preemption works. */
    struct preemption_victim victims[2 * PREEMPTION_VICTIMS_MAX]; /* The pods to delete. */
    uint32_t victims_count;
};

struct preemption_outcome {
    uint32_t node;        /* The newly nominated node, or PLACEMENT_NOWHERE. */
    struct bytes message; /* Why no node was nominated. Belongs to the placement's arena. */
    bool is_waiting;      /* The pod keeps its existing nomination. */
};

void preemption_init(struct preemption *preemption, struct node_search *search);
void preemption_deinit(struct preemption *preemption);

/* Try preemption for `pod`, right after its node search has failed, and append the victims.
 * victims_count must be below PREEMPTION_VICTIMS_MAX. ERR_TOO_BIG, ERR_NO_MEMORY, ERR_CORRUPT. */
MUST_USE enum err preemption_find(struct preemption *preemption, const struct placement_pod *pod,
    struct preemption_outcome *out_outcome);

/* After an unsuccessful search, check whether preemption_find() might change something for `pod`.
 * It chooses no victims. Errors as above. */
MUST_USE enum err preemption_may_help(
    struct preemption *preemption, const struct placement_pod *pod, bool *out_may_help);

/* Whether `pod` may preempt others at all. */
bool preemption_is_allowed(const struct placement_pod *pod);

/* The lowest pod priority on the node. It is cached until the node's pods change. */
int64_t preemption_lowest_on(const struct placement *placement, struct placement_node *node);

#endif
