/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The addresses and ports that the cluster itself uses, as a node knows them. No external IP or
 * load balancer address of a Service may take one. The API refuses such a Service too, but it may
 * be older than that rule, or than the node whose address it names.
 *
 * Owner    init/deinit, the caller's storage.
 * Thread   loop thread.
 */
#ifndef AGENT_NETWORK_CLUSTER_ADDRESSES_H
#define AGENT_NETWORK_CLUSTER_ADDRESSES_H

#include "base/buffer.h"
#include "base/ip.h"
#include "base/map.h"
#include "schema/config/cluster_config.h"

struct cluster_addresses {
    struct map cluster_ips;       /* Number of Services by address. */
    struct buffer machines;       /* The addresses of nodes and servers, each with its own port. */
    struct buffer networks;       /* The pod CIDRs (struct ip_network). */
    struct port_range node_ports; /* Starts as the default range. */
};

/* An address and port that a Service requests. */
struct cluster_addresses_claim {
    struct ip ip;
    uint16_t port;
    bool is_tcp;
    bool may_be_node_port; /* Allow a port in the NodePort range on a node's address. */
};

void cluster_addresses_init(
    struct cluster_addresses *addresses, const uint8_t seed[SIPHASH_KEY_SIZE]);

/* Accepts a zeroed struct. */
void cluster_addresses_deinit(struct cluster_addresses *addresses);

/* Increment or decrement the number of Services with this ClusterIP. Returns true if the address
 * became used or unused. */
bool cluster_addresses_count(struct cluster_addresses *addresses, struct bytes ip, bool is_more);

/* Remove all machines and networks before adding them again. Invalid addresses are ignored. */
void cluster_addresses_clear(struct cluster_addresses *addresses);
void cluster_addresses_add_machine(
    struct cluster_addresses *addresses, struct bytes ip, uint16_t own_port);
void cluster_addresses_add_network(struct cluster_addresses *addresses, struct bytes cidr);

bool cluster_addresses_is_reserved(
    const struct cluster_addresses *addresses, const struct cluster_addresses_claim *claim);

#endif
