/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Graceful node shutdown: stops the node's pods in ascending order of priority. Pods of equal
 * priority stop together, and the next priority waits for them.
 *
 * Meanwhile the node controller deletes the pods that other nodes can take (shutdown_eviction.h).
 * They still stop in their turn, and are then cleaned up as any deleted pod.
 *
 * Owner    create/destroy, before the workers.
 * Thread   loop thread.
 * Limit    NODE_SHUTDOWN_MAX_MS of grace periods in total, or less. A priority gets at most an
 * equal share of the time that is left, so that no pod uses up the time of more important ones.
 * Promise  on_done is called once, from a timer, unless the shutdown is destroyed first.
 */
#ifndef AGENT_SHUTDOWN_NODE_SHUTDOWN_H
#define AGENT_SHUTDOWN_NODE_SHUTDOWN_H

#include "agent/pod_worker.h"

/* TimeoutStopSec of packaging/reckon-agent.service.in is longer. */
#define NODE_SHUTDOWN_MAX_MS 600000
/* `docker stop` kills everything after 10 s. */
#define NODE_SHUTDOWN_SHORT_MS 7000

struct node_shutdown;

struct node_shutdown_options {
    struct env *env;
    bool is_short;
    bool expects_deletions; /* The node controller gets a few seconds to delete pods. */
    /* Iterate over the node's pods; `cursor` starts at 0. Returns NULL after the last one. */
    struct pod_worker *(*on_pod_wanted)(void *pods_data, uint32_t *cursor);
    /* It is the pod's turn: deliver the deletion that node_shutdown_defers() has held back. */
    void (*on_pod_stopping)(void *pods_data, struct pod_worker *worker);
    bool (*is_node_reporting)(void *pods_data);
    void *pods_data;
    void (*on_done)(void *data);
    void *data;
};

/* Starts the shutdown immediately. Fails with ERR_NO_MEMORY. */
MUST_USE enum err node_shutdown_create(
    const struct node_shutdown_options *options, struct node_shutdown **out_shutdown);

/* During a shutdown: whether this new version of the pod is a deletion that waits for its turn. */
bool node_shutdown_defers(const struct pod_worker *worker, const struct doc *pod);

/* Call before delivering any other version. If the shutdown itself has caused a deletion, the pod
 * is stopped first, so that an exit code of 0 does not count as success. */
void node_shutdown_prepare_update(
    struct node_shutdown *shutdown, struct pod_worker *worker, const struct doc *pod);

/* Frees `*shutdown` and sets it to NULL. It may already be NULL. */
void node_shutdown_destroy(struct node_shutdown **shutdown);

#endif
