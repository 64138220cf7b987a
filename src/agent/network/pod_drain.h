/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Connection draining for terminating pods that are still Service endpoints: they are first removed
 * from the load balancers, and only then told to stop.
 *
 *   deleted ──▶ SERVED ──(no Service on this node routes to it, or a timeout)──▶ LEFT
 *   LEFT ──(no more clients arrive from other nodes)──▶ due
 *
 * Nodes do not report their progress to each other. A node that lags is detected by the clients
 * that it still sends, whatever the number of nodes.
 *
 * Owner    create/destroy.
 * Thread   loop thread.
 * Promise  every held pod becomes due exactly once, unless the pod_drain is destroyed first.
 */
#ifndef AGENT_NETWORK_POD_DRAIN_H
#define AGENT_NETWORK_POD_DRAIN_H

#include "base/doc.h"
#include "base/env.h"

#define POD_DRAIN_WAIT_MAX_MS 2000  /* Longest wait for this node's Service proxy. */
#define POD_DRAIN_TOTAL_MAX_MS 5000 /* Longest total wait while other nodes send clients. */
/* After this node stops routing to a pod, other nodes get time to do the same:
 * POD_DRAIN_SPREAD_TIMES as long as this node took, but at least POD_DRAIN_SPREAD_MS. A cluster
 * that notifies this node slowly also notifies the others slowly. */
#define POD_DRAIN_SPREAD_MS 200
#define POD_DRAIN_SPREAD_TIMES 4

struct pod_drain;

struct pod_drain_options {
    struct env *env;
    /* Whether a Service routes to this node's pod at that address. */
    bool (*is_served)(void *data, struct bytes address);
    /* Whether another node has recently sent a client to that address. */
    bool (*is_asked)(void *data, struct bytes address);
    /* The pod "namespace/name" may now be told to stop. */
    void (*on_due)(void *data, struct bytes key);
    void *data;
};

/* Fails with ERR_NO_MEMORY. */
MUST_USE enum err pod_drain_create(
    const struct pod_drain_options *options, struct pod_drain **out_pod_drain);

/* Frees `*pod_drain` and sets it to NULL. It may already be NULL. */
void pod_drain_destroy(struct pod_drain **pod_drain);

/*
 * Whether the update of `pod` must be delayed: it is terminating with a grace period, and a Service
 * still routes to it.
 */
bool pod_drain_hold(struct pod_drain *pod_drain, struct bytes key, const struct doc *pod);

#endif
