/* SPDX-License-Identifier: Apache-2.0 */
/*
 * At boot, a daemon can start before the machine has its address.
 *
 * Thread   one; blocking.
 */
#ifndef CLI_DAEMON_NETWORK_WAIT_LINUX_H
#define CLI_DAEMON_NETWORK_WAIT_LINUX_H

#include "base/env.h"

/* Whether `host` is an IP address on which this machine cannot listen. False for a name. */
bool network_wait_lacks_address(const char *host);

/* Wait until the machine has the addresses with which the server in `dir` last ran, and log why.
 * `listen` may be NULL. A new server does not wait. Returns false after `timeout_ms`. */
bool network_wait_for_server(struct env *env, const char *dir, const char *listen, int timeout_ms);

#endif
