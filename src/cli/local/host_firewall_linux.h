/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What other programs' firewall rules mean for `reckon up`. Its nodes connect to the servers
 * through a bridge, so for the host's firewall those are incoming connections.
 *
 * Thread   any. All calls run nft(8) and block.
 */
#ifndef CLI_LOCAL_HOST_FIREWALL_LINUX_H
#define CLI_LOCAL_HOST_FIREWALL_LINUX_H

#include <stdbool.h>

#define HOST_FIREWALL_COMMAND_SIZE 256

/* Whether the host denies incoming connections by default, and lacks the exception that
 * `out_command` adds. Other rules may still allow them. */
bool host_firewall_blocks_nodes(char out_command[HOST_FIREWALL_COMMAND_SIZE]);

/* Whether any rule masquerades packets, which needs IP forwarding. */
bool host_firewall_masquerades(void);

#endif
