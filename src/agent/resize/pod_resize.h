/* SPDX-License-Identifier: Apache-2.0 */
/*
 * In-place resize on the node: whether a new size fits, and the state that the pod's conditions
 * show. pod_worker_resize.c applies it.
 *
 *   desired (spec) ── fits ──▶ allocated ── cgroups or restart ──▶ in effect
 *          └─▶ Deferred, Infeasible              └─▶ Error, and again
 *
 * Owner    the caller's storage.
 * Thread   any: pure functions.
 */
#ifndef AGENT_RESIZE_POD_RESIZE_H
#define AGENT_RESIZE_POD_RESIZE_H

#include "agent/host/host_facts.h"
#include "schema/resize/pod_size.h"

#define POD_RESIZE_MESSAGE_MAX 512

struct pod_resize {
    struct pod_size pod_level; /* The pod-level size in effect. */
    const char *pending;       /* "Deferred" or "Infeasible"; NULL: neither. */
    uint64_t pending_since_ms; /* Loop clock. */
    char pending_message[POD_RESIZE_MESSAGE_MAX];
    bool is_in_progress;                /* The allocated size is not yet in effect. */
    char error[POD_RESIZE_MESSAGE_MAX]; /* The last attempt's error, or "". */
};

/* Requests of pods: thousandths of CPUs, and bytes of memory. */
struct pod_resize_requests {
    int64_t of[POD_SIZE_RESOURCES];
};

/* Add the requests of the pod with `spec`. */
void pod_resize_add(struct pod_resize_requests *requests, const struct doc *spec);

/* Check whether the pod can change from the spec `allocated` to `desired`, given the requests of
 * `others`. Returns NULL if so, else "Infeasible" or "Deferred" with a message. A request that does
 * not grow always fits. */
const char *pod_resize_check(const struct host_facts *host,
    const struct pod_resize_requests *others, const struct doc *allocated,
    const struct doc *desired, char out_message[POD_RESIZE_MESSAGE_MAX]);

/* Whether `resize` is deferred and gets free resources before `other`. As with the kubelet, the
 * order is: higher priority, QoS class Guaranteed, longer wait. The specs are those of the pods. */
bool pod_resize_precedes(const struct pod_resize *resize, const struct doc *spec,
    const struct pod_resize *other, const struct doc *other_spec);

/* Whether the container's resizePolicy requires a restart to change from `size` to `allocated`. */
bool pod_resize_needs_restart(
    const struct doc *container, const struct pod_size *size, const struct pod_size *allocated);

/* A container's `size` with the pod-level limits in place of missing ones. */
struct pod_size pod_resize_inherit(struct pod_size size, const struct pod_size *pod_level);

/* Set the pod's allocatedResources, and with pod-level resources its `resources`, in `status`.
 * `spec` has the allocated sizes. */
void pod_resize_report(
    const struct pod_resize *resize, const struct doc *spec, struct tree *tree, struct doc *status);

#endif
