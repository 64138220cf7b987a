/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Follows Services and EndpointSlices, and tells the tables' keepers what each Service needs.
 *
 * The Service kube-system/kube-dns is left out: its address is one of the node's own.
 *
 * Owner    create/destroy; documents stay the caller's.
 * Thread   loop thread.
 * Limit    a Service whose rules exceed service_plan.h's limits, or its namespace's share of the
 *          table, keeps only its ClusterIPs; if those do not fit either it has no rules. It is
 *          reported.
 * Promise  what changes in one turn of the loop is planned once, in the next turn.
 */
#ifndef AGENT_NETWORK_BALANCER_H
#define AGENT_NETWORK_BALANCER_H

#include "agent/network/cluster_addresses.h"
#include "agent/network/table_keeper.h"
#include "agent/network/warning_sink.h"
#include "base/doc.h"

struct balancer;

/* `node` is its name; it and the keepers, one of each family, outlive the balancer; without
 * IPv6 the second is NULL. ERR_NO_MEMORY. */
MUST_USE enum err balancer_create(struct env *env,
    struct table_keeper *const keepers[SERVICE_RULES_FAMILIES], const char *node,
    struct balancer **out_balancer);

/* Treat kube-dns as any other Service: pods serve it. Before the first Service is told. */
void balancer_include_dns(struct balancer *balancer);

void balancer_set_sink(struct balancer *balancer, struct warning_sink sink);

/* Keep Services from these addresses, which outlive the balancer. Call it again when they have
 * changed, with the address if it is only one; `changed` is empty otherwise. */
void balancer_reserve(
    struct balancer *balancer, const struct cluster_addresses *reserved, struct bytes changed);

/* Leaves NULL; accepts NULL inside. */
void balancer_destroy(struct balancer **balancer);

/* The Service "namespace/name" is now this; NULL: gone. `now` lives until the next call for it. */
void balancer_take_service(struct balancer *balancer, struct bytes key, const struct doc *now);

/* A slice has become another one; NULL: there was none, there is none. `now` lives until it is
 * `before`. */
void balancer_take_slice(
    struct balancer *balancer, const struct doc *before, const struct doc *now);

/* The node's zone, which hints may name; copied. */
void balancer_set_zone(struct balancer *balancer, struct bytes zone);

/* Whether a slice names a ready endpoint of this node at that address. */
bool balancer_serves(const struct balancer *balancer, struct bytes address);

/* All Services and slices that there are have been told. */
void balancer_begin(struct balancer *balancer);

#endif
