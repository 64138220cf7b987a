/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Notifications of changes to the network namespace in which it is created: links, addresses,
 * routes, the tunnel's peers, and nftables except for this process's nftables_run_marked().
 *
 * Owner    create/destroy.
 * Thread   loop thread; it waits on a thread of its own.
 */
#ifndef AGENT_NETWORK_HOST_WATCH_LINUX_H
#define AGENT_NETWORK_HOST_WATCH_LINUX_H

#include "base/env.h"

enum host_change {
    HOST_CHANGE_LINKS = 1,         /* Includes addresses, routes, peers, and our own changes. */
    HOST_CHANGE_NODE_RULES = 2,    /* The tables of ruleset.h. */
    HOST_CHANGE_SERVICE_RULES = 4, /* The tables of service_rules.h. */
    HOST_CHANGE_OTHER_RULES = 8,   /* Any table. */
    HOST_CHANGE_LOST = 16          /* nftables notifications overflowed. */
};

struct host_watch;

/* `changes` are bits of enum host_change. */
typedef void (*host_watch_fn)(void *data, unsigned changes);

/* Fails with ERR_NO_MEMORY, ERR_TOO_MANY, ERR_FORBIDDEN or ERR_UNSUPPORTED. */
MUST_USE enum err host_watch_create(struct env *env, host_watch_fn on_changed, void *data,
    struct host_watch **out_watch, struct error *error);

/* Frees `*watch` and sets it to NULL. It may already be NULL. Does not call back. */
void host_watch_destroy(struct host_watch **watch);

#endif
