/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Links, addresses and routes of a network namespace, by rtnetlink(7) and libmnl.
 *
 * A socket speaks of the namespace in which it was opened, wherever its thread goes afterwards.
 *
 * Owner    open/close; the caller's storage.
 * Thread   any, one at a time. Every call blocks for the kernel's answer.
 * Limit    RTNETLINK_NAME_MAX bytes of a link's name.
 */
#ifndef AGENT_NETWORK_RTNETLINK_LINUX_H
#define AGENT_NETWORK_RTNETLINK_LINUX_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"
#include "base/err.h"
#include "base/error.h"
#include "base/ip.h"

#define RTNETLINK_NAME_MAX 15
#define RTNETLINK_ALIAS_MAX 255

struct mnl_socket;

struct rtnetlink {
    struct mnl_socket *socket; /* NULL: closed. */
    uint32_t sequence;
};

/* ERR_UNSUPPORTED where the kernel has no rtnetlink, ERR_NO_MEMORY. */
MUST_USE enum err rtnetlink_open(struct rtnetlink *rtnetlink, struct error *error);

/* Accepts a zeroed struct. */
void rtnetlink_close(struct rtnetlink *rtnetlink);

/* -- Links ------------------------------------------------------------------------------------- */

/* Every call here may fail with ERR_FORBIDDEN (CAP_NET_ADMIN is missing), ERR_UNSUPPORTED (the
 * kernel cannot), ERR_NOT_FOUND (no such link) and ERR_IO. */

/* The index of a link; ERR_NOT_FOUND. */
MUST_USE enum err rtnetlink_find(
    struct rtnetlink *rtnetlink, const char *name, uint32_t *out_index, struct error *error);

/* ERR_EXISTS where a link has this name. */
MUST_USE enum err rtnetlink_add_bridge(
    struct rtnetlink *rtnetlink, const char *name, struct error *error);

/* A pair of links. The peer goes into the namespace of the descriptor `peer_space`, or stays here
 * where that is -1. `mtu` 0: the kernel's. ERR_EXISTS. */
MUST_USE enum err rtnetlink_add_veth(struct rtnetlink *rtnetlink, const char *name,
    const char *peer, int peer_space, uint32_t mtu, struct error *error);

/* With what hangs on it: a veth's peer, addresses, routes. */
MUST_USE enum err rtnetlink_remove(
    struct rtnetlink *rtnetlink, uint32_t index, struct error *error);

MUST_USE enum err rtnetlink_set_up(
    struct rtnetlink *rtnetlink, uint32_t index, struct error *error);
MUST_USE enum err rtnetlink_set_down(
    struct rtnetlink *rtnetlink, uint32_t index, struct error *error);

/* Put the link on a bridge; 0 takes it off. */
MUST_USE enum err rtnetlink_set_master(
    struct rtnetlink *rtnetlink, uint32_t index, uint32_t master, struct error *error);

/* Ethernet address of a link, and its MTU. */
#define RTNETLINK_HARDWARE_SIZE 6
MUST_USE enum err rtnetlink_set_hardware(struct rtnetlink *rtnetlink, uint32_t index,
    const uint8_t hardware[RTNETLINK_HARDWARE_SIZE], struct error *error);
MUST_USE enum err rtnetlink_set_mtu(
    struct rtnetlink *rtnetlink, uint32_t index, uint32_t mtu, struct error *error);

/* The description that `ip link` shows, of at most RTNETLINK_ALIAS_MAX bytes. */
MUST_USE enum err rtnetlink_set_alias(
    struct rtnetlink *rtnetlink, uint32_t index, const char *alias, struct error *error);

/* Pass a bridge's frames through the IP packet filter whatever the sysctls of br_netfilter say. */
MUST_USE enum err rtnetlink_set_filtering(
    struct rtnetlink *rtnetlink, uint32_t index, bool is_on, struct error *error);

/* Have a link on a bridge get back what came from it, too; and with `is_apart` exchange frames with
 * the bridge itself alone, not with other links that are apart. */
MUST_USE enum err rtnetlink_set_port(
    struct rtnetlink *rtnetlink, uint32_t index, bool is_apart, struct error *error);

/* -- Addresses and routes ---------------------------------------------------------------------- */

/* One that is there already is no error. One of IPv6 is used at once, without a question whether
 * somebody else has it. */
MUST_USE enum err rtnetlink_add_address(struct rtnetlink *rtnetlink, uint32_t index,
    const struct ip *address, uint8_t prefix, struct error *error);

/* Take the address for that of a neighbour with this Ethernet address, as if it had just said so.
 */
MUST_USE enum err rtnetlink_set_neighbour(struct rtnetlink *rtnetlink, uint32_t index,
    const struct ip *address, const uint8_t hardware[RTNETLINK_HARDWARE_SIZE], struct error *error);

