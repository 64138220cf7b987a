/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Computes one Service's rules for the table of service_rules.h from its EndpointSlices.
 *
 * A front end is a ClusterIP, external IP, load balancer address or node port. It uses the ready
 * endpoints or, if there are none, the terminating ones that still serve. The traffic policy
 * `Local` restricts them to this node. A front end without local endpoints drops packets, and a
 * Service without any endpoints rejects them.
 *
 * Thread   any: pure functions.
 * Limit    SERVICE_PLAN_ENDPOINTS_MAX endpoints per port; further ones are left out. After
 *          SERVICE_PLAN_WORK_MAX steps, the list fails with ERR_TOO_MANY.
 */
#ifndef AGENT_NETWORK_SERVICE_PLAN_H
#define AGENT_NETWORK_SERVICE_PLAN_H

#include "agent/network/cluster_addresses.h"
#include "agent/network/service_rules.h"
#include "base/buffer.h"
#include "base/doc.h"

#define SERVICE_PLAN_ENDPOINTS_MAX 65536
#define SERVICE_PLAN_WORK_MAX (8u << 20) /* Ports, endpoints and addresses that are looked at. */

/* The parts of a Service that its plan omits. */
struct service_plan_omissions {
    char address[IP_TEXT_MAX]; /* An address that the cluster reserves, or "". */
    uint16_t port;             /* The reserved port of that address. */
    bool has_more_endpoints;   /* A port exceeds SERVICE_PLAN_ENDPOINTS_MAX. */
};

struct service_plan_input {
    const struct service_rules_family *family; /* Only this IP family is planned. */
    struct bytes node;                         /* The node's name. */
    struct bytes zone; /* The node's topology.kubernetes.io/zone; may be empty. */
    const struct doc *service;
    const struct doc *const *slices;
    uint32_t slices_count;
    struct buffer *udp_ends; /* Optional. Receives a struct udp_end per UDP endpoint. */
    uint32_t number;         /* The plan's sequence number, for `udp_ends`. */
    const struct cluster_addresses *reserved; /* May be NULL. */
    bool is_cluster_only;                     /* Leave out all but the ClusterIPs. */
};

/* Add the Service's rules. It has none if it has no ClusterIP or belongs to another proxy. Errors
 * are stored in the list. */
struct service_plan_omissions service_plan_add(
    const struct service_plan_input *input, struct rule_list *rules);

/* How many endpoints of this node are ready, on any port: for the Service's health check. */
uint32_t service_plan_count_local(const struct service_plan_input *input);

#endif
