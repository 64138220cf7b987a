/* SPDX-License-Identifier: Apache-2.0 */
/*
 * OpenID Connect authentication for the API (docs/internals/decisions/0165-oidc.md).
 *
 *   token ──▶ issuer, audience, time ──▶ signed by a known key? ──yes──▶ mappings, rules ──▶ user
 *                                           ▲            │ no
 *                                           └── wait for the provider's next download
 *
 * The configuration file is read every OIDC_HOST_TICK_MS. An invalid one changes nothing.
 *
 * Owner    create/destroy.
 * Thread   any one; the work is done on a thread of its own.
 * Limit    OIDC_HOST_WAITING_MAX tokens wait, each for OIDC_HOST_WAIT_MS. Each provider has an
 *          equal share of these places.
 */
#ifndef SERVER_OIDC_OIDC_HOST_H
#define SERVER_OIDC_OIDC_HOST_H

#include "api/identity/authenticator.h"
#include "server/oidc/oidc_config.h"

#define OIDC_HOST_TICK_MS 1000
#define OIDC_HOST_WAIT_MS 10000
#define OIDC_HOST_WAITING_MAX 1024

struct oidc_host;

/* The strings in `flags` must outlive the host. This does not wait for any provider. The error
 * names the flag, or the file and its field. */
MUST_USE enum err oidc_host_create(
    const struct oidc_flags *flags, struct oidc_host **out_host, struct error *error);

/* Returns NULL if `host` is NULL. */
struct authenticator *oidc_host_authenticator(struct oidc_host *host);

/* Append its Prometheus metrics, at most a tick old. Accepts NULL. Fails with ERR_TOO_BIG or
 * ERR_NO_MEMORY. */
MUST_USE enum err oidc_host_write_metrics(struct oidc_host *host, struct buffer *out);

/* Reject the waiting tokens and all later ones. Call this only once. Accepts NULL. */
void oidc_host_close(struct oidc_host *host);

/* Answers the requests that are left. Frees `*host` and sets it to NULL. It may already be NULL. */
void oidc_host_destroy(struct oidc_host **host);

#endif
