/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tells a restored cluster what the node knows.
 */
#include "agent/agent_impl.h"

#include "base/try.h"

enum { POLL_MS = 3000 };

static void on_timer_expired(void *data)
{
    struct agent *agent = data;
    struct bytes key;
    void *worker;

    if (agent->incarnation == *agent->options.incarnation) {
        return;
    }
    agent->incarnation = *agent->options.incarnation;
    for (uint32_t cursor = 0; map_next(&agent->workers, &cursor, &key, &worker);) {
        pod_worker_report_again(worker);
    }
    node_hurry(agent->node);
}

enum err agent_restore_start(struct agent *agent)
{
    const struct agent_options *options = &agent->options;

    if (options->incarnation == NULL) {
        return ERR_OK;
    }
    TRY(env_timer_create(options->env, on_timer_expired, agent, &agent->restore_timer));
    env_timer_start(agent->restore_timer, POLL_MS, POLL_MS);
    agent->incarnation = *options->incarnation;
    agent->inventory = (struct volume_inventory){.env = options->env,
        .client = options->client,
        .recorder = agent->recorder,
        .data_dir = options->data_dir,
        .incarnation = options->incarnation};
    return volume_inventory_start(&agent->inventory);
}
