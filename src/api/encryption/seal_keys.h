/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A cache of the data keys for encryption at rest.
 *
 * Each key is stored as an object `reckon.dev/sealkeys/ID`, encrypted with a root key that is
 * derived from the CA key. Every server can therefore decrypt all keys, but the log alone reveals
 * none. The newest key encrypts new data. An object without key material requests a new key from
 * the leader (docs/internals/formats/sealed.md).
 *
 * Owner    init/deinit; the caller's storage.
 * Thread   one. Any thread may use it as a `base` while no key is added.
 * Limit    SEAL_KEYS_MAX keys; decrypting another one evicts the oldest.
 * Promise  a cached key stays available after its object is deleted.
 */
#ifndef API_ENCRYPTION_SEAL_KEYS_H
#define API_ENCRYPTION_SEAL_KEYS_H

#include "security/seal.h"
#include "state/command.h"
#include "state/view.h"
#include "writer/secret.h"

#define SEAL_KEYS_MAX 256
#define SEAL_KEYS_ROOTS_MAX 4
#define SEAL_KEYS_GROUP "reckon.dev"
#define SEAL_KEYS_RESOURCE "sealkeys"
#define SEAL_KEYS_NAME_MAX (2 * SEAL_ID_SIZE + 1)

/* The decoded body of a key object. */
struct seal_keys_record {
    uint8_t id[SEAL_ID_SIZE];
    struct bytes sealed[SEAL_KEYS_ROOTS_MAX]; /* The key, encrypted with each root key. */
    unsigned count;                           /* 0 if the key is requested but not generated yet. */
};

struct writing; /* writer/writing.h */

struct seal_keys {
    const struct seal_keys *base; /* A fallback with the root keys and imported keys, or NULL. */
    struct seal_key *keys[SEAL_KEYS_MAX];
    unsigned count;
};

void seal_keys_init(struct seal_keys *keys, const struct seal_keys *base);
void seal_keys_deinit(struct seal_keys *keys);

/* Takes ownership of `key`, even if it fails with ERR_TOO_MANY. */
MUST_USE enum err seal_keys_add(struct seal_keys *keys, struct seal_key *key);

/* Find a key in the cache, or load it from `view`, which may be NULL. Returns NULL if it is
 * unavailable. The key is valid until SEAL_KEYS_MAX others have been loaded. */
const struct seal_key *seal_keys_find(
    struct seal_keys *keys, const struct view *view, const uint8_t id[SEAL_ID_SIZE]);

/* Decrypt and cache the key of `record`. Returns NULL if no known root key decrypts it. */
const struct seal_key *seal_keys_open(
    struct seal_keys *keys, const struct seal_keys_record *record);

/* The key that encrypts new data; NULL if the cluster has none and stores plaintext. Returns
 * ERR_UNAVAILABLE if this server cannot decrypt the key. */
MUST_USE enum err seal_keys_current(
    struct seal_keys *keys, const struct view *view, const struct seal_key **out_key);

/* A decrypter with the root keys in `roots`, which must outlive it and not change. */
struct secret_decrypter seal_keys_decrypter(const struct seal_keys *roots);

/* -- Key objects ------------------------------------------------------------------------------- */

/* The object name for a key ID, which is also shown to users. */
void seal_keys_name(const uint8_t id[SEAL_ID_SIZE], char out_name[SEAL_KEYS_NAME_MAX]);

/* The range of all key objects. */
struct object_key_range seal_keys_range(void);

/* Add `key`, encrypted with `root`, to `record`, and write the record over `before`, which is NULL
 * for a new object. Fails with ERR_NO_MEMORY or ERR_TOO_BIG. */
MUST_USE enum err seal_keys_put(struct writing *writing, const struct object *before,
    struct seal_keys_record *record, const struct seal_key *key, const struct seal_key *root);

/* Generate a key and write it like seal_keys_put(). `before` and `record` are the object that
 * requested the key, or both NULL. */
MUST_USE enum err seal_keys_make(struct writing *writing, const struct object *before,
    struct seal_keys_record *record, const struct seal_key *root);

/* Append the ID and plaintext material of every key in `view`, for a fork that includes Secrets.
 * Returns ERR_UNAVAILABLE if a key cannot be decrypted, ERR_TOO_BIG or ERR_NO_MEMORY. */
MUST_USE enum err seal_keys_write(
    struct seal_keys *keys, const struct view *view, struct buffer *out);

/* Append the object's body. Fails with ERR_NO_MEMORY. */
MUST_USE enum err seal_keys_encode(const struct seal_keys_record *record, struct buffer *out_body);

/* The record points into `body`. Fails with ERR_MALFORMED. */
MUST_USE enum err seal_keys_decode(
    struct bytes name, struct bytes body, struct seal_keys_record *out_record);

#endif
