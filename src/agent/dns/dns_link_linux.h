/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Assigns the cluster DNS address to the node, on a dedicated network interface that is connected
 * to nothing, so that pods and the node itself can reach the DNS server.
 *
 * Thread   any; blocks for the kernel's replies.
 * Limit    IPv4. Needs CAP_NET_ADMIN.
 * Promise  the interface outlives the process; one that an earlier process created is reused.
 */
#ifndef AGENT_DNS_DNS_LINK_LINUX_H
#define AGENT_DNS_DNS_LINK_LINUX_H

#include "base/err.h"
#include "base/error.h"

#define DNS_LINK "reckon-dns"

/*
 * Acts in the caller's network namespace. ERR_INVALID: not an IP address; ERR_FORBIDDEN,
 * ERR_UNSUPPORTED, ERR_IO.
 */
MUST_USE enum err dns_link_linux_set(const char *address, struct error *error);

/* Undo dns_link_linux_set(); it is no error if there is nothing to remove. */
MUST_USE enum err dns_link_linux_remove(struct error *error);

#endif
