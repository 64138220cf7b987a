/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Authenticated encryption of values at rest, with AES-256-SIV (RFC 5297;
 * docs/internals/formats/sealed.md). The associated data, `aad`, names where a value is stored, so
 * a ciphertext that is copied elsewhere fails to decrypt.
 *
 * Encryption is deterministic. It needs no randomness, and rewriting an unchanged value gives the
 * same bytes, so it does not look like a change.
 *
 * Owner    the creator of a key.
 * Thread   any: keys are immutable.
 * Limit    SEAL_AAD_MAX bytes of associated data.
 * Promise  all later releases can decrypt every value that was ever encrypted.
 */
#ifndef SECURITY_SEAL_H
#define SECURITY_SEAL_H

#include "base/buffer.h"
#include "base/error.h"

#define SEAL_ID_SIZE 8
#define SEAL_SECRET_SIZE 64
#define SEAL_AAD_MAX 1024

/* The bytes that encryption adds: a magic prefix, the key ID and the authentication tag. In base64,
 * the prefix reads "sealed/1". */
#define SEAL_OVERHEAD (6 + SEAL_ID_SIZE + 16)

struct seal_key;

/* Create a key from copies of `id` and `secret`. ERR_NO_MEMORY. */
MUST_USE enum err seal_key_create(const uint8_t id[SEAL_ID_SIZE],
    const uint8_t secret[SEAL_SECRET_SIZE], struct seal_key **out_key);

/* Derive the root key and its ID from the CA key. Returns the errors of derived_secret(). */
MUST_USE enum err seal_key_derive(
    struct bytes ca_key, struct seal_key **out_key, struct error *error);

/* Wipe and free the key, and set `*key` to NULL. It may already be NULL. */
void seal_key_destroy(struct seal_key **key);

/* Both live as long as the key. */
const uint8_t *seal_key_id(const struct seal_key *key);
const uint8_t *seal_key_secret(const struct seal_key *key);

/* A pointer to the key ID inside an encrypted `value`, or NULL if it is not encrypted. */
const uint8_t *seal_id_of(struct bytes value);

/* Whether `bytes` contain the prefix of an encrypted value, which no UTF-8 text does. */
bool seal_is_in(struct bytes bytes);

/* Encrypt the non-empty `text` and append the result. ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err seal_encrypt(
    const struct seal_key *key, struct bytes aad, struct bytes text, struct buffer *out_value);

/* Decrypt `value` and append the plaintext. ERR_UNAUTHORIZED unless it was encrypted with this key
 * and `aad`; ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err seal_decrypt(
    const struct seal_key *key, struct bytes aad, struct bytes value, struct buffer *out_text);

#endif
