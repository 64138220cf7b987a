/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The launcher of the DNS service (child/dns_service.h), and the socket holder.
 *
 * The service goes on answering while the agent restarts. It cannot accept connections on a Unix
 * socket, and must not be trusted to. So each service has a holder: a process that reads no query,
 * keeps the UDP and TCP sockets open, and hands them to the next agent.
 *
 *   agent ──connects to DATA/dns.sock──▶ previous holder ──both sockets (SCM_RIGHTS)──▶ agent
 *   agent ──starts its service and holder, then sends one byte──▶ previous holder exits
 *
 * Agents of different releases use this exchange during an upgrade, so it must not change.
 *
 * The agent replaces a holder that has died, or does not begin this exchange for 10 s.
 *
 * A service exits when its agent and its holder have both closed a pipe, the lifeline.
 *
 * Owner    the launcher: create/destroy. A holder has no owner: it ends its service and exits when
 *          it is replaced. Without its agent, it checks every DNS_HOLDER_LINGER_MS whether a
 *          container still runs, and exits if none does.
 * Thread   loop thread; blocks briefly.
 * Limit    IPv4.
 */
#ifndef AGENT_DNS_DNS_HOLDER_LINUX_H
#define AGENT_DNS_DNS_HOLDER_LINUX_H

#include "agent/dns/child/dns_relay.h"

#define DNS_HOLDER_NAME "reckon-dns" /* Its argv[0]. */
#define DNS_HOLDER_LINGER_MS 30000

/* `data_dir` must outlive the launcher. The observer hears about the holder. */
MUST_USE enum err dns_holder_linux_create(
    const char *data_dir, struct dns_launcher **out_launcher, struct error *error);

/* Frees `*launcher` and sets it to NULL. It may already be NULL. A service that has a holder keeps
 * running. */
void dns_holder_linux_destroy(struct dns_launcher **launcher);

/* End the holder and its service, if there are any, and wait for their exit. */
void dns_holder_linux_stop(const char *data_dir);

/* The holder's program: main() calls it if argv[0] is DNS_HOLDER_NAME. argv[1] is the data
 * directory. */
_Noreturn void dns_holder_linux_run(const char *data_dir, int linger_ms);

#endif
