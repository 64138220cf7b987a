/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Starts the graceful shutdown of the agent's node.
 */
#include "agent/agent_impl.h"

#include "schema/field/field.h"

static bool has_other_nodes(const struct agent *agent)
{
    const struct doc *route;
    struct bytes key;

    for (uint32_t cursor = 0; reflector_next(agent->routes, &cursor, &key, &route);) {
        if (!TEXT_IS(route, NodeRoute.metadata.name, agent->options.name)) {
            return true;
        }
    }
    return false;
}

static bool is_node_reporting(void *data)
{
    return node_is_reporting(((struct agent *)data)->node);
}

enum err agent_shut_down(
    struct agent *agent, enum agent_shutdown_kind kind, void (*on_done)(void *data), void *data)
{
    const bool releases_pods = kind != AGENT_SHUTDOWN_CLUSTER;
    const struct node_shutdown_options options = {.env = agent->options.env,
        .is_short = kind != AGENT_SHUTDOWN_NORMAL,
        .expects_deletions = releases_pods && has_other_nodes(agent),
        .on_pod_wanted = agent->shared.next_worker,
        .on_pod_stopping = agent_workers_catch_up,
        .is_node_reporting = is_node_reporting,
        .pods_data = agent,
        .on_done = on_done,
        .data = data};

    if (!agent->has_begun) {
        return ERR_UNAVAILABLE;
    }
    node_set_shutting_down(agent->node, releases_pods);
    return node_shutdown_create(&options, &agent->shutdown);
}
