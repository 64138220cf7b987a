/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The agent's side of the DNS service (dns_service.h): sends it the zone, its changes and the
 * configuration, and checks what it reports.
 *
 * Owner    create/destroy, before the table.
 * Thread   loop thread.
 * Promise  a child answers no query before it has the whole zone. The metrics start at zero with
 *          each child.
 */
#ifndef AGENT_DNS_CHILD_DNS_RELAY_H
#define AGENT_DNS_CHILD_DNS_RELAY_H

#include "agent/confinement/child_supervisor.h"
#include "agent/dns/dns_config.h"

struct dns_relay;

/* Starts the DNS service with its sockets. dns_holder_linux.h implements it. */
struct dns_launcher {
    struct child_launcher child;
    /* Get the sockets for the next children: UDP at `address` ("10.96.0.10:53"), and TCP at
     * `tcp_port` of the same IP. NULL: the child binds them. */
    enum err (*open_sockets)(
        struct dns_launcher *launcher, const char *address, uint16_t tcp_port, struct error *error);
    /* The child answers queries, so that of an earlier agent may exit. May be NULL. */
    void (*on_serving)(struct dns_launcher *launcher, struct child_observer observer);
    /* Called at each heartbeat of a child that answers queries. May be NULL. */
    void (*check_holder)(struct dns_launcher *launcher, struct child_observer observer);
};

struct dns_relay_options {
    struct env *env;
    struct dns_launcher *launcher;
    struct child_observer observer;
    struct dns_table *table;
    /* Optional. A client has looked up `name`, which is a name of the table. */
    void (*on_name_found)(void *data, const struct ip *client, const char *name);
    void *data;
};

/* No child runs at first. ERR_NO_MEMORY. */
MUST_USE enum err dns_relay_create(
    const struct dns_relay_options *options, struct dns_relay **out_relay);

/* Frees `*relay` and sets it to NULL. It may already be NULL. */
void dns_relay_destroy(struct dns_relay **relay);

/* `config` is copied, without its hosts. Its upstreams must be the resolvers in effect. */
void dns_relay_configure(struct dns_relay *relay, const struct dns_config *config);

/* Run a child that serves at the IPv4 address `ip`. Fails if the sockets cannot be opened. */
MUST_USE enum err dns_relay_serve(
    struct dns_relay *relay, const char *ip, uint16_t port, uint16_t tcp_port, struct error *error);

/* Kill the child. */
void dns_relay_stop(struct dns_relay *relay);

const struct dns_metrics *dns_relay_metrics(const struct dns_relay *relay);

#endif
