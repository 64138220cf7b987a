/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Allocates the nodes' ports to the Services of the built-in load balancer
 * (docs/internals/decisions/0391-load-balancer-ports.md).
 *
 * A Service holds the ports that its condition PORT_LIST_CONDITION lists, whatever its spec says. A
 * port is therefore free only after the update that releases it has been committed.
 *
 * Owner    init/deinit, for one reconcile. Add all holders before the first request.
 * Thread   any: pure functions.
 * Limit    a Service's list of ports has at most SERVICE_LB_PORTS_LIST_MAX bytes.
 */
#ifndef CONTROLLERS_SERVICE_SERVICE_LB_PORTS_H
#define CONTROLLERS_SERVICE_SERVICE_LB_PORTS_H

#include "controllers/status/status_condition.h"
#include "schema/config/cluster_config.h"
#include "schema/network/port_list.h"

#define SERVICE_LB_PORTS_LIST_MAX 32000
#define SERVICE_LB_PORTS_EXCLUDE_LABEL "node.kubernetes.io/exclude-from-external-load-balancers"

struct service_lb_ports {
    const struct view *view;
    struct port_range node_ports;
    struct port_use *uses; /* Indexed by key. */
    bool is_limited;       /* --load-balancer-ports is set. */
    bool knows_users;      /* Pods, external IPs and the hosts' processes are in `uses`. */
};

/* Fails with ERR_NO_MEMORY or ERR_CORRUPT. */
MUST_USE enum err service_lb_ports_init(struct service_lb_ports *ports, const struct view *view);

void service_lb_ports_deinit(struct service_lb_ports *ports);

/* Make `service` the holder of a port, or of a list of ports, unless they have one. */
void service_lb_ports_hold(
    struct service_lb_ports *ports, const struct object *service, uint32_t key);
void service_lb_ports_hold_list(
    struct service_lb_ports *ports, const struct object *service, struct bytes list);

/* Give `service` all of the ServicePorts in `wanted`, or no new one. Returns its condition, which
 * is true in the first case. Failures are recorded in the tree. */
struct status_condition service_lb_ports_request(struct service_lb_ports *ports, struct tree *tree,
    const struct object *service, const struct doc *wanted);

#endif
