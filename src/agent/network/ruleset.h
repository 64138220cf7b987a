/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The packet filter of a node as text for nftables: the table `ip reckon`, and `ip6 reckon` where
 * pods have IPv6, replaced whole.
 *
 *   - what pods send to the world beyond the cluster leaves with the node's own address
 *   - host ports lead to their pods, from outside, from the node itself and from its pods
 *   - pods do not reach what listens on the node's loopback
 *   - connections that a Service sends on to another machine are masqueraded
 *   - only nodes reach the tunnel's port
 *
 * Thread   any: pure functions.
 */
#ifndef AGENT_NETWORK_RULESET_H
#define AGENT_NETWORK_RULESET_H

#include "agent/network/cidr.h"
#include "agent/network/pod_record.h"
#include "base/buffer.h"
#include "base/ip.h"
#include "base/list.h"

#define RULESET_TABLE "reckon"

struct ruleset {
    const char *bridge;   /* Name of the pods' bridge; NULL: CNI plugins connect them. */
    struct cidr pod_cidr; /* Of this node. */
    struct cidr cluster;  /* Of all pods. */
    struct ip_network pod_cidr6, cluster6; /* `size` 0: there is no IPv6. */
    const struct list *pods;               /* Of struct pod_record. */
    struct ip dns;          /* A local address that has no host ports; `size` 0: none. */
    uint16_t dns_tcp_port;  /* Where its TCP port 53 leads; 0: nowhere else. */
    struct ip tunnel_end;   /* The node's address; `size` 0: there is no tunnel. */
    const struct ip *nodes; /* The IPv4 addresses of the other nodes. */
    size_t nodes_count;
};

/* Append the text, one transaction. ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err ruleset_write(const struct ruleset *ruleset, struct buffer *buffer);

#endif
