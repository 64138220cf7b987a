/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The child that serves cluster DNS from a copy of the agent's zone, and its messages.
 *
 *   agent ── DNS_SET_DOMAIN ──▶ child   the cluster domain; the first message
 *   agent ── DNS_SET_CONFIG ──▶ child   hides_lookups, [resolver], the number of stub domains, and
 *                                       for each its name and [resolver]
 *   agent ── DNS_CHANGE ──▶ child       changes as in dns_store.h
 *   agent ── DNS_SET_SERIAL ──▶ child   the zone's serial number
 *   agent ── DNS_SERVE ──▶ child        the UDP and the TCP address; the zone is complete
 *   agent ◀── DNS_SERVING ── child
 *   agent ◀── DNS_LOOKUPS ── child      pairs of a client's IP address and a name that it found
 *   agent ◀── DNS_METRICS ── child      struct dns_metrics, up to the last resolver in use
 *
 * Except for the metrics, the contents are MessagePack values. Texts are sent as binary.
 *
 * Owner    create/destroy, before the link.
 * Thread   loop thread.
 * Limit    metrics are sent at most every DNS_SERVICE_REPORT_MS. In that time, a client's first
 *          DNS_SERVICE_LOOKUPS_MAX different names are reported.
 */
#ifndef AGENT_DNS_CHILD_DNS_SERVICE_H
#define AGENT_DNS_CHILD_DNS_SERVICE_H

#include "agent/confinement/child_link.h"

#define DNS_SERVICE_NAME "reckon-resolver"
#define DNS_SERVICE_REPORT_MS 100
#define DNS_SERVICE_LOOKUPS_MAX 64

enum {
    DNS_SET_DOMAIN = CHILD_LINK_FIRST_TYPE,
    DNS_SET_CONFIG,
    DNS_CHANGE,
    DNS_SET_SERIAL,
    DNS_SERVE,
    DNS_SERVING,
    DNS_LOOKUPS,
    DNS_METRICS
};

/* The child's descriptors. It exits at the end of the pipe LIFELINE (dns_holder_linux.h). */
enum { DNS_SERVICE_UDP, DNS_SERVICE_TCP, DNS_SERVICE_LIFELINE, DNS_SERVICE_FDS };

struct dns_service;

extern const struct confinement dns_service_confinement;

/* ERR_NO_MEMORY. */
MUST_USE enum err dns_service_create(
    struct env *env, struct child_link *link, struct dns_service **out_service);

/* Frees `*service` and sets it to NULL. It may already be NULL. */
void dns_service_destroy(struct dns_service **service);

/* The child's program. */
int dns_service_main(void);

#endif
