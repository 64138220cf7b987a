/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Gives the node the address of the cluster's DNS, on a link of its own that leads nowhere, so that
 * pods and the node itself reach the server there.
 *
 * Thread   any; blocks for the kernel's answers.
 * Limit    IPv4. Needs CAP_NET_ADMIN.
 * Promise  the link outlives the process: what an earlier one made is taken over.
 */
#ifndef AGENT_DNS_DNS_LINK_LINUX_H
#define AGENT_DNS_DNS_LINK_LINUX_H

#include "base/err.h"
#include "base/error.h"

#define DNS_LINK "reckon-dns"

/* In the network namespace of the caller. ERR_INVALID: it is no address; ERR_FORBIDDEN,
 * ERR_UNSUPPORTED, ERR_IO. */
MUST_USE enum err dns_link_linux_set(const char *address, struct error *error);

/* Take it back; what is not there is not missed. */
MUST_USE enum err dns_link_linux_remove(struct error *error);

#endif
