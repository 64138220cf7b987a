/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Whom a TLS session accepts: the rules of a context, applied to the chain a peer has shown.
 *
 * For tls.c only.
 *
 * Thread   any; the rules are read-only once a session uses them.
 */
#ifndef SECURITY_TLS_ACCEPTANCE_H
#define SECURITY_TLS_ACCEPTANCE_H

#include <openssl/x509_vfy.h>
#include <stdbool.h>

#include "base/err.h"
#include "base/error.h"
#include "security/pki_identity.h"
#include "security/tls/verified_chains.h"

struct tls_acceptance {
    unsigned roles;     /* Bit n: a peer may have the role n. */
    bool tells_refusal; /* Who has a name that we cannot take is anonymous, and hears why. */
    bool has_fingerprint;
    uint8_t fingerprint[PKI_FINGERPRINT_SIZE]; /* Of the authority to trust, where there is one. */
    char cluster_id[PKI_CLUSTER_ID_MAX + 1];   /* "" accepts any. */
    X509_STORE *proxy_cas;                     /* May be NULL. */
    struct verified_chains *chains;            /* Of clients; may be NULL. */
};

/* Verify the chain in `store` up to an authority that `store` trusts, or to the one with the
 * rules' fingerprint; then hold role and cluster against the rules. ERR_UNAUTHORIZED (`refusal`
 * says why, and the error in `store` selects the alert) or ERR_NO_MEMORY. ERR_OK with a refusal:
 * see tells_refusal. */
MUST_USE enum err tls_acceptance_judge(const struct tls_acceptance *rules, X509_STORE_CTX *store,
    struct pki_identity *out_peer, struct error *refusal);

bool tls_acceptance_is_ip_address(const char *host);

/* Verify the chain in `store`, and that its certificate is valid for `host`, a DNS name or IP
 * address. ERR_UNAUTHORIZED, in the words of Go's TLS library, which users of Kubernetes know. */
MUST_USE enum err tls_acceptance_judge_host(
    X509_STORE_CTX *store, const char *host, struct error *error);

#endif
