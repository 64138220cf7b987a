/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Routes to other nodes' pods. We own every route that leads through a gateway to a part of the
 * cluster CIDR.
 */
#include "agent/network/bridge_linux_impl.h"

#include <stdio.h>
#include <stdlib.h>

/* -- Desired routes ---------------------------------------------------------------------------- */

static int compare_networks(const struct ip_network *a, const struct ip_network *b)
{
    int order = ip_compare(&a->base, &b->base);

    return order != 0 ? order : (a->bits > b->bits) - (a->bits < b->bits);
}

static int compare_routes(const void *a, const void *b)
{
    return compare_networks(
        &((const struct bridge_route *)a)->to, &((const struct bridge_route *)b)->to);
}

static bool read_route(const struct network_route *from, struct bridge_route *route)
{
    (void)snprintf(route->name, sizeof route->name, "%s", from->node != NULL ? from->node : "");
    route->is_dns = from->is_dns;
    if (!ip_network_read(bytes_of_string(from->cidr), &route->to) ||
        (from->gateway != NULL && (!ip_read(bytes_of_string(from->gateway), &route->gateway) ||
                                      route->gateway.size != route->to.base.size))) {
        return false;
    }
    if (from->address == NULL || !ip_read(bytes_of_string(from->address), &route->node)) {
        route->node = route->gateway;
    }
    route->node = route->node.size == IP_V4_SIZE ? route->node : (struct ip){0};
    return true;
}

enum err bridge_routes_read(const struct network_route *routes, size_t count,
    struct bridge_route **out_routes, struct error *error)
{
    struct bridge_route *read;

    if (count > NETWORK_ROUTES_MAX) {
        return error_set(error, ERR_TOO_MANY, "too many routes: %zu, the limit is %d", count,
            NETWORK_ROUTES_MAX);
    }
    read = calloc(count + 1, sizeof *read);
    if (read == NULL) {
        return error_set(error, ERR_NO_MEMORY, "out of memory for %zu routes", count);
    }
    for (size_t i = 0; i < count; i++) {
        if (!read_route(&routes[i], &read[i])) {
            free(read);
            return error_set(error, ERR_INVALID,
                "route to \"%.64s\" via \"%.64s\": invalid address or mixed IP families",
                routes[i].cidr, routes[i].gateway == NULL ? "" : routes[i].gateway);
        }
    }
    qsort(read, count, sizeof *read, compare_routes);
    *out_routes = read;
    return ERR_OK;
}

/* One pass over the routes. */
struct routing {
    struct bridge *bridge;
    struct rtnetlink *rtnetlink;
    struct bridge_snapshot snapshot;
    struct buffer others; /* The kernel routes that we do not own (struct rtnetlink_route). */
    /* For each of bridge->routes: whether it uses the tunnel, and whether the kernel has it. */
    bool *is_tunneled, *is_there;
    uint32_t tunnel; /* The tunnel's link index, or 0. */
    struct error first;
};

static void keep_error(struct routing *routing, enum err err, const struct error *error)
{
    if (err != ERR_OK && routing->first.code == ERR_OK) {
        routing->first = *error;
        routing->first.code = err;
    }
}

static bool is_ours(const struct bridge *bridge, const struct rtnetlink_route *route)
{
    return bridge->mode != BRIDGE_CNI && route->gateway.size > 0 &&
           (route->network.size == IP_V6_SIZE
                   ? route->prefix >= bridge->cluster6.bits &&
                         ip_network_contains(&bridge->cluster6, &route->network)
                   : route->prefix >= bridge->cluster.bits &&
                         cidr_contains(&bridge->cluster, ip_number(&route->network)));
}

/* The most specific route to `address` that is not ours; NULL if there is none. */
static const struct rtnetlink_route *find_route(
    const struct routing *routing, const struct ip *address)
{
    const struct rtnetlink_route *all = (const void *)routing->others.base, *best = NULL;

    for (size_t i = 0; i < routing->others.size / sizeof *all; i++) {
        const struct ip_network network = {.base = all[i].network, .bits = all[i].prefix};

        if (network.base.size == address->size && ip_network_contains(&network, address) &&
            (best == NULL || all[i].prefix > best->prefix)) {
            best = &all[i];
        }
    }
    return best;
}

/* Whether the route leads to another node's pods, in an IP family that this machine supports. */
static bool is_to_peer(const struct bridge *bridge, const struct bridge_route *route)
{
    const struct ip_network own = {
        .base = ip_of_v4(bridge->pool.cidr.base), .bits = bridge->pool.cidr.bits};

    return bridge->mode != BRIDGE_CNI && (route->gateway.size > 0 || route->node.size > 0) &&
           compare_networks(&route->to, &own) != 0 &&
           compare_networks(&route->to, &bridge->pods6) != 0 &&
           (route->to.base.size == IP_V4_SIZE || bridge_has_ipv6());
}

