/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The scheduler's set of unschedulable pods, kept from one pass to the next. Such a pod is not
 * retried until something changes that could make it fit on a node.
 *
 * If changes never stop and there are more such pods than one pass can try, every pod gets its turn
 * (a round) before the first is retried. New pods do not wait for any of them.
 *
 * Owner    the caller's storage. Holds references to the pods.
 * Thread   one at a time.
 * Limit    UNSCHEDULABLE_PODS_MAX pods; further pods are retried in every pass.
 */
#ifndef CONTROLLERS_SCHEDULER_UNSCHEDULABLE_PODS_H
#define CONTROLLERS_SCHEDULER_UNSCHEDULABLE_PODS_H

#include "base/map.h"
#include "controllers/scheduler/node_cache.h"

#define UNSCHEDULABLE_PODS_MAX (1u << 20)

struct unschedulable_pods {
    struct map pods;
    uint32_t round;
    uint32_t pass;
    bool is_behind; /* Some that may fit by now had their turn in this round. */
};

/* `chance` are unpredictable bits. */
void unschedulable_pods_init(struct unschedulable_pods *unschedulable_pods, uint64_t chance);
void unschedulable_pods_deinit(struct unschedulable_pods *unschedulable_pods);

/* A pass begins, which asks about the pods that wait. */
void unschedulable_pods_begin(struct unschedulable_pods *unschedulable_pods);

/* Whether nobody needs to look at `pod` in this pass. One that has not been told anything yet is
 * looked at again. */
bool unschedulable_pods_has(struct unschedulable_pods *unschedulable_pods, struct object *pod,
    const struct node_cache *cache);

/* It fits nowhere. `is_wide`: pods that come or go elsewhere may change that. */
void unschedulable_pods_add(struct unschedulable_pods *unschedulable_pods, struct object *pod,
    const struct node_cache *cache, bool is_wide);

/* The pass has asked about all pods: those that it did not ask about wait no more. Returns whether
 * another pass should follow soon. */
bool unschedulable_pods_end(struct unschedulable_pods *unschedulable_pods);

#endif
