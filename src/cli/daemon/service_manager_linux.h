/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sends status notifications to the service manager, usually systemd (sd_notify(3)).
 *
 * Thread   any.
 */
#ifndef CLI_DAEMON_SERVICE_MANAGER_LINUX_H
#define CLI_DAEMON_SERVICE_MANAGER_LINUX_H

#include "base/env.h"

/* Send a message such as "READY=1". Does nothing unless $NOTIFY_SOCKET is set. */
void service_manager_tell(const char *message);

/* If $WATCHDOG_USEC is set, create a timer that shows the service manager that the event loop is
 * running. The caller destroys it. Call it on the loop thread. ERR_NO_MEMORY. */
MUST_USE enum err service_manager_start_watchdog(struct env *env, struct env_timer **out_timer);

#endif
