/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The simulated node "n1" with its stats collector, against a real API on virtual time.
 *
 * Owner    the test: init/deinit; a failure in here fails the running test.
 */
#ifndef SUPPORT_STATS_RIG_H
#define SUPPORT_STATS_RIG_H

#include "agent/agent.h"
#include "support/api_rig.h"
#include "support/runtime_paper.h"

struct stats_rig {
    struct api_rig api;
    struct api_client *client;
    struct runtime_paper *paper;
    struct runtime *runtime;
    struct network_paper *network;
    struct volumes_paper *volumes;
    struct agent *agent; /* NULL after stats_rig_end_agent(). */
};

void stats_rig_init(struct stats_rig *rig);
void stats_rig_deinit(struct stats_rig *rig);

/* Start another agent after stats_rig_end_agent(). It finds the containers of the last one. */
void stats_rig_start_agent(struct stats_rig *rig);

/* Destroy the agent and its runtime, network and volume backends. */
void stats_rig_end_agent(struct stats_rig *rig);

/* A pod in the namespace "one" with the containers "web" and "side". */
void stats_rig_make_pod(struct stats_rig *rig, const char *name);

#endif
