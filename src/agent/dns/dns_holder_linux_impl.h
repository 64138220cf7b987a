/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Shared by the parts of dns_holder_linux.
 */
#ifndef AGENT_DNS_DNS_HOLDER_LINUX_IMPL_H
#define AGENT_DNS_DNS_HOLDER_LINUX_IMPL_H

#include "agent/dns/dns_holder_linux.h"

/* The holder's descriptors, numbered from FIRST_FD. AGENT and SERVICE are pidfds. The next release
 * looks for SERVICE under this number. */
enum { UDP, TCP, CONTROL, AGENT, LIFELINE, SERVICE, FDS };
enum { FIRST_FD = 3, EXIT_TIMEOUT_MS = 1000 };

/* Kill the holders of this directory and their services, and wait briefly for their exit. */
void dns_holder_linux_kill_hung(const char *data_dir);

#endif
