/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The child that serves the health ports (health_ports.h), and its messages.
 *
 *   agent ── HEALTH_BIND ──▶ child     the privileged ports; the first message
 *   agent ── HEALTH_SERVICE ──▶ child  port, number of local endpoints, "namespace/name"
 *   agent ── HEALTH_NODE ──▶ child     port, is_leaving
 *   agent ── HEALTH_STATE ──▶ child    is_healthy; the reply to each heartbeat
 *   agent ◀── HEALTH_WARNING ── child  a line for the log, as it is
 *
 * Except for the last, the contents are MessagePack values.
 *
 * Owner    create/destroy, before the link.
 * Thread   loop thread.
 * Promise  the node is unhealthy once the agent has been silent for HEALTH_SERVICE_STALE_MS.
 */
#ifndef AGENT_NETWORK_HEALTH_HEALTH_SERVICE_H
#define AGENT_NETWORK_HEALTH_HEALTH_SERVICE_H

#include "agent/confinement/child_link.h"

#define HEALTH_SERVICE_NAME "reckon-health"
#define HEALTH_SERVICE_STALE_MS 30000
/* Lower ports need a capability, so the child binds them before it confines itself. */
#define HEALTH_SERVICE_UNPRIVILEGED_PORT 1024

enum {
    HEALTH_BIND = CHILD_LINK_FIRST_TYPE,
    HEALTH_SERVICE,
    HEALTH_NODE,
    HEALTH_STATE,
    HEALTH_WARNING
};

struct health_service;

extern const struct confinement health_service_confinement;

/* `on_port_needed` is called before a Service's port is opened, and may be NULL. ERR_NO_MEMORY. */
MUST_USE enum err health_service_create(struct env *env, struct child_link *link,
    void (*on_port_needed)(struct env *env, uint16_t port), struct health_service **out_service);

/* Frees `*service` and sets it to NULL. It may already be NULL. */
void health_service_destroy(struct health_service **service);

/* The child's program. */
int health_service_main(void);

#endif
