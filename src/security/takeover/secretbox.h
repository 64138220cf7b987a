/* SPDX-License-Identifier: Apache-2.0 */
/*
 * NaCl's secretbox: XSalsa20 and Poly1305, from libsodium. A handback must write what
 * kube-apiserver's provider of that name reads.
 *
 * Thread   any: a pure function.
 */
#ifndef SECURITY_TAKEOVER_SECRETBOX_H
#define SECURITY_TAKEOVER_SECRETBOX_H

#include "base/buffer.h"

#define SECRETBOX_KEY_SIZE 32
#define SECRETBOX_NONCE_SIZE 24

/* Append the authentication tag and the ciphertext. ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err secretbox_seal(const uint8_t key[SECRETBOX_KEY_SIZE],
    const uint8_t nonce[SECRETBOX_NONCE_SIZE], struct bytes text, struct buffer *out);

#endif
