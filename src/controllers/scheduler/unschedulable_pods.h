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
    bool is_behind; /* Some pods may fit now, but were already tried in this round. */
};

/* `chance` is a random seed. */
void unschedulable_pods_init(struct unschedulable_pods *unschedulable_pods, uint64_t chance);
void unschedulable_pods_deinit(struct unschedulable_pods *unschedulable_pods);

/* Begin a scheduling pass, which then queries each pending pod. */
void unschedulable_pods_begin(struct unschedulable_pods *unschedulable_pods);

/* Whether `pod` can be skipped in this pass. A pod without status conditions yet is retried. */
bool unschedulable_pods_has(struct unschedulable_pods *unschedulable_pods, struct object *pod,
    const struct node_cache *cache);

/* Record that the pod fits on no node. Set `is_wide` if whether it fits on a node also depends on
 * the pods of other nodes. */
void unschedulable_pods_add(struct unschedulable_pods *unschedulable_pods, struct object *pod,
    const struct node_cache *cache, bool is_wide);

/*
 * End the pass. Pods that it did not query are no longer pending. Returns whether another pass
 * should follow soon.
 */
bool unschedulable_pods_end(struct unschedulable_pods *unschedulable_pods);

#endif
