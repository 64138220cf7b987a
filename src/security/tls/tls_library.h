/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An OpenSSL library context in which a client's certificate is quick to decode.
 *
 * Before version 3.2, OpenSSL searches all its decoders and key types for each public key that it
 * reads, which takes a third of a handshake. This context has the algorithms of the default
 * provider, but only the decoders and key types that a handshake can use (decision 0210).
 *
 * Owner    the process.
 * Thread   any.
 */
#ifndef SECURITY_TLS_TLS_LIBRARY_H
#define SECURITY_TLS_TLS_LIBRARY_H

#include <openssl/types.h>

/* Return the library context. It is NULL, meaning the default context, if OpenSSL is 3.2 or later,
 * other providers are configured, or memory runs out. */
OSSL_LIB_CTX *tls_library(void);

#endif
