/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Chooses the IP address of a node.
 *
 * Thread   any; blocks while it resolves names.
 */
#ifndef CLI_NODE_NODE_ADDRESS_H
#define CLI_NODE_NODE_ADDRESS_H

#include "agent/host/host_facts.h"
#include "cli/host_list.h"

/* Set `address` to `given` or, if that is NULL, to the source of the route to one of `servers`.
 * Without servers, those of the join token count, which may be NULL. A value that it already has is
 * kept, unless it is a loopback address. ERR_CONNECTION: the network is not up; or an error of
 * token_decode(). */
MUST_USE enum err node_address_find(const char *given, const struct host_list *servers,
    const char *token, char address[HOST_TEXT_MAX], struct error *error);

#endif
