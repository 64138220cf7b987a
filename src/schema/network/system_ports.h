/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The ports of nodes and servers that the cluster itself uses.
 *
 * Thread   any: pure functions.
 */
#ifndef SCHEMA_NETWORK_SYSTEM_PORTS_H
#define SCHEMA_NETWORK_SYSTEM_PORTS_H

#include <stdbool.h>
#include <stdint.h>

/* The default TCP ports of the agent and its health check, of the servers' peer protocol and of
 * SSH. A Service that took one on a machine's address would lock the administrator out. */
static inline bool system_ports_is_reserved(int64_t port)
{
    return port == 10250 || port == 10256 || port == 7420 || port == 22;
}

#endif
