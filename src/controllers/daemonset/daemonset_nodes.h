/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Pairs the pods of a DaemonSet with their nodes.
 *
 * Most nodes are settled: they have one active pod that may stay, or neither have nor need a pod.
 * The DaemonSet's cache (cache/key_cache.h) counts them, and a reconcile reads only the others and
 * those that have changed.
 *
 * Owner    results belong to the view and the arena of the input.
 * Thread   the controllers' thread.
 */
#ifndef CONTROLLERS_DAEMONSET_DAEMONSET_NODES_H
#define CONTROLLERS_DAEMONSET_DAEMONSET_NODES_H

#include "controllers/cache/key_cache.h"
#include "controllers/owned_pods.h"
#include "controllers/scheduler/node_match.h"

struct daemon_pod {
    struct owned_pod owned;
    bool is_new; /* Created from the current template. */
    bool is_available;
    int64_t available_at; /* As pod_facts_available_at(). */
};

struct daemon_node {
    struct bytes name;
    struct daemon_pod *pods; /* Bound to the node or targeting it, oldest first. */
    uint32_t count;
    bool exists;
    bool should_run; /* The node should run a pod. */
    bool may_stay;   /* An existing pod may keep running. */
    /* For the controller: the active pod of an old and of the current template, or NULL. */
    struct daemon_pod *old, *fresh;
    bool is_occupied; /* A pod is terminating or in failure back-off. */
    bool is_creating;
};

struct daemonset_nodes {
    /* Set by the caller. */
    const struct reactor_input *input;
    struct key_cache *cache;
    const struct object *set;
    const struct doc *spec;
    const struct doc *tolerations;
    struct bytes hash; /* Of the current template. */
    int64_t now;       /* Seconds. */
    /* The nodes that are not settled, sorted by name. */
    struct daemon_node *items;
    uint32_t count, capacity;
    /* The number of settled nodes by the state of their pod. */
    int64_t misscheduled; /* The node would not get a new one. */
    int64_t unready;      /* Of the current template. */
    int64_t available;    /* Of the current template. */
    int64_t outdated;     /* Available, but of an old template. */
    /* Private. */
    struct node_match match;
};

/* Record the change of a pod or a node in the caches, and enqueue the DaemonSets that it may
 * affect. */
void daemonset_nodes_mark_pod(
    const struct change *change, const struct view *view, struct reactor_touch *touch);
void daemonset_nodes_mark_node(
    const struct change *change, const struct view *view, struct reactor_touch *touch);

/* Update the cache, and fill in the results. The DaemonSet must have no pod to release. Fails like
 * node_match_read() and object_doc_of(). */
MUST_USE enum err daemonset_nodes_read(struct daemonset_nodes *nodes);

/* Move the first `count` of the `outdated` nodes to `items`, with `old` set. Call it once. Errors
 * as above. */
MUST_USE enum err daemonset_nodes_add_outdated(struct daemonset_nodes *nodes, int64_t count);

/* Whether any pod has the template with this hash. */
bool daemonset_nodes_have_hash(const struct daemonset_nodes *nodes, struct bytes hash);

#endif
