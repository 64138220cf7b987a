/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Cross-certificates (RFC 5280, 3.2): an old CA certifies the key of its successor, so that clients
 * that trust only the old CA can verify what the new one signs.
 *
 * Owner    output buffers are the caller's.
 * Thread   any.
 */
#ifndef SECURITY_ROTATION_CROSS_CERTIFICATE_H
#define SECURITY_ROTATION_CROSS_CERTIFICATE_H

#include "security/pki.h"

/* Whether the path length of every CA in the PEM `bundle` allows an intermediate CA. Go counts a
 * cross-certificate as one, even if both CAs have the same name. */
bool cross_certificate_is_allowed(struct bytes bundle);

/* Append a certificate that `old` signs for the name and key of the CA certificate `next`. It
 * expires with the first of the two. ERR_MALFORMED, ERR_NO_MEMORY, ERR_TOO_BIG. */
MUST_USE enum err cross_certificate_create(const struct pki_authority *old, struct bytes next,
    const uint8_t serial[PKI_SERIAL_SIZE], struct buffer *out_certificate, struct error *error);

#endif
