/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The nftables table "reckon-guard". It drops new pod connections that the Service table has not
 * checked, so NetworkPolicies hold while another program has flushed the rules.
 *
 * The table belongs to the netlink socket that created it, and ends with it. Nobody else can change
 * it. That is why it is written here and not by nft(8), which exits.
 *
 * Owner    the caller's storage, zeroed at first; open/close.
 * Thread   any, one at a time.
 */
#ifndef AGENT_NETWORK_GUARD_TABLE_LINUX_H
#define AGENT_NETWORK_GUARD_TABLE_LINUX_H

#include <stdbool.h>

#include "base/error.h"

struct mnl_socket;

struct guard_table {
    struct mnl_socket *socket;
};

/* Create the table, unless it is open. ERR_UNSUPPORTED: the kernel refuses it. */
MUST_USE enum err guard_table_open(
    struct guard_table *table, bool is_v6, const char *bridge, struct error *error);

/* Remove the table, if it is open. */
void guard_table_close(struct guard_table *table);

#endif
