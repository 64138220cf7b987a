/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Pods that are to end, while Services still lead to them: first they leave the balancers, then
 * they are told to stop.
 *
 *   deleted ──▶ SERVED ──(no Service leads there from here)──▶ LEFT
 *   LEFT ──(nobody comes from other nodes any more)──▶ due
 *
 * Nodes need not tell one another how far they are: the last one to follow is heard by the clients
 * that it still sends, however many nodes there are.
 *
 * Owner    create/destroy.
 * Thread   loop thread.
 * Promise  every pod that is held becomes due once, unless the departures are destroyed before.
 */
#ifndef AGENT_POD_DRAIN_H
#define AGENT_POD_DRAIN_H

#include "base/doc.h"
#include "base/env.h"

#define POD_DRAIN_WAIT_MAX_MS 2000  /* For our own balancer. */
#define POD_DRAIN_ASKED_MAX_MS 5000 /* In all, while others still send clients. */
/* In which other nodes' balancers mostly follow a change: at least so long, and so many times as
 * long as ours took, since a cluster that is slow to tell us is slow to tell others. */
#define POD_DRAIN_SPREAD_MS 200
#define POD_DRAIN_SPREAD_TIMES 4

struct pod_drain;

struct pod_drain_options {
    struct env *env;
    /* Whether a Service leads to a pod of this node at that address. */
    bool (*is_served)(void *data, struct bytes address);
    /* Whether another node has led a client there lately. */
    bool (*is_asked)(void *data, struct bytes address);
    /* The pod "namespace/name" may be told. */
    void (*on_due)(void *data, struct bytes key);
    void *data;
};

/* ERR_NO_MEMORY. */
MUST_USE enum err pod_drain_create(
    const struct pod_drain_options *options, struct pod_drain **out_pod_drain);

/* Leaves NULL; accepts NULL inside. */
void pod_drain_destroy(struct pod_drain **pod_drain);

/* Whether the news of `pod` has to wait: it is deleted with a time to end in, and served. */
bool pod_drain_hold(struct pod_drain *pod_drain, struct bytes key, const struct doc *pod);

#endif
