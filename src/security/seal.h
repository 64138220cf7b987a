/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sealed values: what only the holder of a key can read, and what opens at no other place than the
 * one it was sealed for (AES-256 in SIV mode, RFC 5297; docs/internals/formats/sealed.md).
 *
 * The same text under the same key at the same place is the same sealed value: no chance is needed,
 * and what is written once more without a change is no change.
 *
 * Owner    the creator of a key.
 * Thread   a key does not change: any thread.
 * Limit    SEAL_PLACE_MAX bytes of a place.
 * Promise  every value that was ever sealed opens in all later versions.
 */
#ifndef SECURITY_SEAL_H
#define SECURITY_SEAL_H

#include "base/buffer.h"
#include "base/error.h"

#define SEAL_ID_SIZE 8
#define SEAL_SECRET_SIZE 64
#define SEAL_PLACE_MAX 1024

/* Bytes that a sealed value has more than its text: a mark, the key's id, and the proof. In base64
 * the mark reads "sealed/1". */
#define SEAL_OVERHEAD (6 + SEAL_ID_SIZE + 16)

struct seal_key;

/* A key with this id; both are copied. ERR_NO_MEMORY. */
MUST_USE enum err seal_key_create(const uint8_t id[SEAL_ID_SIZE],
    const uint8_t secret[SEAL_SECRET_SIZE], struct seal_key **out_key);

/* The key, id and secret, that follows from the authority's (derived.h). Errors as there. */
MUST_USE enum err seal_key_derive(
    struct bytes authority, struct seal_key **out_key, struct error *error);

/* Leaves NULL; accepts NULL inside. */
void seal_key_destroy(struct seal_key **key);

/* Both live as long as the key. */
const uint8_t *seal_key_id(const struct seal_key *key);
const uint8_t *seal_key_secret(const struct seal_key *key);

/* The id of the key with which `value` was sealed, inside of it; NULL where it is no such value. */
const uint8_t *seal_id_of(struct bytes value);

/* Append `text`, which is not empty, sealed for `place`. ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err seal_close(
    const struct seal_key *key, struct bytes place, struct bytes text, struct buffer *out_value);

/* Append the text of a value that was sealed with this key for this place. ERR_UNAUTHORIZED for
 * any other bytes, ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err seal_open(
    const struct seal_key *key, struct bytes place, struct bytes value, struct buffer *out_text);

#endif