struct rtnetlink_route {
    struct ip network; /* Of `prefix` bits; 0 bits: the default route. */
    struct ip gateway; /* `size` 0: directly on the link. */
    uint32_t link;     /* Index. */
    uint8_t prefix;
    bool is_onlink;   /* The gateway is on `link`, whatever the link's addresses say. */
    struct ip source; /* The preferred source address; `size` 0: any. Not listed. */
};

/* Take the place of a route to the same network. */
MUST_USE enum err rtnetlink_set_route(
    struct rtnetlink *rtnetlink, const struct rtnetlink_route *route, struct error *error);

/* ERR_EXISTS where there is a route to the same network. */
MUST_USE enum err rtnetlink_add_route(
    struct rtnetlink *rtnetlink, const struct rtnetlink_route *route, struct error *error);

/* ERR_NOT_FOUND. */
MUST_USE enum err rtnetlink_remove_route(
    struct rtnetlink *rtnetlink, const struct rtnetlink_route *route, struct error *error);

/* -- What there is ----------------------------------------------------------------------------- */

struct rtnetlink_link {
    char name[RTNETLINK_NAME_MAX + 1];
    char alias[RTNETLINK_ALIAS_MAX + 1];
    uint32_t index, mtu;
    uint32_t master; /* 0: none. */
    bool is_up;
    bool is_apart, is_hairpin; /* As a port of a bridge. */
    uint8_t hardware[RTNETLINK_HARDWARE_SIZE];
    struct ip local; /* Of a VXLAN link: the source address of its packets. */
};

/* ERR_NOT_FOUND. */
MUST_USE enum err rtnetlink_find_link(struct rtnetlink *rtnetlink, const char *name,
    struct rtnetlink_link *out_link, struct error *error);

typedef void (*rtnetlink_link_fn)(void *data, const struct rtnetlink_link *link);
typedef void (*rtnetlink_address_fn)(
    void *data, uint32_t link, const struct ip *address, uint8_t prefix);
typedef void (*rtnetlink_route_fn)(void *data, const struct rtnetlink_route *route);

/* Call back for each, before the call returns: addresses and routes of both families. Routes: those
 * of the main table. */
MUST_USE enum err rtnetlink_list_links(
    struct rtnetlink *rtnetlink, rtnetlink_link_fn on_link, void *data, struct error *error);
MUST_USE enum err rtnetlink_list_addresses(
    struct rtnetlink *rtnetlink, rtnetlink_address_fn on_address, void *data, struct error *error);
MUST_USE enum err rtnetlink_list_routes(
    struct rtnetlink *rtnetlink, rtnetlink_route_fn on_route, void *data, struct error *error);

/* Find a link, and remove it if it has another address of that family. ERR_NOT_FOUND: there is
 * none, or it was removed. */
MUST_USE enum err rtnetlink_reuse(struct rtnetlink *rtnetlink, const char *name,
    const struct ip *address, uint32_t *out_link, struct error *error);

/* -- Traffic control (rtnetlink_linux_tc.c) ---------------------------------------------------- */

#define RTNETLINK_PROGRAM_MAX 896 /* Bytes. */

/* Run a classic BPF program, which returns a tc action, on the frames that the link receives. An
 * earlier program stays, unless `replaces` is set. ERR_NOT_FOUND also means a missing module. */
MUST_USE enum err rtnetlink_set_filter(struct rtnetlink *rtnetlink, uint32_t index,
    struct bytes program, bool replaces, struct error *error);

/* Succeeds if the link has no such program. */
MUST_USE enum err rtnetlink_remove_filter(
    struct rtnetlink *rtnetlink, uint32_t index, struct error *error);

/* -- VXLAN (rtnetlink_linux_vxlan.c) ----------------------------------------------------------- */

struct rtnetlink_vxlan {
    const char *name;
    struct ip local; /* IPv4. */
    uint32_t id;     /* The VNI. */
    uint16_t port;
};

/* A link that learns nothing from packets: it sends only to its peers. ERR_EXISTS. */
MUST_USE enum err rtnetlink_add_vxlan(
    struct rtnetlink *rtnetlink, const struct rtnetlink_vxlan *vxlan, struct error *error);

/* A permanent entry of a link. In the neighbor table, `address` has the Ethernet address. In the
 * forwarding database (FDB), frames for the Ethernet address are sent to `address`. */
struct rtnetlink_peer {
    struct ip address;
    uint8_t hardware[RTNETLINK_HARDWARE_SIZE];
    bool is_fdb;
};

typedef void (*rtnetlink_peer_fn)(void *data, const struct rtnetlink_peer *peer);

MUST_USE enum err rtnetlink_set_peer(struct rtnetlink *rtnetlink, uint32_t index,
    const struct rtnetlink_peer *peer, struct error *error);
MUST_USE enum err rtnetlink_remove_peer(struct rtnetlink *rtnetlink, uint32_t index,
    const struct rtnetlink_peer *peer, struct error *error);
MUST_USE enum err rtnetlink_list_peers(struct rtnetlink *rtnetlink, uint32_t index,
    rtnetlink_peer_fn on_peer, void *data, struct error *error);

#endif
