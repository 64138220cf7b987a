/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The socket holder: a process that keeps the DNS server's UDP and TCP sockets open while the agent
 * restarts. Until the next agent takes over, a child process of it answers (dns_standby.h). If that
 * cannot start, the kernel queues the queries for the next agent.
 *
 *   agent ──connects to DATA/dns.sock──▶ previous holder ──both sockets (SCM_RIGHTS)──▶ agent
 *   agent ──starts its own holder, then sends one byte──▶ previous holder exits
 *
 * Agents of different releases use this exchange during an upgrade, so it must not change.
 *
 * Owner    nobody: a holder exits when it is replaced, or DNS_HOLDER_LINGER_MS after its agent.
 * Thread   loop thread; blocks briefly.
 * Limit    IPv4.
 */
#ifndef AGENT_DNS_DNS_HOLDER_LINUX_H
#define AGENT_DNS_DNS_HOLDER_LINUX_H

#include "base/env.h"

#define DNS_HOLDER_NAME "reckon-dns" /* Its argv[0]. */
#define DNS_HOLDER_LINGER_MS 30000

/* Get a UDP socket for `address` ("10.96.0.10:53") and a TCP socket for `tcp_port` of the same IP,
 * from the previous holder or by binding them. Then start a new holder and pass the sockets to
 * `env` (env_posix_inherit.h). Failure to start the holder is only logged. Fails with ERR_INVALID
 * or an error of bind(2). */
MUST_USE enum err dns_holder_linux_open(struct env *env, const char *data_dir, const char *address,
    uint16_t tcp_port, struct error *error);

/* Tell the holder to exit, if there is one. */
void dns_holder_linux_stop(const char *data_dir);

/* The holder's program: main() calls it with argv[1] if argv[0] is DNS_HOLDER_NAME. */
_Noreturn void dns_holder_linux_run(const char *data_dir);

#endif
