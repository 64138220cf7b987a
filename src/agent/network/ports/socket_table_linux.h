/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The listening sockets of the calling thread's network namespace, from /proc.
 *
 * Thread   any; the kernel answers at once.
 */
#ifndef AGENT_NETWORK_PORTS_SOCKET_TABLE_LINUX_H
#define AGENT_NETWORK_PORTS_SOCKET_TABLE_LINUX_H

#include "agent/network/ports/listening_ports.h"

/* A listening_ports_list_fn. A table that the kernel lacks, such as IPv6's, is skipped. */
void socket_table_linux_list(listening_socket_fn on_socket, void *data);

#endif
