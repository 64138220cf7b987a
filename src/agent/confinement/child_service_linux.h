/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A long-lived child as a process: the launcher in the agent, and the event loop in the child.
 *
 * Owner    the caller's storage: init/deinit.
 * Thread   loop thread. Starting and killing a process block briefly.
 */
#ifndef AGENT_CONFINEMENT_CHILD_SERVICE_LINUX_H
#define AGENT_CONFINEMENT_CHILD_SERVICE_LINUX_H

#include "agent/confinement/child_linux.h"
#include "agent/confinement/child_supervisor.h"

struct child_service_launcher {
    struct child_launcher launcher;
    const struct confinement *confinement;
    struct child child;
    uint64_t files; /* Identifies the files that the child sees. */
};

/* `name` is from children.def, and `confinement` is the one that this child enters. */
void child_service_launcher_init(struct child_service_launcher *launcher, const char *name,
    const struct confinement *confinement);

/* Kills the child. Accepts a zeroed launcher. */
void child_service_launcher_deinit(struct child_service_launcher *launcher);

/* Like child_start(), but the channel becomes a stream. */
MUST_USE enum err child_service_spawn(const struct child_options *options, struct env *env,
    struct child *out_child, struct env_stream **out_stream, struct error *error);

/* In the child: confine the process, then create its loop and its link. Exits on failure. The
 * process exits when the link closes, unless `outlives_agent` and the agent has closed it. */
struct child_link *child_service_begin(
    const struct confinement *confinement, bool outlives_agent, struct env **out_env);

#endif
