/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Makes the machine's loopback resolvers (systemd-resolved, dnsmasq, unbound) usable on a node of
 * `reckon up`, which has the machine's resolv.conf but a loopback interface of its own.
 *
 *   node ──▶ the same address in the node's network namespace ──▶ relay ──▶ the machine's resolver
 *
 * Pods with `dnsPolicy: Default` cannot reach the node's loopback interface either. For Docker's
 * resolver, the relay also listens on the node's address, and the node gets a file that names that.
 * Other files are not replaced, because the node must see their changes.
 *
 * Owner    the relay is a child process, and ends with its parent.
 * Thread   the only thread of the process.
 * Limit    the file is read once.
 */
#ifndef CLI_LOCAL_LOOPBACK_DNS_LINUX_H
#define CLI_LOCAL_LOOPBACK_DNS_LINUX_H

/*
 * Start the relay if the file `resolv_conf` names loopback addresses; it listens when this returns.
 * `machine_netns` is a descriptor of the machine's network namespace. The node's own file is
 * written to `data_dir` and mounted over `resolv_conf`. Failures are logged.
 */
void loopback_dns_linux_start(
    const char *resolv_conf, int machine_netns, const char *node_address, const char *data_dir);

#endif
