/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A cache of the certificate chains that one TLS context has verified. A peer still proves in each
 * handshake that it has the key. New CAs come with a new context, and so with an empty cache.
 *
 * Owner    create/destroy.
 * Thread   any.
 * Limit    8,192 chains; a new one may replace another.
 */
#ifndef SECURITY_TLS_VERIFIED_CHAINS_H
#define SECURITY_TLS_VERIFIED_CHAINS_H

#include <openssl/x509_vfy.h>
#include <stdbool.h>

#include "base/err.h"

struct verified_chains;

/* ERR_NO_MEMORY. */
MUST_USE enum err verified_chains_create(struct verified_chains **out_chains);

/* Sets `*chains` to NULL. It may already be NULL. */
void verified_chains_destroy(struct verified_chains **chains);

/* X509_verify_cert(), unless the same certificates passed it earlier and none in their chain has
 * expired. All calls must use the same CAs and purpose. `chains` may be NULL. */
bool verified_chains_verify(struct verified_chains *chains, X509_STORE_CTX *store);

#endif
