/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the scheduler remembers of pods that fit on no node, so that it retries them only where
 * something has changed.
 *
 * Pods that must get the same result form a group, and one attempt stands for all of them. A group
 * keeps its requests, the nodes on which other pods are in its way, and the events that the
 * refusing rules wait for (retry_events.h). After such an event it is tried on all nodes. After a
 * change of a node or its pods it is tried on that node, if its requests fit there.
 *
 * If changes never stop and the retries do not fit into a pass, every group gets its turn (a round)
 * before the first is retried.
 *
 * Owner    the caller's storage. A group lives as long as it has members.
 * Thread   one at a time.
 * Promise  a pod is skipped only if an attempt would neither place it nor preempt for it, except in
 *          an unfinished round.
 */
#ifndef CONTROLLERS_SCHEDULER_UNSCHEDULABLE_PODS_H
#define CONTROLLERS_SCHEDULER_UNSCHEDULABLE_PODS_H

#include "base/map.h"
#include "controllers/scheduler/node_search.h"

struct unschedulable_group;

struct unschedulable_pods {
    struct map groups; /* By a hash of what the result depends on. */
    struct retry_events_log log;
    uint64_t pass, round;
    uint64_t node_changes;  /* The node cache's counter when the last pass began. */
    uint64_t checked_until; /* Its `changes` in the last pass that checked all groups. */
    bool is_behind;         /* Some groups may fit now, but were already tried in this round. */
    /* Of the current pass. */
    struct node_search *search;
    uint32_t *changed; /* The nodes that have changed after `checked_until`. */
    uint32_t changed_count;
    uint32_t *nodes; /* The result of the last check. */
    uint32_t nodes_count;
    uint32_t failed_at; /* The pods placed before the last failed attempt; UINT32_MAX: none. */
};

enum unschedulable_retry {
    UNSCHEDULABLE_RETRY_NOT,
    UNSCHEDULABLE_RETRY_NODES, /* On `nodes`, which has room for the pod's nominated node too. */
    UNSCHEDULABLE_RETRY_ALL
};

/* `chance` is a random seed. */
void unschedulable_pods_init(struct unschedulable_pods *pods, uint64_t chance);

/* All members must have left. */
void unschedulable_pods_deinit(struct unschedulable_pods *pods);

/* Begin a pass. ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err unschedulable_pods_begin(
    struct unschedulable_pods *pods, struct node_search *search);

/* Decide where a member of `group` must be tried, at this point of the pass. */
enum unschedulable_retry unschedulable_pods_check(
    struct unschedulable_pods *pods, struct unschedulable_group *group);

/* Record that the search has just failed for a member on the nodes of the last check. Returns false
 * if that says nothing about the other members; then the pod must be tried on all nodes. */
bool unschedulable_pods_confirm(struct unschedulable_pods *pods, struct unschedulable_group *group);

/* Record that the search has just failed for `pod` on all nodes, and so has preemption. `*group` is
 * the pod's membership, which is replaced; it is NULL afterwards if there was no memory. `message`
 * must live until the pass ends. */
void unschedulable_pods_add(struct unschedulable_pods *pods, const struct placement_pod *pod,
    struct bytes message, struct unschedulable_group **group);

/* If an equivalent pod has failed since the last placement, make `pod` a member of its group and
 * return its message. Otherwise return an empty one. */
struct bytes unschedulable_pods_join(struct unschedulable_pods *pods,
    const struct placement_pod *pod, struct unschedulable_group **group);

/* End a membership, if there is one, and set `*group` to NULL. */
void unschedulable_pods_leave(struct unschedulable_pods *pods, struct unschedulable_group **group);

/* Whether the group's result depends on more than the nodes' own fields and pods. */
bool unschedulable_pods_has_events(const struct unschedulable_group *group);

/* End the pass. `is_complete`: it has checked every group. `is_overloaded`: retries took a large
 * part of it. Returns whether another pass should follow soon. */
bool unschedulable_pods_end(struct unschedulable_pods *pods, bool is_complete, bool is_overloaded);

#endif
