/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Enforces NetworkPolicies for this node's sandboxes, and says when their containers may start
 * (docs/internals/decisions/0330-isolation-belongs-to-the-sandbox.md).
 *
 * A sandbox's addresses come from the node's network, never from the Pod's status. Its labels are
 * the last that the node has seen, so deleting the Pod does not open it. A sandbox whose Pod the
 * agent has never seen gets no new connections while any policy exists.
 *
 *   READING ──▶ COMMITTING ──▶ CLEANING ──▶ READY
 *
 *   READING     the node has yet to see all policies that are older than the pod (policy_barrier.h)
 *   COMMITTING  the kernel has yet to commit the rules for the pod's addresses, or cannot check
 *               source addresses
 *   CLEANING    conntrack entries from before the rules, which would bypass them, are being deleted
 *
 * Without any policy, READY follows READING. An adopted sandbox skips CLEANING, and so keeps its
 * connections.
 *
 * Owner    create/destroy, after the packet filter, and before the client and the tables.
 * Thread   loop thread.
 * Promise  the tables are not written before pod_isolation_begin(), so an earlier agent's rules
 *          hold until all sandboxes are known. Lack of memory aborts, which leaves the rules
 * intact.
 */
#ifndef AGENT_NETWORK_ISOLATION_POD_ISOLATION_H
#define AGENT_NETWORK_ISOLATION_POD_ISOLATION_H

#include "agent/network/network.h"
#include "agent/network/table_sync.h"
#include "agent/network/warning_sink.h"
#include "api/client/api_client.h"

struct pod_isolation;

/* Everything must outlive the result. */
struct pod_isolation_options {
    struct env *env;
    struct api_client *client;
    struct packet_filter *filter;
    struct table_sync *const *tables; /* One per IP family. */
    const char *node;
    struct warning_sink sink;
    /* The pod is READY. Called from a timer; must not call back. */
    void (*on_ready)(void *data, struct bytes pod_uid);
    void *data;
};

/* Starts watching policies immediately. Fails with ERR_NO_MEMORY. */
MUST_USE enum err pod_isolation_create(
    const struct pod_isolation_options *options, struct pod_isolation **out_isolation);

/* Frees `*isolation` and sets it to NULL. It may already be NULL. */
void pod_isolation_destroy(struct pod_isolation **isolation);

/* A Pod of this node has changed, as in struct reflector_hooks. Nothing is borrowed. */
void pod_isolation_take_pod(
    struct pod_isolation *isolation, const struct doc *before, const struct doc *now);

/* The sandbox has these addresses, or has released its addresses if `status` is NULL. */
void pod_isolation_take_addresses(
    struct pod_isolation *isolation, const char *pod_uid, const struct network_status *status);

/* As in struct network_hooks. A pod that can forge its address can pass any policy. */
void pod_isolation_take_source_check(struct pod_isolation *isolation, const struct error *failure);

/* Call once the node's Pods and its existing sandboxes have been passed. */
void pod_isolation_begin(struct pod_isolation *isolation);

/* Call when a table has made progress. */
void pod_isolation_wake(struct pod_isolation *isolation);

/* The pod gets a new sandbox, so no flow of its addresses is its own. It is READING again. */
void pod_isolation_reset(struct pod_isolation *isolation, const char *pod_uid);

/* NULL if the pod's containers may start. Otherwise the reason, valid in this loop iteration. */
const char *pod_isolation_wait_reason(const struct pod_isolation *isolation, const char *pod_uid);

#endif
