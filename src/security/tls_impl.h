/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Declarations shared by the contexts in tls.c and the sessions in tls_session.c.
 *
 * Thread   any; the rules are read-only once a session uses them.
 */
#ifndef SECURITY_TLS_IMPL_H
#define SECURITY_TLS_IMPL_H

#include <openssl/ssl.h>

#include "base/gate.h"
#include "security/tls.h"
#include "security/tls_acceptance.h"

enum {
    PROTOCOL_SIZE_MAX = 255, /* RFC 7301, 3.1. */
    HOST_SIZE_MAX = 253,     /* RFC 1035, 2.3.4. */
    PROTOCOLS_SIZE_MAX = TLS_PROTOCOLS_MAX * (1 + PROTOCOL_SIZE_MAX),
};

/* The settings for all sessions of one SSL_CTX. They live as long as the SSL_CTX. */
struct tls_rules {
    struct tls_acceptance acceptance;
    bool trusts_anybody;
    char host[HOST_SIZE_MAX + 1]; /* If empty, peers are verified by their role. */
    size_t protocols_size;
    uint8_t protocols[PROTOCOLS_SIZE_MAX]; /* Length-prefixed ALPN protocol names. */
};

/* The configuration for new sessions. Existing sessions keep the one that they started with. */
struct tls_context {
    struct gate *gate; /* Locked while `ssl_ctx` and `rules` are replaced. */
    SSL_CTX *ssl_ctx;
    struct tls_rules *rules; /* Owned by `ssl_ctx`. */
    uint64_t renewals;
};

const SSL *tls_session_ssl(const struct tls_session *session);

/* OpenSSL calls this in place of X509_verify_cert(), with the rules as `data`. A result of 0 ends
 * the handshake with an alert. */
int tls_session_verify_peer(X509_STORE_CTX *store, void *data);

#endif
