/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The VXLAN link to other nodes (RFC 7348). Nothing is learned from packets, and nothing has to be
 * exchanged: a node's Ethernet address on the link follows from its IPv4 address.
 *
 *   route      podCIDR via NEXT-HOP dev reckon-vxlan
 *   neighbor   NEXT-HOP has the node's Ethernet address
 *   FDB        that Ethernet address is behind the node's IPv4 address
 */
#include "agent/network/bridge_linux_impl.h"

#include <stdlib.h>
#include <string.h>

#include "base/auto.h"
#include "base/try.h"

enum { VNI = 7420, OVERHEAD = 50, PEERS_SIZE_MAX = 64 << 20 };

static void hardware_of(const struct ip *node, uint8_t out_hardware[RTNETLINK_HARDWARE_SIZE])
{
    out_hardware[0] = 0x0a; /* Locally administered. */
    out_hardware[1] = 0x59;
    memcpy(&out_hardware[2], node->bytes, IP_V4_SIZE);
}

struct ip bridge_tunnel_gateway(const struct bridge_route *route)
{
    struct ip link_local = {.bytes = {0xfe, 0x80}, .size = IP_V6_SIZE};

    memcpy(&link_local.bytes[IP_V6_SIZE - IP_V4_SIZE], route->node.bytes, IP_V4_SIZE);
    return route->to.base.size == IP_V4_SIZE ? route->to.base : link_local;
}

/* -- The link ---------------------------------------------------------------------------------- */

static enum err create(const struct bridge *bridge, struct rtnetlink *rtnetlink,
    struct rtnetlink_link *out_link, struct error *error)
{
    const struct rtnetlink_vxlan vxlan = {
        .name = NETWORK_TUNNEL, .local = bridge->address, .id = VNI, .port = NETWORK_TUNNEL_PORT};
    enum err err = bridge_link_delete(rtnetlink, NETWORK_TUNNEL, error);

    *out_link = (struct rtnetlink_link){0};
    TRY(err);
    TRY(rtnetlink_add_vxlan(rtnetlink, &vxlan, error));
    return rtnetlink_find(rtnetlink, NETWORK_TUNNEL, &out_link->index, error);
}

/* The link gets addresses of the pod CIDRs that no pod uses. They are the source of packets that
 * the node sends or masquerades, so that replies return through the tunnel. */
static enum err set_addresses(const struct bridge *bridge, struct rtnetlink *rtnetlink,
    const struct bridge_snapshot *snapshot, uint32_t index, struct error *error)
{
    const struct cidr *pods = &bridge->pool.cidr;
    struct ip own = ip_of_v4(pods->base);
    struct ip own6 = bridge_pod_address6(bridge, pods->base + (1u << (32 - pods->bits)) - 1);

    if (bridge_snapshot_holder(snapshot, &own) != index) {
        TRY(rtnetlink_add_address(rtnetlink, index, &own, IP_V4_SIZE * 8, error));
    }
    if (own6.size == 0 || bridge_snapshot_holder(snapshot, &own6) == index) {
        return ERR_OK;
    }
    TRY(bridge_sysctl("ipv6/conf/" NETWORK_TUNNEL "/disable_ipv6", "0", error));
    return rtnetlink_add_address(rtnetlink, index, &own6, IP_V6_SIZE * 8, error);
}

static enum err set_link(const struct bridge *bridge, struct rtnetlink *rtnetlink,
    const struct bridge_snapshot *snapshot, uint32_t *out_index, struct error *error)
{
    const struct rtnetlink_link *found = bridge_snapshot_link(snapshot, NETWORK_TUNNEL);
    struct rtnetlink_link link = found != NULL ? *found : (struct rtnetlink_link){0};
    uint8_t hardware[RTNETLINK_HARDWARE_SIZE];

    *out_index = 0;
    hardware_of(&bridge->address, hardware);
    if (ip_compare(&link.local, &bridge->address) != 0) {
        TRY(create(bridge, rtnetlink, &link, error));
    }
    if (memcmp(link.hardware, hardware, sizeof hardware) != 0) {
        TRY(rtnetlink_set_hardware(rtnetlink, link.index, hardware, error));
    }
    if (link.mtu != bridge->mtu - OVERHEAD) {
        TRY(rtnetlink_set_mtu(rtnetlink, link.index, bridge->mtu - OVERHEAD, error));
    }
    if (!link.is_up) {
        TRY(rtnetlink_set_up(rtnetlink, link.index, error));
    }
    *out_index = link.index;
    return set_addresses(bridge, rtnetlink, snapshot, link.index, error);
}

/* -- Tunnel peers ------------------------------------------------------------------------------ */

_Static_assert(sizeof(struct rtnetlink_peer) == sizeof(struct ip) + RTNETLINK_HARDWARE_SIZE + 1,
    "peers are compared as bytes");

struct peers {
    struct buffer items; /* Holds struct rtnetlink_peer. */
    enum err err;
};

static void peers_deinit(struct peers *peers)
{
    buffer_deinit(&peers->items);
}

static void add_peer(void *data, const struct rtnetlink_peer *peer)
{
    struct peers *peers = data;

    if (peers->err == ERR_OK) {
        peers->err = buffer_append(&peers->items, peer, sizeof *peer);
    }
}

static int compare_peers(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct rtnetlink_peer));
}

/* Call `change` for each of `peers` that `others` lacks. */
static enum err change_missing(struct rtnetlink *rtnetlink, uint32_t index,
    const struct peers *peers, struct peers *others, typeof(rtnetlink_set_peer) *change,
    struct error *error)
{
    const struct rtnetlink_peer *items = (const void *)peers->items.base;
    size_t count = others->items.size / sizeof *items;

    if (count > 0) {
        qsort(others->items.base, count, sizeof *items, compare_peers);
    }
    for (size_t i = 0; i < peers->items.size / sizeof *items; i++) {
        if (count == 0 ||
            bsearch(&items[i], others->items.base, count, sizeof *items, compare_peers) == NULL) {
            TRY(change(rtnetlink, index, &items[i], error));
        }
    }
    return ERR_OK;
}

enum err bridge_tunnel_reconcile(struct bridge *bridge, struct rtnetlink *rtnetlink,
    const struct bridge_snapshot *snapshot, const bool *is_tunneled, uint32_t *out_index,
    struct error *error)
{
    AUTO(peers_deinit) struct peers desired = {.items.size_max = PEERS_SIZE_MAX};
    AUTO(peers_deinit) struct peers found = {.items.size_max = PEERS_SIZE_MAX};
    enum err err = set_link(bridge, rtnetlink, snapshot, out_index, error);

    for (size_t i = 0; i < bridge->routes_count; i++) {
        const struct bridge_route *route = &bridge->routes[i];
        struct rtnetlink_peer peer = {.address = bridge_tunnel_gateway(route)};

        if (is_tunneled[i]) {
            hardware_of(&route->node, peer.hardware);
            add_peer(&desired, &peer);
            peer.address = route->node;
            peer.is_fdb = true;
            add_peer(&desired, &peer);
        }
    }
    TRY(err);
    TRY(rtnetlink_list_peers(rtnetlink, *out_index, add_peer, &found, error));
    if (desired.err != ERR_OK || found.err != ERR_OK) {
        return error_set(error, ERR_NO_MEMORY, "out of memory for the tunnel's peers");
    }
    TRY(change_missing(rtnetlink, *out_index, &found, &desired, rtnetlink_remove_peer, error));
    return change_missing(rtnetlink, *out_index, &desired, &found, rtnetlink_set_peer, error);
}
