/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The node's cache of the cluster's revoked certificates.
 *
 * While no server is reachable, the cached list stays in effect and the node keeps serving.
 *
 * Owner    create/destroy; the client outlives it.
 * Thread   loop thread.
 */
#ifndef AGENT_CERTIFICATES_REVOCATIONS_H
#define AGENT_CERTIFICATES_REVOCATIONS_H

#include "api/client/api_client.h"
#include "security/pki_identity.h"

struct revocations;

/* `on_revoked` is called for each new revocation, once it is cached. Fails with ERR_NO_MEMORY. */
MUST_USE enum err revocations_create(struct env *env, struct api_client *client,
    void (*on_revoked)(void *data), void *data, struct revocations **out_revocations);

/* Frees `*revocations` and sets it to NULL. It may already be NULL. */
void revocations_destroy(struct revocations **revocations);

/* Whether the certificate is revoked. `identity` is NULL if the client presented none, and
 * `revocations` may be NULL before the cache exists. */
bool revocations_has(const struct revocations *revocations, const struct pki_identity *identity);

#endif
