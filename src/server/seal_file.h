/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Files of encryption keys. Each line has a key's ID and material in hexadecimal.
 *
 * A server keeps all its past root keys in its data directory, so that data encrypted under a
 * former CA stays readable.
 *
 * Thread   any; file access blocks.
 */
#ifndef SERVER_SEAL_FILE_H
#define SERVER_SEAL_FILE_H

#include "api/encryption/seal_keys.h"
#include "base/env.h"

#define SEAL_FILE_LINE_SIZE (2 * SEAL_ID_SIZE + 1 + 2 * SEAL_SECRET_SIZE + 1)

/* Append the line of `key`. Fails with ERR_TOO_BIG or ERR_NO_MEMORY. */
MUST_USE enum err seal_file_encode(const struct seal_key *key, struct buffer *out_text);

/* Add the keys on all lines of `text`. If it is a CA's private key in PEM, add the root key derived
 * from it instead. Fails with ERR_MALFORMED, ERR_TOO_MANY or ERR_NO_MEMORY. */
MUST_USE enum err seal_file_decode(struct bytes text, struct seal_keys *keys, struct error *error);

/* Add the root key derived from the CA key in the data directory `dir`, followed by the keys in its
 * key file. */
MUST_USE enum err seal_file_load(
    struct env *env, const char *dir, struct seal_keys *keys, struct error *error);

/* Like seal_file_load(), but also add the current root key to the key file, or repair it there. */
MUST_USE enum err seal_file_load_and_update(
    struct env *env, const char *dir, struct seal_keys *keys, struct error *error);

#endif
