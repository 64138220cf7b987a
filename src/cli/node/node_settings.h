/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the cluster tells an agent to do: the cluster-wide settings, and the configuration of DNS.
 *
 * An agent keeps the settings with which it started. When they change, it starts again, which
 * leaves its pods running (docs/internals/decisions/0140-cluster-config.md).
 *
 * Owner    the caller's storage; deinit before the client and the agent.
 * Thread   loop thread.
 */
#ifndef CLI_NODE_NODE_SETTINGS_H
#define CLI_NODE_NODE_SETTINGS_H

#include "agent/agent.h"
#include "cli/node/saved_object.h"

struct node_settings {
    /* Set by the caller. */
    struct env *env;
    const char *dir;
    void (*on_outdated)(void *data); /* Other settings were saved. */
    void *data;

    struct cluster_config cluster;
    bool is_known; /* Otherwise the agent must wait for on_outdated. */
    bool is_outdated;
    struct agent *agent;
    struct saved_object *saved_cluster, *saved_dns;
};

/* Make a node that is joining wait for the settings. A node that joined before there were any has
 * no file, and the defaults. */
MUST_USE enum err node_settings_forget(struct env *env, const char *dir, struct error *error);

/* Read the saved settings into `cluster` and `is_known`. */
void node_settings_load(struct node_settings *settings);

/* Watch them. ERR_NO_MEMORY. */
MUST_USE enum err node_settings_follow(struct node_settings *settings, struct api_client *client);

/* Configure the agent's DNS, now and after each change. ERR_NO_MEMORY. */
MUST_USE enum err node_settings_follow_dns(
    struct node_settings *settings, struct api_client *client, struct agent *agent);

/* The ranges of all pods: the cluster's, or with `pod_cidr` those of the agent's flag
 * `cluster_cidr`. Either may be NULL. ERR_INVALID: the flag contradicts the cluster. */
MUST_USE enum err node_settings_pod_ranges(const struct node_settings *settings,
    const char *cluster_cidr, const char *pod_cidr, char out_text[CLUSTER_CONFIG_CIDR_SIZE],
    struct error *error);

/* Accepts a zeroed struct. */
void node_settings_deinit(struct node_settings *settings);

#endif
