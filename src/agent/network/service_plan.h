/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What one Service asks of a node's packet filter, from its EndpointSlices.
 *
 *   Service, slices, this node ──▶ front ends (cluster, external, balancer's addresses, node port)
 *                                  each with its endpoints ──▶ rules for service_rules.h's table
 *
 * Behind a front end stand the ready endpoints; where there are none, those that are ending but
 * still serve. With a traffic policy `Local` they are those of this node: a front end without any
 * drops, and one of a Service without any endpoint refuses.
 *
 * Thread   any: pure functions.
 * Limit    SERVICE_PLAN_ENDPOINTS_MAX endpoints of a port; further ones are left out.
 *          SERVICE_PLAN_WORK_MAX steps; then the list fails with ERR_TOO_MANY.
 */
#ifndef AGENT_NETWORK_SERVICE_PLAN_H
#define AGENT_NETWORK_SERVICE_PLAN_H

#include "agent/network/cluster_addresses.h"
#include "agent/network/service_rules.h"
#include "base/buffer.h"
#include "base/doc.h"

#define SERVICE_PLAN_ENDPOINTS_MAX 65536
#define SERVICE_PLAN_WORK_MAX (8u << 20) /* Ports, endpoints and addresses that are looked at. */

/* What a plan has left out. */
struct service_plan_omissions {
    char address[IP_TEXT_MAX]; /* One that belongs to the cluster; "": none. */
    uint16_t port;             /* Of that address. */
    bool has_more_endpoints;   /* Than SERVICE_PLAN_ENDPOINTS_MAX. */
};

struct service_plan_input {
    const struct service_rules_family *family; /* What is of the other one is left out. */
    struct bytes node;                         /* Its name. */
    struct bytes zone; /* Its label topology.kubernetes.io/zone; may be empty. */
    const struct doc *service;
    const struct doc *const *slices;
    uint32_t slices_count;
    struct buffer
        *udp_ends;   /* Gets a struct udp_end for each endpoint of UDP; NULL: nobody asks. */
    uint32_t number; /* Of the plan, for these. */
    const struct cluster_addresses *reserved; /* NULL: nothing is. */
    bool is_cluster_only;                     /* Leave out all but the ClusterIPs. */
};

/* Add the rules. Nothing comes of a Service that has no address, or is another balancer's; a
 * failure is the list's. */
struct service_plan_omissions service_plan_add(
    const struct service_plan_input *input, struct rule_list *rules);

/* How many endpoints of this node are ready, on any port: for the Service's health check. */
uint32_t service_plan_count_local(const struct service_plan_input *input);

#endif
