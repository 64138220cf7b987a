/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The agent's side of the health service (health_service.h). It remembers the ports for the next
 * child. The first child starts with the first port.
 *
 * Owner    create/destroy.
 * Thread   loop thread.
 * Limit    HEALTH_PORTS_MAX ports.
 */
#ifndef AGENT_NETWORK_HEALTH_HEALTH_RELAY_H
#define AGENT_NETWORK_HEALTH_HEALTH_RELAY_H

#include "agent/confinement/child_supervisor.h"
#include "agent/network/health_ports.h"

struct health_relay;

/* ERR_NO_MEMORY. */
MUST_USE enum err health_relay_create(struct env *env, struct child_launcher *launcher,
    struct child_observer observer, struct health_relay **out_relay);

/* Frees `*relay` and sets it to NULL. It may already be NULL. */
void health_relay_destroy(struct health_relay **relay);

/* Like health_ports_set(). Does nothing if `relay` is NULL. */
void health_relay_set(
    struct health_relay *relay, struct bytes service, uint16_t port, uint32_t count);

/* Like health_ports_set_node(), but `is_healthy` is called at each heartbeat of the child. Does
 * nothing if `relay` is NULL. */
void health_relay_set_node(struct health_relay *relay, const struct health_ports_node *node);

#endif
