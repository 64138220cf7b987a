/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Lists the hostPorts that pods use, for the checks that keep Services off the nodes' ports.
 * A pod counts while it has a node and has not finished.
 *
 * Thread   any: pure functions.
 */
#ifndef STATE_NETWORK_HOST_PORTS_H
#define STATE_NETWORK_HOST_PORTS_H

#include "base/ip.h"
#include "state/view.h"

struct host_port {
    const struct object *pod;
    uint32_t key;        /* As in schema/network/port_list.h. */
    const struct ip *ip; /* NULL: all addresses of the pod's node. */
    bool is_running;     /* The node then lists the port as open. */
};

/* Report the ports of the pods on `node`, or of all pods if it is empty. Fails like pick_read(). */
MUST_USE enum err host_ports_each(const struct view *view, struct bytes node,
    void (*on_port)(void *data, const struct host_port *port), void *data);

#endif
