/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A node on this machine: namespaces of its own for network, mounts, processes and hostname,
 * with a first process that keeps the agent running.
 *
 *   caller ── waits, hands on SIGTERM ──▶ first process (reaps, restarts) ──▶ agent ──▶ containers
 *
 * When the first process ends, the kernel removes all that is inside: processes, mounts,
 * namespaces, links. It ends when the agent has ended after SIGUSR2, when the agent's very first
 * run fails early, and when the caller dies however. While it runs, an agent that ends is started
 * again and finds its containers running.
 *
 * Thread   the only thread of a process that does nothing else.
 */
#ifndef CLI_NODE_SPACE_LINUX_H
#define CLI_NODE_SPACE_LINUX_H

#include <stdint.h>

#include "base/error.h"

struct node_space_options {
    const char *hostname;    /* NULL: the machine's. */
    const char *bridge;      /* Of the machine; the node is joined to it. */
    const char *link;        /* Name of the machine's end of the pair of links. */
    const char *address;     /* "192.0.2.11": the node's, of a network of 24 bits. */
    const char *gateway;     /* "192.0.2.1": the bridge's. */
    uint16_t registry;       /* This port of the node's loopback is the gateway's; 0: none is. */
    const char *data;        /* The agent's folder; made where it is missing. */
    const char *const *args; /* The agent: NULL-ended, args[0] is its path. */
    uint32_t early_ms;       /* A first run that ends sooner, except by SIGKILL, failed to start. */
};

/* Blocks until it is over. The exit code is the agent's. ERR_FORBIDDEN: not root. */
MUST_USE enum err node_space_run(
    const struct node_space_options *options, int *out_exit_code, struct error *error);

#endif
