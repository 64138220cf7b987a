/* SPDX-License-Identifier: Apache-2.0 */
/*
 * FORWARD rules that let pod traffic pass other programs' firewalls. A packet that one netfilter
 * chain drops is lost, even if other chains accept it.
 *
 * Docker and some firewalls drop forwarded packets that are not their own. The rules added to their
 * chains accept IPv4 and IPv6 traffic from and to a bridge.
 *
 * Thread   any, in the network namespace of the bridge. All calls block for the kernel.
 * Promise  opening is idempotent; other programs' rules are left unchanged.
 */
#ifndef AGENT_NETWORK_FORWARD_RULES_LINUX_H
#define AGENT_NETWORK_FORWARD_RULES_LINUX_H

#include "base/error.h"

/*
 * Add the missing rules; does nothing if no chain drops packets. Sees the same filters as nft(8).
 */
MUST_USE enum err forward_rules_open(const char *bridge, struct error *error);
/* Remove these rules. */
MUST_USE enum err forward_rules_close(const char *bridge, struct error *error);

#endif
