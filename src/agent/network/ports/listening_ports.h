/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reports the ports on which the host's processes listen, and the hostPorts of running pods, in the
 * Node annotation PORT_LIST_ANNOTATION, so that the built-in load balancer does not assign them.
 *
 * Only sockets that a load balancer address would hide count: those bound to all addresses or to
 * the node's. The ports of system_ports.h are left out. A port stays listed for 5 to 10 minutes
 * after it was closed, so that its process or pod can restart, unless it is removed from the
 * annotation.
 *
 * Owner    the caller's storage; it ends before its client.
 * Thread   loop thread.
 * Limit    LISTENING_PORTS_MAX ports; further ones are left out.
 */
#ifndef AGENT_NETWORK_PORTS_LISTENING_PORTS_H
#define AGENT_NETWORK_PORTS_LISTENING_PORTS_H

#include "api/client/api_client.h"
#include "api/client/reflector.h"
#include "base/ip.h"
#include "schema/network/port_list.h"

#define LISTENING_PORTS_MAX 4096
#define LISTENING_PORTS_POLL_MS 5000
#define LISTENING_PORTS_PERIOD 60 /* Polls. */

typedef void (*listening_socket_fn)(void *data, const struct ip *address, uint32_t key);

/* Call `on_socket` for each listening TCP socket and each unconnected UDP socket. */
typedef void (*listening_ports_list_fn)(listening_socket_fn on_socket, void *data);

struct listening_ports {
    struct api_client *client;
    const char *name; /* The node's. */
    listening_ports_list_fn list;
    struct reflector *const *pods; /* The node's. It, or what it points to, may be NULL. */
    const struct doc *node;        /* As the API has it; NULL: not known. */
    struct env_timer *timer;
    struct api_request *request;
    struct port_bitmap seen;      /* At the last poll. */
    struct port_bitmap recent[2]; /* Listed as open in this period, and in the one before. */
    uint32_t polls;
};

/* The caller sets the first four members, and zeroes the rest. Fails with ERR_NO_MEMORY. */
MUST_USE enum err listening_ports_start(struct listening_ports *ports, struct env *env);

/* Accepts a zeroed struct. */
void listening_ports_deinit(struct listening_ports *ports);

/* Call when the Node changes. `node` may be NULL, and must stay valid until the next call. */
void listening_ports_set_node(struct listening_ports *ports, const struct doc *node);

/* List the sockets, and return the annotation's value. Its base is NULL without memory. */
struct bytes listening_ports_poll(struct listening_ports *ports, struct arena *arena);

#endif
