/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The nftables tables of the Service proxy, `ip reckon-services` and `ip6 reckon-services`. They
 * exist next to those of ruleset.h.
 *
 * first packet ──▶ services: address . protocol . port
 *                   ├──▶ pick-tcp-3 ──▶ endpoints_tcp: ... . 0 to 2
 *                   ├──▶ stay-... ──▶ affinity, or chances: ... . 0 to 2 ──▶ ends ──▶ to-...
 *                   └──▶ refuse
 *
 * All per-Service data is in maps, and Services with the same number of endpoints share a chain. So
 * the cost of a packet or an update does not grow with the number of Services. Node ports are in
 * the same maps, with the address 0.0.0.0 or ::. Traffic from this node and its pods is first
 * looked up in the maps with the prefix `inside_`. Only session affinity needs chains for each
 * Service port and endpoint.
 *
 * Thread   any: pure functions.
 */
#ifndef AGENT_NETWORK_SERVICE_RULES_H
#define AGENT_NETWORK_SERVICE_RULES_H

#include "agent/network/rule_list.h"
#include "base/buffer.h"
#include "base/ip.h"

#define SERVICE_RULES_TABLE "reckon-services"

/* Bits of the conntrack mark: a Service has translated the destination; policies were applied. */
#define SERVICE_RULES_MARK_TRANSLATED "0x2000"
#define SERVICE_RULES_MARK_CHECKED "0x1000"

/* The differences between the IPv4 and IPv6 tables. */
struct service_rules_family {
    const char *table; /* "ip reckon-services". */
    const char *name;  /* "IPv4", as EndpointSlices call it. */
    const char *field; /* "ip": the prefix of header fields. */
    const char *type;  /* "ipv4_addr": the address type. */
    const char *any;   /* "0.0.0.0": every address of the node. */
    uint8_t size;      /* Address size in bytes. */
};

#define SERVICE_RULES_FAMILIES 2 /* IPv4, IPv6. */
extern const struct service_rules_family service_rules_families[SERVICE_RULES_FAMILIES];

struct service_rules_table {
    const struct service_rules_family *family;
    const char *bridge; /* The name of the pod bridge. */
};

/* Append the commands that replace the table by an empty one. ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err service_rules_write_table(
    const struct service_rules_table *table, struct buffer *buffer);

/* Append the commands that follow the last element of a new table. They add the chain
 * "version-...", which identifies the table's layout, and let connections pass the guard table.
 * Fails with ERR_TOO_BIG or ERR_NO_MEMORY. */
MUST_USE enum err service_rules_write_completion(
    const struct service_rules_table *table, struct buffer *buffer);

/* Check whether `listing` (table_listing_linux.h) is a complete table of this version. If so,
 * `on_rule` gets every chain and element, except for elements that packets added. */
typedef enum err (*service_rules_fn)(void *data, const struct rule *rule);
MUST_USE enum err service_rules_read_table(const struct service_rules_table *table,
    struct bytes listing, service_rules_fn on_rule, void *data, bool *out_is_ours);

struct service_rules_protocol {
    const char *kind;   /* In the API: "TCP". */
    const char *name;   /* In nftables: "tcp". */
    const char *number; /* In packets: "6". */
};

/* An empty `kind` means TCP. Returns NULL for anything but TCP, UDP and SCTP. */
const struct service_rules_protocol *service_rules_find_protocol(struct bytes kind);

/* How a front end selects an endpoint. */
struct service_rules_choice {
    const struct service_rules_family *family;
    const struct service_rules_protocol *protocol;
    uint32_t count;     /* Endpoints, at least 1. */
    uint32_t timeout_s; /* Session affinity timeout, or 0. */
    /* With affinity, all front ends record their clients under this ClusterIP and port. */
    struct ip cluster_ip;
    uint16_t port;
    bool is_node_port;
    bool is_inside; /* Use the maps for traffic from this node and its pods. */
};

/* Add the selection chain to `rules` and return its verdict, such as "goto pick-tcp-3". */
struct bytes service_rules_choose(
    struct rule_list *rules, const struct service_rules_choice *choice);

/* Add the chain that applies NetworkPolicies to a TCP connection that reuses a conntrack entry. */
void service_rules_add_syn_check(
    struct rule_list *rules, const struct service_rules_family *family);

/* An endpoint with session affinity. */
struct service_rules_endpoint {
    const struct service_rules_protocol *protocol;
    struct ip address;
    uint16_t port;
};

/* The endpoint's ID in the affinity map. It is also a value of `chances` and a key of `ends`. */
struct bytes service_rules_affinity_id(
    struct arena *arena, const struct service_rules_endpoint *end);

/* Add the endpoint's chain and return the verdict for the `ends` map. */
struct bytes service_rules_add_affinity(
    struct rule_list *rules, const struct service_rules_endpoint *end);

#endif