static bool needs_tunnel(const struct routing *routing, const struct bridge_route *route)
{
    const struct bridge *bridge = routing->bridge;
    const struct rtnetlink_route *best_route;

    if (bridge->mode == BRIDGE_DIRECT || bridge->address.size != IP_V4_SIZE ||
        route->node.size == 0 || !is_to_peer(bridge, route)) {
        return false;
    }
    if (bridge->mode == BRIDGE_VXLAN) {
        return true;
    }
    /* If there is no route to the node, as while a link is down, a tunnel would not help. */
    best_route = find_route(routing, &route->node);
    if (best_route == NULL || best_route->gateway.size > 0 || route->to.base.size == IP_V4_SIZE) {
        return best_route != NULL && best_route->gateway.size > 0;
    }
    best_route = route->gateway.size > 0 ? find_route(routing, &route->gateway) : NULL;
    return best_route == NULL ? route->gateway.size == 0 : best_route->gateway.size > 0;
}

static struct rtnetlink_route desired_at(const struct routing *routing, size_t index)
{
    const struct bridge_route *route = &routing->bridge->routes[index];
    struct rtnetlink_route desired = {
        .network = route->to.base, .prefix = (uint8_t)route->to.bits, .gateway = route->gateway};

    if (routing->is_tunneled[index]) {
        desired.gateway = bridge_tunnel_gateway(route);
        desired.link = routing->tunnel;
        desired.is_onlink = desired.gateway.size == IP_V4_SIZE;
    }
    return desired;
}

/* -- Changing the kernel's routes -------------------------------------------------------------- */

/* Mark the desired routes that exist, and remove our routes that are no longer desired. */
static void compare(struct routing *routing)
{
    const struct bridge *bridge = routing->bridge;
    const struct rtnetlink_route *all = (const void *)routing->snapshot.routes.base;

    for (size_t i = 0; i < routing->snapshot.routes.size / sizeof *all; i++) {
        const struct bridge_route key = {.to = {.base = all[i].network, .bits = all[i].prefix}};
        const struct bridge_route *found =
            bridge->routes_count == 0
                ? NULL
                : bsearch(&key, bridge->routes, bridge->routes_count, sizeof key, compare_routes);
        struct error error;

        if (found != NULL && is_to_peer(bridge, found)) {
            struct rtnetlink_route desired = desired_at(routing, (size_t)(found - bridge->routes));

            routing->is_there[found - bridge->routes] |=
                ip_compare(&desired.gateway, &all[i].gateway) == 0 &&
                (desired.link == 0 || desired.link == all[i].link);
        } else if (is_ours(bridge, &all[i])) {
            enum err err = rtnetlink_remove_route(routing->rtnetlink, &all[i], &error);

            keep_error(routing, err == ERR_NOT_FOUND ? ERR_OK : err, &error);
        }
    }
}

static void set_peer_route(struct routing *routing, size_t index)
{
    const struct bridge_route *route = &routing->bridge->routes[index];
    struct rtnetlink_route desired = desired_at(routing, index);
    char to[IP_TEXT_MAX], via[IP_TEXT_MAX];
    struct error error;
    enum err err;

    if (desired.gateway.size == 0 || (routing->is_tunneled[index] && routing->tunnel == 0)) {
        return;
    }
    err = rtnetlink_set_route(routing->rtnetlink, &desired, &error);
    if (err != ERR_OK) {
        const struct rtnetlink_route *best_route = find_route(routing, &desired.gateway);
        const char *reason = err_text(err);

        if (!routing->is_tunneled[index]) {
            if (best_route == NULL) {
                reason = "this host has no route to that node";
            } else if (best_route->gateway.size != 0) {
                reason = "that node is behind a router; use --pod-network auto";
            }
        }
        ip_write(&route->to.base, to);
        ip_write(&desired.gateway, via);
        error_set(&error, err, "no route to the pods of node %s (%s/%u via %s): %s", route->name,
            to, route->to.bits, via, reason);
    }
    keep_error(routing, err, &error);
}

/* Add a route without a gateway, unless another one leads to that network. */
static void ensure_link_route(
    struct routing *routing, const struct ip_network *to, const struct ip *source, const char *name)
{
    const struct rtnetlink_route *best_route = find_route(routing, &to->base);
    const struct rtnetlink_link *link = bridge_snapshot_link(&routing->snapshot, name);
    struct rtnetlink_route desired = {
        .network = to->base, .prefix = (uint8_t)to->bits, .source = *source};
    struct error error;

