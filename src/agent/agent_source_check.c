/* SPDX-License-Identifier: Apache-2.0 */
/* Tells the network which namespaces are exempt from the check of pods' source addresses. The grant
 * is a label of the Namespace, which the namespace's own administrators cannot change. */
#include "agent/agent_impl.h"

#include "base/auto.h"
#include "base/trace.h"
#include "base/try.h"

#define SELECTOR "labelSelector=reckon.dev%2Fallow-any-source-address%3Dtrue"

enum { NAMES_SIZE_MAX = 16 << 20 };

static void tell_network(const struct agent *agent)
{
    struct network *network = agent->options.network;
    AUTO(buffer_deinit) struct buffer names = {.size_max = NAMES_SIZE_MAX};
    const struct doc *namespace;
    struct bytes name;
    uint32_t cursor = 0;

    while (reflector_next(agent->exempt_namespaces, &cursor, &name, &namespace)) {
        if (buffer_append(&names, name.base, name.size) != ERR_OK ||
            buffer_append(&names, ",", 1) != ERR_OK) {
            trace(TRACE_ERROR, "agent", "too many namespaces allow any source address");
            return;
        }
    }
    network->ops->exempt(network, &names);
}

static void on_timer_expired(void *data)
{
    if (reflector_is_synced(((struct agent *)data)->exempt_namespaces)) {
        tell_network(data);
    }
}

static void on_listed(void *data)
{
    env_timer_start(((struct agent *)data)->exempt_timer, 0, 0);
}

static void on_changed(
    void *data, struct bytes key, const struct doc *before, const struct doc *now)
{
    (void)key;
    if (before == NULL || now == NULL) {
        on_listed(data);
    }
}

enum err agent_source_check_start(struct agent *agent)
{
    static const struct reflector_hooks hooks = {.on_changed = on_changed, .on_synced = on_listed};
    const struct reflector_options options = {.env = agent->options.env,
        .client = agent->options.client,
        .path = "/api/v1/namespaces",
        .query = SELECTOR,
        .hooks = &hooks,
        .data = agent};

    if (agent->options.has_cni || agent->options.network->ops->exempt == NULL) {
        return ERR_OK;
    }
    TRY(env_timer_create(options.env, on_timer_expired, agent, &agent->exempt_timer));
    return reflector_create(&options, &agent->exempt_namespaces);
}
