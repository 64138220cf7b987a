/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps the nodes of `reckon up` connected while the host's firewall changes. It restores their
 * egress rules. A firewall for incoming connections is only reported, because an exception would
 * open all of the host's services to pods.
 *
 * Owner    the caller's storage, with the first three members set; start/stop.
 * Thread   loop thread; it blocks for nft(8).
 */
#ifndef CLI_LOCAL_HOST_MONITOR_H
#define CLI_LOCAL_HOST_MONITOR_H

#include "base/env.h"
#include "cli/up_record.h"

#define HOST_MONITOR_INTERVAL_MS 5000

struct host_monitor {
    const struct up_record *record;
    void (*on_progress)(void *data, const char *text);
    void *data;
    bool awaits_node; /* Set by the caller while the servers are ready and no node is. */
    struct env_timer *timer;
    unsigned waits;
    bool is_blocked, lacks_egress; /* As last reported. */
};

/* Add the rules now, and check them periodically. ERR_NO_MEMORY. */
MUST_USE enum err host_monitor_start(
    struct host_monitor *monitor, struct env *env, struct error *error);

/* The monitor need not have been started. */
void host_monitor_stop(struct host_monitor *monitor);

#endif