    if (to->base.size == 0 || link == NULL || (to->base.size == IP_V6_SIZE && !bridge_has_ipv6()) ||
        (best_route != NULL && (source->size == 0 || (best_route->prefix == to->bits &&
                                                         best_route->link == link->index)))) {
        return;
    }
    desired.link = link->index;
    keep_error(routing, rtnetlink_set_route(routing->rtnetlink, &desired, &error), &error);
}

/* The kernel creates the routes to the node's own pods, but does not restore them. For Service
 * CIDRs any route will do, because packets are translated to an endpoint before they leave. */
static void set_link_routes(struct routing *routing)
{
    const struct bridge *bridge = routing->bridge;
    const struct ip_network own = {
        .base = ip_of_v4(bridge->pool.cidr.base), .bits = bridge->pool.cidr.bits};
    uint32_t gateway = address_pool_gateway(&bridge->pool);
    const struct ip source = ip_of_v4(gateway), source6 = bridge_pod_address6(bridge, gateway),
                    any = {0};

    if (!bridge->is_configured || bridge->mode == BRIDGE_CNI) {
        return;
    }
    ensure_link_route(routing, &own, &source, bridge->bridge_name);
    ensure_link_route(routing, &bridge->pods6, &source6, bridge->bridge_name);
    for (size_t i = 0; i < bridge->routes_count; i++) {
        const struct bridge_route *route = &bridge->routes[i];

        if (route->gateway.size == 0 && route->node.size == 0 && !route->is_dns) {
            ensure_link_route(routing, &route->to, &any, bridge->bridge_name);
        }
    }
}

/* Create, update or delete the VXLAN link as the routes require. The rules that restrict its UDP
 * port to nodes are added before the link is created, and removed after it is deleted. */
static void set_tunnel(struct routing *routing)
{
    struct bridge *bridge = routing->bridge;
    bool is_needed = false;
    struct error error;
    enum err err = ERR_OK;

    for (size_t i = 0; i < bridge->routes_count; i++) {
        routing->is_tunneled[i] = needs_tunnel(routing, &bridge->routes[i]);
        is_needed = is_needed || routing->is_tunneled[i];
    }
    if (!is_needed && bridge_snapshot_link(&routing->snapshot, NETWORK_TUNNEL) != NULL) {
        err = bridge_link_delete(routing->rtnetlink, NETWORK_TUNNEL, &error);
    }
    bridge->has_tunnel = is_needed;
    if (err == ERR_OK && bridge->is_configured) {
        err = bridge_filter_update(bridge, &error);
    }
    if (err == ERR_OK && is_needed) {
        err = bridge_tunnel_reconcile(bridge, routing->rtnetlink, &routing->snapshot,
            routing->is_tunneled, &routing->tunnel, &error);
    }
    keep_error(routing, err, &error);
}

static void route_all(struct routing *routing)
{
    const struct bridge *bridge = routing->bridge;
    const struct rtnetlink_route *all = (const void *)routing->snapshot.routes.base;

    for (size_t i = 0; i < routing->snapshot.routes.size / sizeof *all; i++) {
        if (!is_ours(bridge, &all[i]) &&
            buffer_append(&routing->others, &all[i], sizeof *all) != ERR_OK) {
            error_set(&routing->first, ERR_NO_MEMORY, "out of memory for the list of routes");
            return;
        }
    }
    set_tunnel(routing);
    compare(routing);
    for (size_t i = 0; i < bridge->routes_count; i++) {
        if (is_to_peer(bridge, &bridge->routes[i]) && !routing->is_there[i]) {
            set_peer_route(routing, i);
        }
    }
    set_link_routes(routing);
}

enum err bridge_routes_reconcile(
    struct bridge *bridge, struct rtnetlink *rtnetlink, struct error *error)
{
    struct routing routing = {
        .bridge = bridge, .rtnetlink = rtnetlink, .others.size_max = SIZE_MAX / 2};
    bool *flags = calloc(2 * bridge->routes_count + 1, sizeof *flags);

    if (flags == NULL) {
        return error_set(error, ERR_NO_MEMORY, "out of memory for the list of routes");
    }
    routing.is_tunneled = flags;
    routing.is_there = flags + bridge->routes_count;
    routing.first.code = bridge_snapshot_take(&routing.snapshot, rtnetlink, &routing.first);
    if (routing.first.code == ERR_OK) {
        route_all(&routing);
    }
    bridge_snapshot_deinit(&routing.snapshot);
    buffer_deinit(&routing.others);
    free(flags);
    *error = routing.first;
    return error->code;
}
