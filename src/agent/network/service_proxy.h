/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The Service proxy. It tracks Services and EndpointSlices, plans each Service's nftables rules
 * (service_plan.h), and passes them to the table of each IP family (table_sync.h), which sends
 * only the differences to the kernel. Packets never pass through this process.
 *
 * The Service kube-system/kube-dns is skipped, because its address is assigned to the node, unless
 * it selects a ready pod such as CoreDNS.
 *
 * Owner    create/destroy; documents stay the caller's.
 * Thread   loop thread.
 * Limit    a Service whose rules exceed service_plan.h's limits, or its namespace's share of the
 *          table, keeps only its ClusterIPs. If those do not fit either, it has no rules. Both
 *          cases are reported.
 * Promise  all changes of one loop iteration are planned together in the next.
 */
#ifndef AGENT_NETWORK_SERVICE_PROXY_H
#define AGENT_NETWORK_SERVICE_PROXY_H

#include "agent/network/cluster_addresses.h"
#include "agent/network/table_sync.h"
#include "agent/network/warning_sink.h"
#include "base/doc.h"

struct health_relay;
struct service_proxy;

/* The node's name and the tables, one per IP family, must outlive the proxy. The second table is
 * NULL without IPv6. Fails with ERR_NO_MEMORY. */
MUST_USE enum err service_proxy_create(struct env *env,
    struct table_sync *const keepers[SERVICE_RULES_FAMILIES], const char *node,
    struct service_proxy **out_balancer);

/* Proxy kube-dns like any other Service, for clusters whose DNS runs in pods. Call this before
 * passing any Service. */
void service_proxy_include_dns(struct service_proxy *balancer);

void service_proxy_set_sink(struct service_proxy *balancer, struct warning_sink sink);

/* Prevent Services from claiming the `reserved` addresses, which must outlive the proxy. Call again
 * after each change. `changed` is the affected address, or empty if there are several. */
void service_proxy_reserve(
    struct service_proxy *balancer, const struct cluster_addresses *reserved, struct bytes changed);

/* Frees `*balancer` and sets it to NULL. It may already be NULL. */
void service_proxy_destroy(struct service_proxy **balancer);

/* Update the Service "namespace/name", or remove it if `now` is NULL. `now` must stay valid until
 * the next call for that key. */
void service_proxy_set_service(
    struct service_proxy *balancer, struct bytes key, const struct doc *now);

/* Replace an EndpointSlice. `before` is NULL for a new slice and `now` for a deleted one. `now`
 * must stay valid until it is passed as `before`. */
void service_proxy_set_slice(
    struct service_proxy *balancer, const struct doc *before, const struct doc *now);

/* Set the node's zone for topology hints. The string is copied. */
void service_proxy_set_zone(struct service_proxy *balancer, struct bytes zone);

/* Serve health ports through `health`, which is destroyed together with the proxy. Without this
 * call, there are none. */
void service_proxy_set_health(struct service_proxy *balancer, struct health_relay *health);

/* Serve kube-proxy's health port. Call again when the Node changes. */
void service_proxy_serve_health(struct service_proxy *balancer, const struct doc *node);

/* Whether a slice names a ready endpoint of this node at that address, or the kernel has yet to
 * learn that none does. */
bool service_proxy_serves(const struct service_proxy *balancer, struct bytes address);

/* Call once the initial lists of Services and slices have been passed. */
void service_proxy_begin(struct service_proxy *balancer);

#endif
