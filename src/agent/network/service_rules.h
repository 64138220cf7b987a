/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The node's load balancer as tables for nftables, `ip reckon-services` and `ip6 reckon-services`,
 * beside those of ruleset.h.
 *
 *   first packet ──▶ services: address . protocol . port
 *                     ├──▶ pick-tcp-3 ──▶ endpoints_tcp: ... . 0 to 2
 *                     ├──▶ stay-3-60 ──▶ affinity, or chances: ... . 0 to 2 ──▶ ends ──▶ at-...
 *                     └──▶ refuse
 *
 * The maps hold all there is of a Service; chains are shared by all that have as many endpoints. So
 * neither a packet nor a change costs more where there are more Services. Ports of the node stand
 * in the same maps with the address 0.0.0.0, or ::. What comes from this node and its pods looks
 * into the maps whose names begin with `inside_` first.
 *
 * Thread   any: pure functions.
 */
#ifndef AGENT_NETWORK_SERVICE_RULES_H
#define AGENT_NETWORK_SERVICE_RULES_H

#include "agent/network/rule_list.h"
#include "base/buffer.h"
#include "base/ip.h"

#define SERVICE_RULES_TABLE "reckon-services"
#define SERVICE_RULES_GUARD_TABLE "reckon-guard"

/* Bits of the conntrack mark: a Service has translated the destination; policies were applied. */
#define SERVICE_RULES_MARK_TRANSLATED "0x2000"
#define SERVICE_RULES_MARK_CHECKED "0x1000"

/* What differs between the tables. */
struct service_rules_family {
    const char *table; /* "ip reckon-services". */
    const char *name;  /* "IPv4", as EndpointSlices call it. */
    const char *field; /* "ip": begins the names of packets' fields. */
    const char *type;  /* "ipv4_addr": of an address. */
    const char *any;   /* "0.0.0.0": every address of the node. */
    uint8_t size;      /* Of an address, as ip.h has it. */
};

#define SERVICE_RULES_FAMILIES 2 /* IPv4, IPv6. */
extern const struct service_rules_family service_rules_families[SERVICE_RULES_FAMILIES];

struct service_rules_table {
    const struct service_rules_family *family;
    const char *bridge; /* The pods'. */
};

/* Append the commands that replace the table by an empty one. ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err service_rules_write_table(
    const struct service_rules_table *table, struct buffer *buffer);

/* Append the commands that follow the last element of a new table. They add the chain
 * "version-...", which tells what made it, and let connections pass the guard. Errors as above. */
MUST_USE enum err service_rules_write_completion(
    const struct service_rules_table *table, struct buffer *buffer);

/* Append the text of a table that only its creator can change, and that drops new connections from
 * and to pods unless the table above has seen them. Errors as above. */
MUST_USE enum err service_rules_write_guard(
    const struct service_rules_table *table, struct buffer *buffer);

/* Whether `listing`, the table as table_listing_linux.h tells it, was completed by this version;
 * then `on_rule` gets every chain and element but those that come from packets. */
typedef enum err (*service_rules_fn)(void *data, const struct rule *rule);
MUST_USE enum err service_rules_read_table(const struct service_rules_table *table,
    struct bytes listing, service_rules_fn on_rule, void *data, bool *out_is_ours);

struct service_rules_protocol {
    const char *kind;   /* As Services call it: "TCP". */
    const char *name;   /* As nftables does: "tcp". */
    const char *number; /* In packets: "6". */
};

/* TCP where `kind` is empty; NULL where it is none of TCP, UDP and SCTP. */
const struct service_rules_protocol *service_rules_find_protocol(struct bytes kind);

/* How a front end chooses. */
struct service_rules_choice {
    const struct service_rules_family *family;
    const struct service_rules_protocol *protocol;
    uint32_t count;     /* Endpoints, at least 1. */
    uint32_t timeout_s; /* For which a client stays with its endpoint; 0: it does not. */
    bool is_node_port;
    bool is_inside; /* Looks into the maps for this node and its pods. */
};

/* Add the chain for it to `rules`; the verdict that leads there, "goto pick-tcp-3". */
struct bytes service_rules_choose(
    struct rule_list *rules, const struct service_rules_choice *choice);

/* An endpoint with which clients stay. */
struct service_rules_end {
    const struct service_rules_protocol *protocol;
    struct ip address;
    uint16_t port;
    uint32_t timeout_s;
};

/* How it is noted for a client: what the map `chances` has for a number, and a key of `ends`. */
struct bytes service_rules_note(struct arena *arena, const struct service_rules_end *end);

/* Add its chain, to which `ends` leads; the verdict. */
struct bytes service_rules_stay(struct rule_list *rules, const struct service_rules_end *end);

#endif
