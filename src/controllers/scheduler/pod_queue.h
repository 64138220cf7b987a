/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The pods that wait for a node, by priority and age, with what earlier passes know of each. A pass
 * reads only those that are new or have changed, or whose group must be retried.
 *
 * A pod that is not retried keeps its message, although its numbers and reasons may have changed.
 * The queue therefore marks messages as outdated after a change: at once if it is short, otherwise
 * within POD_QUEUE_REFRESH_MS.
 *
 * Owner    the caller's storage. While it knows unschedulable pods, it keeps the last view alive.
 * Thread   one at a time.
 */
#ifndef CONTROLLERS_SCHEDULER_POD_QUEUE_H
#define CONTROLLERS_SCHEDULER_POD_QUEUE_H

#include "controllers/scheduler/unschedulable_pods.h"

#define POD_QUEUE_REFRESH_MS 300000

/* A short queue has at most this many pods, and pods times nodes. */
#define POD_QUEUE_SHORT_MAX 64
#define POD_QUEUE_SHORT_WORK_MAX 4096

struct queued_pod {
    const struct object *entry;        /* In the index of waiting pods. */
    struct object *pod;                /* NULL until pod_queue_load() is called. */
    struct unschedulable_group *group; /* NULL: it is tried in every pass. */
    bool is_foreign;                   /* It waits for another scheduler. */
    bool is_large;                     /* It comes after all others. */
    bool is_refused;                   /* Its status says so. */
    bool is_outdated;                  /* Its message must be computed again. */
};

struct pod_queue {
    struct queued_pod *items, *spare;
    uint32_t count, capacity;
    struct view *view; /* The items point into it. */
    struct unschedulable_pods unschedulable;
    /* The counters of the node cache and of the event log when messages were last up to date. */
    uint64_t changes, openings, events;
    uint64_t attempts;   /* Pods that passes have examined so far. */
    uint64_t refresh_ms; /* When messages become outdated; 0: nothing has changed. */
};

/* `chance` is a random seed. */
void pod_queue_init(struct pod_queue *queue, uint64_t chance);
void pod_queue_deinit(struct pod_queue *queue);

/* Forget all pods. */
void pod_queue_clear(struct pod_queue *queue);

/* Begin a pass over the view of the search's placement. ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err pod_queue_begin(
    struct pod_queue *queue, struct node_search *search, uint64_t now_ms);

/* Set the item's pod and the flags that describe it, unless that was done. */
void pod_queue_load(const struct pod_queue *queue, struct queued_pod *item);

/* The position of the first item with an outdated message, or `count`. */
uint32_t pod_queue_first_outdated(const struct pod_queue *queue);

/* Whether `pod` names this scheduler. */
bool pod_queue_is_own(const struct object *pod);

#endif
