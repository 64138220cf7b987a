/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A way by other programs' packet filters: a packet that one filter drops is lost, whatever others
 * say.
 *
 * Docker and some firewalls drop what is forwarded and is not their own. Rules of ours in their
 * chains let pass what comes by way of a bridge, and what goes there, of IPv4 and IPv6.
 *
 * Thread   any, in the network namespace of the bridge. Everything blocks for the kernel.
 * Promise  opening twice is opening once; rules of others stay.
 */
#ifndef AGENT_NETWORK_FORWARD_RULES_LINUX_H
#define AGENT_NETWORK_FORWARD_RULES_LINUX_H

#include "base/error.h"

/* Adds what is missing; nothing where nobody drops. Filters are seen that nft(8) sees. */
MUST_USE enum err forward_rules_open(const char *bridge, struct error *error);
/* Take these rules back. */
MUST_USE enum err forward_rules_close(const char *bridge, struct error *error);

#endif
