/* SPDX-License-Identifier: Apache-2.0 */
/* Routes to other nodes' pods, and what the network reports about them. */
#include "agent/agent_impl.h"

#include <stdio.h>

#include "agent/c_string.h"
#include "base/text.h"
#include "base/trace.h"
#include "schema/field/field.h"

void agent_warn(const struct agent *agent, const char *reason, const char *message)
{
    struct bytes name = bytes_of_string(agent->options.name);
    const struct event_about about = {.kind = "Node", .name = name, .uid = name};

    event_recorder_tell(agent->recorder, &about, true, reason, bytes_of_string(message));
}

static void on_routed(void *data, const struct error *error)
{
    struct agent *agent = data;

    agent->is_routing = false;
    if (error != NULL && error->code != ERR_OK) {
        /* The network tries again by itself. */
        trace(TRACE_WARNING, "agent", "cannot set up routes to other nodes: %s", error->text);
        agent_warn(agent, "FailedToCreateRoute", error->text);
    }
    if (agent->are_routes_due) {
        agent_routes_update(agent);
    }
}

static void on_rules_changed(void *data, bool is_certain)
{
    struct agent *agent = data;

    if (agent->services != NULL) {
        service_source_repair(agent->services, is_certain);
    }
}

static void on_reachability_changed(void *data, const char *nodes, bool is_isolated)
{
    struct agent *agent = data;
    char text[AGENT_TEXT_MAX];

    (void)snprintf(text, sizeof text,
        "the pod network of %s is unreachable, although the node is running; "
        "check routes and firewalls (VXLAN needs UDP port %d)",
        nodes, NETWORK_TUNNEL_PORT);
    if (nodes[0] != '\0') {
        trace(TRACE_WARNING, "agent", "%s", text);
        agent_warn(agent, "PodNetworkUnreachable", text);
    }
    node_set_isolated(agent->node, is_isolated ? text : "");
}

static void on_repair_failed(void *data, const char *text)
{
    agent_warn(data, "FailedToRepairNetwork", text);
}

/* Returns a NUL-terminated copy of `text`, or NULL if `text` is empty. */
static const char *copy_text(struct arena *arena, struct bytes text)
{
    return text.size == 0 ? NULL : c_string_of(arena, text);
}

/* Build the route to a node's pods for one IP family. Returns false if there is none. */
static bool add_route(struct arena *arena, const struct doc *node_route, field_id network,
    field_id address, struct network_route *out_route)
{
    *out_route =
        (struct network_route){.cidr = copy_text(arena, field_get_text(node_route, network)),
            .gateway = copy_text(arena, field_get_text(node_route, address)),
            .node = copy_text(arena, GET_TEXT(node_route, NodeRoute.metadata.name)),
            .address = copy_text(arena, GET_TEXT(node_route, NodeRoute.address))};
    return out_route->cidr != NULL && (out_route->gateway != NULL || out_route->address != NULL);
}

void agent_routes_update(struct agent *agent)
{
    struct arena arena = {.size_max = 4 << 20};
    const char *dns = cluster_dns_facts(agent->names)->server;
    struct network_route *routes;
    char address[IP_TEXT_MAX];
    const struct doc *node_route;
    struct bytes key;
    uint32_t cursor = 0;
    size_t count = 0;

    if (agent->is_routing || !agent->is_network_ready || !reflector_is_synced(agent->routes)) {
        agent->are_routes_due = true;
        return;
    }
    routes = arena_alloc_array(&arena, NETWORK_ROUTES_MAX, sizeof *routes);
    while (routes != NULL && reflector_next(agent->routes, &cursor, &key, &node_route)) {
        if (text_is(key, agent->options.name)) {
            continue;
        }
        if (count + 3 + SERVICE_RANGES > NETWORK_ROUTES_MAX) {
            agent_warn(agent, "FailedToCreateRoute",
                "some nodes get no route: the limit is about 20,000 pod CIDRs");
            break;
        }
        count += add_route(
            &arena, node_route, FIELD(NodeRoute.podCIDR), FIELD(NodeRoute.address), &routes[count]);
        count += add_route(&arena, node_route, FIELD(NodeRoute.podCIDR6), FIELD(NodeRoute.address6),
            &routes[count]);
    }
    for (int i = 0; i < SERVICE_RANGES && routes != NULL; i++) {
        const struct ip_network *range = &agent->range.networks[i];
        if (range->base.size > 0) {
            ip_write(&range->base, address);
            routes[count] = (struct network_route){
                .cidr = (const char *)text_format(&arena, "%s/%u", address, range->bits).base};
            count += routes[count].cidr != NULL;
        }
    }
    if (routes != NULL && dns[0] != '\0' && agent->options.on_address_needed != NULL) {
        routes[count] = (struct network_route){
            .cidr = (const char *)text_format(&arena, "%s/32", dns).base, .is_dns = true};
        count += routes[count].cidr != NULL;
    }
    agent->is_routing = true;
    agent->are_routes_due = false;
    agent->options.network->ops->routes(agent->options.network, routes, count, on_routed, agent);
    arena_deinit(&arena);
}

struct network_hooks agent_routes_hooks(struct agent *agent)
{
    return (struct network_hooks){on_rules_changed, on_reachability_changed, on_repair_failed,
        agent, agent_isolation_take_addresses, agent_isolation_take_source_check};
}
