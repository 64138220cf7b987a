/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Gives new credentials to a node that its cluster no longer accepts. Its volumes, images and
 * running containers stay.
 *
 * Thread   one; everything blocks. `agent` is a member of a cluster.
 */
#ifndef CLI_SETUP_NODE_REJOIN_H
#define CLI_SETUP_NODE_REJOIN_H

#include "cli/setup/service_setup.h"

/* Whether the node trusts the CA of `token`. */
bool node_rejoin_trusts(const struct service_setup *agent, const char *token);

/* Check, without using the token, that it is for the node's cluster. A cluster keeps its ID through
 * rotations and restores. ERR_INVALID for another cluster; errors of the connection. */
MUST_USE enum err node_rejoin_check_cluster(
    const struct service_setup *agent, const char *token, struct error *error);

/* Join with `token` under the name in the node's certificate. Only if that succeeds, stop the agent
 * and replace its credentials. `settings` are those with which it will start. */
MUST_USE enum err node_rejoin_run(struct service_setup *agent, const struct arguments *settings,
    const char *token, struct error *error);

#endif
