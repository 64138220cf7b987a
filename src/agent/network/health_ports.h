/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Serves `healthCheckNodePort` for external load balancers. Any HTTP request gets 200 if the node
 * has endpoints of the Service and the proxy is healthy, and 503 otherwise. Also serves
 * kube-proxy's health port. All ports are open in both IP families.
 *
 * Owner    create/destroy.
 * Thread   loop thread.
 * Limit    HEALTH_PORTS_MAX ports and HEALTH_PORTS_CONNECTIONS_MAX connections in total; a further
 *          connection closes the oldest. Each is closed after HEALTH_PORTS_DEADLINE_MS.
 */
#ifndef AGENT_NETWORK_HEALTH_PORTS_H
#define AGENT_NETWORK_HEALTH_PORTS_H

#include "base/bytes.h"
#include "base/env.h"

#define HEALTH_PORTS_MAX 4096
#define HEALTH_PORTS_CONNECTIONS_MAX 256
#define HEALTH_PORTS_DEADLINE_MS 10000

struct health_ports;

/* Fails with ERR_NO_MEMORY. */
MUST_USE enum err health_ports_create(struct env *env, struct health_ports **out_ports);

/* Frees `*ports` and sets it to NULL. It may already be NULL. */
void health_ports_destroy(struct health_ports **ports);

/* Set the health check port (0 for none) and local endpoint count of the Service "namespace/name".
 * A failure to listen is logged, and the next call retries. */
void health_ports_set(
    struct health_ports *ports, struct bytes service, uint16_t port, uint32_t count);

struct health_ports_node {
    uint16_t port;
    bool is_leaving; /* /healthz fails, so that load balancers drain the node; /livez does not. */
    bool (*is_healthy)(void *data);
    void *data;
};

/* Serve the health of the whole proxy. A failure to listen is logged once; the next call retries.
 */
void health_ports_set_node(struct health_ports *ports, const struct health_ports_node *node);

#endif
