/* SPDX-License-Identifier: Apache-2.0 */
/* The confined children that talk to pods and strangers, and what the node reports about them. */
#include "agent/agent_impl.h"

#include "base/try.h"

static void on_failed(void *data, const char *text)
{
    agent_warn(data, "ChildProcessFailed", text);
}

/* This includes the short-lived children of other threads. */
static void on_alive(void *data)
{
    node_set_skipped_confinement(((struct agent *)data)->node, child_skipped_steps());
}

struct child_observer agent_children_observer(struct agent *agent)
{
    return (struct child_observer){on_failed, on_alive, agent};
}

enum err agent_children_create(struct agent *agent)
{
    const struct agent_options *options = &agent->options;
    const struct child_observer observer = agent_children_observer(agent);

    if (options->probe_launcher != NULL) {
        TRY(probe_relay_create(options->env, options->probe_launcher, observer, &agent->probes));
    }
    if (options->health_launcher != NULL) {
        TRY(health_relay_create(options->env, options->health_launcher, observer, &agent->health));
    }
    return ERR_OK;
}
