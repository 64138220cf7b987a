/* SPDX-License-Identifier: Apache-2.0 */
#include "security/rotation/retired_peer.h"

#include <openssl/err.h>

#include "base/gate.h"
#include "security/tls_impl.h"

uint64_t retired_peer_renewals(struct tls_context *context)
{
    uint64_t renewals;

    gate_enter(context->gate);
    renewals = context->renewals;
    gate_leave(context->gate);
    return renewals;
}

/* The handshake has checked the signatures, so names and key identifiers suffice. */
static bool has_issuer(const SSL_CTX *ssl_ctx, X509 *certificate)
{
    X509_STORE_CTX *store = X509_STORE_CTX_new();
    X509 *issuer = NULL;
    const bool is_found =
        store != NULL &&
        X509_STORE_CTX_init(store, SSL_CTX_get_cert_store(ssl_ctx), certificate, NULL) == 1 &&
        X509_STORE_CTX_get1_issuer(&issuer, store, certificate) == 1;

    X509_free(issuer);
    X509_STORE_CTX_free(store);
    ERR_clear_error();
    return is_found;
}

/* The first of the peer's certificates that a CA of the session has signed, or NULL. */
static X509 *find_anchored(const SSL *ssl)
{
    const struct stack_st_X509 *chain = SSL_get_peer_cert_chain(ssl);
    X509 *certificate = SSL_get0_peer_certificate(ssl);

    for (int i = 0; certificate != NULL && !has_issuer(SSL_get_SSL_CTX(ssl), certificate); i++) {
        certificate = sk_X509_value(chain, i);
    }
    return certificate;
}

bool retired_peer_is(const struct tls_session *session, struct tls_context *context)
{
    const SSL *ssl = tls_session_ssl(session);
    X509 *anchored;
    bool is_retired;

    gate_enter(context->gate);
    anchored = SSL_get_SSL_CTX(ssl) != context->ssl_ctx ? find_anchored(ssl) : NULL;
    is_retired = anchored != NULL && !has_issuer(context->ssl_ctx, anchored);
    gate_leave(context->gate);
    return is_retired;
}
