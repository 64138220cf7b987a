/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The child that runs network probes and HTTP hooks (network_probe.h), and its messages.
 *
 *   agent ── PROBE_PART ──▶ child    the beginning of a request that exceeds one message
 *   agent ── PROBE_START ──▶ child   its rest: id, timeout_ms, is_hook, address, probe
 *   agent ── PROBE_CANCEL ──▶ child  id
 *   agent ◀── PROBE_RESULT ── child  id, error code, text
 *
 * The contents are MessagePack values.
 *
 * Owner    create/destroy, before the link.
 * Thread   loop thread.
 * Limit    PROBE_REQUEST_MAX bytes in a request.
 */
#ifndef AGENT_PROBES_PROBE_SERVICE_H
#define AGENT_PROBES_PROBE_SERVICE_H

#include "agent/confinement/child_link.h"
#include "agent/probes/network_probe.h"

#define PROBE_SERVICE_NAME "reckon-probes"
#define PROBE_REQUEST_MAX (1U << 20)

enum { PROBE_PART = CHILD_LINK_FIRST_TYPE, PROBE_START, PROBE_CANCEL, PROBE_RESULT };

struct probe_service;

extern const struct confinement probe_service_confinement;

/* `tls` is from network_probe_create_tls(), and outlives the service. ERR_NO_MEMORY. */
MUST_USE enum err probe_service_create(struct env *env, struct child_link *link,
    struct tls_context *tls, struct probe_service **out_service);

/* Frees `*service` and sets it to NULL. It may already be NULL. */
void probe_service_destroy(struct probe_service **service);

/* The child's program. */
int probe_service_main(void);

#endif
