/* SPDX-License-Identifier: Apache-2.0 */
/* The confined children that talk to pods and strangers, and what the node reports about them. */
#include "agent/agent_impl.h"

#include <stdio.h>

#include "agent/images/children/image_child_linux.h"
#include "base/try.h"

static void publish(struct agent *agent)
{
    char failed[CHILD_HEALTH_TEXT_SIZE];

    agent->children.slow_pulls = agent->options.runtime->slow_pulls;
    agent->children.waiting_pulls = agent->options.runtime->waiting_pulls;
    child_health_write(&agent->children, env_now_ms(agent->options.env), failed);
    node_set_children(agent->node, child_skipped_steps(), failed);
}

/* The short-lived children run on other threads. The next pull starts another one. */
static void note_image_children(struct agent *agent)
{
    for (size_t kind = 0; kind < CHILD_HEALTH_KINDS; kind++) {
        const uint64_t count = image_child_failures(kind);
        const char *name = child_health_name(kind);
        char text[ERROR_TEXT_MAX];

        if (count != agent->image_child_failures[kind]) {
            agent->image_child_failures[kind] = count;
            (void)snprintf(text, sizeof text,
                "%s has died or hung during a pull or an import; a pod's pull is repeated", name);
            agent_warn(agent, "ChildProcessFailed", text);
            child_health_note_failure(&agent->children, name, env_now_ms(agent->options.env));
            child_health_note_alive(&agent->children, name);
        }
    }
}

static void on_failed(void *data, const char *name, const char *text)
{
    struct agent *agent = data;

    agent_warn(agent, "ChildProcessFailed", text);
    child_health_note_failure(&agent->children, name, env_now_ms(agent->options.env));
    publish(agent);
}

static void on_alive(void *data, const char *name)
{
    struct agent *agent = data;

    child_health_note_alive(&agent->children, name);
    note_image_children(agent);
    publish(agent);
}

struct child_observer agent_children_observer(struct agent *agent)
{
    return (struct child_observer){on_failed, on_alive, agent};
}

enum err agent_children_create(struct agent *agent)
{
    const struct agent_options *options = &agent->options;
    const struct child_observer observer = agent_children_observer(agent);

    /* An earlier agent of this process has reported these. */
    for (size_t kind = 0; kind < CHILD_HEALTH_KINDS; kind++) {
        agent->image_child_failures[kind] = image_child_failures(kind);
    }
    if (options->probe_launcher != NULL) {
        TRY(probe_relay_create(options->env, options->probe_launcher, observer, &agent->probes));
    }
    if (options->health_launcher != NULL) {
        TRY(health_relay_create(options->env, options->health_launcher, observer, &agent->health));
    }
    return ERR_OK;
}
