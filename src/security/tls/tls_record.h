/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The TLS 1.3 record layer (RFC 8446, 5) of a server whose handshake is complete. It replaces
 * OpenSSL's connection object, which is ten times as large (decision 0210). The ciphers and HMAC
 * are OpenSSL's.
 *
 * A function that fails leaves the reason in OpenSSL's error queue, as libssl would. After that the
 * record layer may only be destroyed.
 *
 * Owner    a TLS session.
 * Thread   one at a time.
 * Limit    one record is buffered, and only while it is incomplete or partly read.
 * Promise  no plaintext is returned before its record has been authenticated.
 */
#ifndef SECURITY_TLS_TLS_RECORD_H
#define SECURITY_TLS_TLS_RECORD_H

#include <openssl/ssl.h>

#include "base/buffer.h"

/* The first application traffic secrets (RFC 8446, 7.1). Each is as long as the suite's hash. */
struct tls_record_secrets {
    uint8_t client[SHA384_DIGEST_LENGTH];
    uint8_t server[SHA384_DIGEST_LENGTH];
};

struct tls_record;

/* No record may have been protected with `secrets` yet. Records are appended to `output`, which
 * must outlive the result. Returns NULL without memory. */
struct tls_record *tls_record_create(
    const SSL_CIPHER *suite, const struct tls_record_secrets *secrets, struct buffer *output);

/* Erases the keys and leaves NULL; accepts NULL inside. */
void tls_record_destroy(struct tls_record **record);

/* Consume `*input` until there is plaintext, and copy up to `size` bytes of it to `base`. With
 * ERR_OK, `*out_size` is 0 only if the input is used up. ERR_CLOSED: the peer sent close_notify.
 * ERR_TLS: a failure, of which the peer is told in an alert. */
MUST_USE enum err tls_record_read(
    struct tls_record *record, struct bytes *input, uint8_t *base, size_t size, size_t *out_size);

/* Encrypt the parts, of `size` bytes in total, into as few records as possible. ERR_TLS. */
MUST_USE enum err tls_record_write(
    struct tls_record *record, const struct bytes *parts, size_t size);

/* Send close_notify if the output has room. */
void tls_record_close(struct tls_record *record);

#endif
