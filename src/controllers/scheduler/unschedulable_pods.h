/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Pods that fit nowhere, remembered from one pass of the scheduler to the next: nobody looks for
 * their node again before something has changed that could give them one.
 *
 * Where changes never cease and there are more such pods than a pass can look at, all of them have
 * their turn (a round) before the first one is looked at again, and new pods wait for none of them.
 *
 * Owner    the caller's storage. Holds references to the pods.
 * Thread   one at a time.
 * Limit    UNSCHEDULABLE_PODS_MAX pods; those beyond are looked at in each pass.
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
