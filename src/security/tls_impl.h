/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the contexts in tls.c share with the sessions in tls_session.c.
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

/* Of the sessions that share an SSL_CTX; lives as long as that. */
struct tls_rules {
    struct tls_acceptance acceptance;
    bool trusts_anybody;
    char host[HOST_SIZE_MAX + 1]; /* "": peers are judged by their role. */
    size_t protocols_size;
    uint8_t protocols[PROTOCOLS_SIZE_MAX]; /* Each with its size in front. */
};

/* What new sessions take; those that stand keep what they took. */
struct tls_context {
    struct gate *gate; /* Closed while the next is replaced. */
    SSL_CTX *ssl_ctx;
    struct tls_rules *rules; /* The SSL_CTX's. */
};

/* OpenSSL calls this in place of X509_verify_cert(), with the rules as `data`. A result of 0 ends
 * the handshake with an alert. */
int tls_session_verify_peer(X509_STORE_CTX *store, void *data);

#endif
