/* SPDX-License-Identifier: Apache-2.0 */
/* Passes the node's pods and sandboxes to network/isolation/pod_isolation.h. */
#include "agent/agent_impl.h"

static void on_sandbox_listed(void *data, const struct network_status *status)
{
    if (status == NULL) {
        pod_isolation_begin(data);
    } else {
        pod_isolation_take_addresses(data, status->pod_uid, status);
    }
}

void agent_isolation_begin(struct agent *agent)
{
    struct network *network = agent->options.network;

    /* The network knows the sandboxes' IPv6 addresses only once it is configured. */
    if (agent->shared.isolation != NULL && !agent->has_listed_sandboxes &&
        agent->is_network_ready && reflector_is_synced(agent->pods)) {
        agent->has_listed_sandboxes = true;
        network->ops->list(network, on_sandbox_listed, agent->shared.isolation);
    }
}

void agent_isolation_take_addresses(
    void *data, const char *pod_uid, const struct network_status *status)
{
    const struct agent *agent = data;

    if (agent->shared.isolation != NULL) {
        pod_isolation_take_addresses(agent->shared.isolation, pod_uid, status);
    }
}

void agent_isolation_take_source_check(void *data, const struct error *failure)
{
    const struct agent *agent = data;

    if (agent->shared.isolation != NULL) {
        pod_isolation_take_source_check(agent->shared.isolation, failure);
    }
}

void agent_isolation_wake_pod(void *data, struct bytes pod_uid)
{
    struct pod_worker *worker = map_get(&((struct agent *)data)->workers, pod_uid);

    if (worker != NULL) {
        pod_worker_isolated(worker);
    }
}
