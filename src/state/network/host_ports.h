/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Lists the hostPorts that pods use, for the checks that keep Services off the nodes' ports.
 *
 * A pod counts while it has a node and has not finished. The templates of DaemonSets, Deployments
 * and StatefulSets count too, so that a port is not free while its pod is being replaced. Ports on
 * a loopback address are left out.
 *
 * Thread   any: pure functions.
 * Limit    a call reads all pods and workloads.
 */
#ifndef STATE_NETWORK_HOST_PORTS_H
#define STATE_NETWORK_HOST_PORTS_H

#include "state/view.h"

struct host_port {
    const struct object *user; /* A pod or a workload. */
    uint32_t key;              /* As in schema/network/port_list.h. */
    bool is_listener;          /* A running hostNetwork pod, which the node sees as a process. */
};

/* Fails like pick_read(). */
MUST_USE enum err host_ports_each(
    const struct view *view, void (*on_port)(void *data, const struct host_port *port), void *data);

#endif
