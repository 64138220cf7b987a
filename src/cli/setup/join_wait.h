/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Lets the cluster confirm a join. A service that has started may still be cut off.
 *
 * Thread   one; everything blocks. A failure leaves the service running, and says what to do.
 */
#ifndef CLI_SETUP_JOIN_WAIT_H
#define CLI_SETUP_JOIN_WAIT_H

#include "base/env.h"

/* Before a server with data starts: ask the servers of `token` whether it still belongs to them. A
 * server from before a restore has the same CA, and would lead a cluster of its own. */
MUST_USE enum err join_wait_check_known(const char *dir, const char *token, struct error *error);

/* Wait until the server with the data directory `dir` votes, as long as the leader reaches it. */
MUST_USE enum err join_wait_server(const char *dir, struct error *error);

/* Wait until the agent of `dir` has reported its Node. `servers` is its setting, or NULL. */
MUST_USE enum err join_wait_node(
    struct env *env, const char *dir, const char *servers, struct error *error);

#endif
