/* SPDX-License-Identifier: Apache-2.0 */
/* Connects the device manager with the rest of the agent. */
#include "agent/agent_impl.h"

static void on_counts_changed(void *data)
{
    node_hurry(((struct agent *)data)->node);
}

/* Whether the pod's devices can be released. Always false until the containers that an earlier
 * agent left have been removed, because they may still use their devices. */
static bool is_gone(void *data, const char *pod_uid)
{
    const struct agent *agent = data;

    return agent->has_begun && orphans_are_gone(agent->found_orphans) &&
           orphans_failures(agent->found_orphans) == 0 &&
           map_get(&agent->workers, bytes_of_string(pod_uid)) == NULL;
}

static const struct csi_driver *driver_at(void *data, size_t index)
{
    return csi_node_dra_driver(((struct agent *)data)->csi_node, index);
}

enum err agent_devices_create(struct agent *agent)
{
    const struct agent_options *from = &agent->options;
    const struct device_manager_options options = {.env = from->env,
        .client = from->client,
        .node = from->name,
        .boot_id = from->host->boot_id,
        .data_dir = from->data_dir,
        .plugins_dir = from->device_plugins_dir,
        .on_counts_changed = on_counts_changed,
        .is_gone = is_gone,
        .driver_at = driver_at,
        .data = agent};

    return options.plugins_dir == NULL ? ERR_OK : device_manager_create(&options, &agent->devices);
}
