/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A simulated machine "node" with one inline child.
 *
 * Owner    the test: init/deinit.
 */
#ifndef SUPPORT_CONFINEMENT_CHILD_RIG_H
#define SUPPORT_CONFINEMENT_CHILD_RIG_H

#include "base/check.h"
#include "base/env_sim.h"
#include "support/confinement/inline_child.h"

struct child_rig {
    struct env_sim *sim;
    struct env *env;
    struct inline_child child;
};

static inline void child_rig_init(struct child_rig *rig, enum inline_kind kind)
{
    CHECK(env_sim_create(1, &rig->sim) == ERR_OK);
    rig->env = env_sim_host_env(env_sim_host_create(rig->sim, "node"));
    rig->child.kind = kind;
    inline_child_init(&rig->child, rig->env, "node");
}

static inline void child_rig_deinit(struct child_rig *rig)
{
    inline_child_deinit(&rig->child);
    env_sim_destroy(&rig->sim);
}

static inline void child_rig_run(struct child_rig *rig, uint64_t duration_ms)
{
    env_sim_run_until(rig->sim, env_sim_now_ns(rig->sim) + duration_ms * ENV_SIM_MS);
}

/* Send a message from the child. Returns whether the agent has replaced the child for it. */
static inline bool child_rig_is_refused(struct child_rig *rig, uint8_t type, struct bytes content)
{
    int failures = rig->child.failures;

    CHECK(rig->child.link != NULL);
    child_link_send(rig->child.link, type, content);
    child_rig_run(rig, CHILD_SUPERVISOR_DELAY_MAX_MS + 100);
    return rig->child.failures > failures;
}

#define CHILD_RIG_BYTES(literal) bytes_of(literal, sizeof(literal) - 1)

#endif
