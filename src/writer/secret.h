/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Encryption at rest for Secrets. It covers the values of `data` and of annotations, but not their
 * names. ConfigMaps and custom resources may be encrypted too: all strings outside their metadata,
 * and the same annotations
 * (docs/internals/decisions/0240-encrypted-resources.md).
 *
 * Encrypted values are binary in a document, and plain ones are strings. A value is therefore never
 * encrypted twice, and other fields can be updated without a key.
 *
 * Owner    documents belong to the given arena.
 * Thread   any: pure functions.
 */
#ifndef WRITER_SECRET_H
#define WRITER_SECRET_H

#include "schema/schema.h"
#include "security/seal.h"
#include "state/object.h"
#include "state/view.h"

/* A Secret of this type holds a token of the account that its annotations name. */
#define SECRET_OF_ACCOUNT "kubernetes.io/service-account-token"
#define SECRET_ACCOUNT_NAME "kubernetes.io/service-account.name"
#define SECRET_ACCOUNT_UID "kubernetes.io/service-account.uid"

/* A key provider. `find` returns the key with this ID, or NULL. */
struct secret_keys {
    const struct seal_key *(*find)(void *data, const uint8_t id[SEAL_ID_SIZE]);
    void *data;
};

/* Decrypts `object` in place with the keys in `view`, on any thread. Fails like secret_open(). */
struct secret_decrypter {
    enum err (*open)(const void *data, const struct view *view, const uint8_t uid[OBJECT_UID_SIZE],
        struct arena *arena, struct doc *object); /* NULL: there are no keys. */
    const void *data;
};

/* Whether `kind` is Secret, which is always encrypted and whose values are hidden. */
bool secret_has(const struct schema_kind *kind);

/* Whether the setting --encrypt-resources can apply to `kind`. */
bool secret_is_optional(const struct schema_kind *kind);

/* Whether objects of `kind` are encrypted when they are written. */
bool secret_is_required(const struct view *view, const struct schema_kind *kind);

/* Whether this is a ConfigMap with public certificates, which is never encrypted. */
bool secret_is_public(const struct object_key *key);

/* Whether the stored object, or the document, may have to be decrypted. `doc` may be NULL. */
bool secret_is_in_object(const struct schema_kind *kind, const struct object *object);
bool secret_is_in_doc(const struct doc *doc);

/* Whether the annotation `name` is never encrypted, because controllers, indexes and queries read
 * it without a key. Any other annotation may have a copy of a Secret's values. */
bool secret_annotation_is_public(struct bytes name);

enum secret_part { SECRET_ALL, SECRET_METADATA };

/* Copy `object` with its secret values encrypted and bound to `uid`. ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err secret_close(const struct seal_key *key, const uint8_t uid[OBJECT_UID_SIZE],
    const struct doc *object, struct arena *arena, struct doc *out_object);

/* Like secret_close(), for a Secret, ConfigMap or custom resource of `kind`, in a cluster at
 * `level`. */
MUST_USE enum err secret_close_any(const struct schema_kind *kind, const struct seal_key *key,
    unsigned level, const uint8_t uid[OBJECT_UID_SIZE], const struct doc *object,
    struct arena *arena, struct doc *out_object);

/* Encrypt the string `value` in place. secret_open() decrypts it in any document in which `field`
 * is the innermost name above it. ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err secret_close_value(const struct seal_key *key, const uint8_t uid[OBJECT_UID_SIZE],
    struct bytes field, struct arena *arena, struct doc *value);

/* Append the body of the stored `object`, encrypted with `key`. The body is otherwise unchanged.
 * `decrypter` may be zeroed if nothing is encrypted yet. Fails like secret_open(). */
MUST_USE enum err secret_rekey(const struct view *view, const struct object *object,
    struct secret_decrypter decrypter, const struct seal_key *key, struct buffer *out_body);

/* Copy `object` with the values in `part` decrypted. ERR_UNAVAILABLE: a key is missing.
 * ERR_CORRUPT: a value was not encrypted for this object. */
MUST_USE enum err secret_open_part(const struct secret_keys *keys, enum secret_part part,
    const uint8_t uid[OBJECT_UID_SIZE], const struct doc *object, struct arena *arena,
    struct doc *out_object);

/* Like secret_open_part() with SECRET_ALL. */
MUST_USE enum err secret_open(const struct secret_keys *keys, const uint8_t uid[OBJECT_UID_SIZE],
    const struct doc *object, struct arena *arena, struct doc *out_object);

/* `object` with SECRET_BLANK in place of all values, and "{}" in place of the annotations that are
 * not public. ERR_TOO_BIG, ERR_NO_MEMORY. */
#define SECRET_BLANK "replaced in this fork"
MUST_USE enum err secret_blank(
    const struct doc *object, struct arena *arena, struct doc *out_object);

/* Make `object` a copy with `mask` in place of each encrypted value. ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err secret_mask_all(struct doc *object, struct doc mask, struct arena *arena);

/* Copy `object`, replacing each SECRET_BLANK with the value from `known`, an older version that may
 * be null. ERR_NOT_FOUND: `known` lacks such a value. ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err secret_fill(
    const struct doc *object, const struct doc *known, struct arena *arena, struct doc *out_object);

/* Whether an annotation of the object is neither public nor encrypted. */
bool secret_has_plain_annotation(const struct doc *object);

/* Whether the object's values are encrypted with the key `id`, and it needs no other key. */
bool secret_is_sealed(const struct doc *object, const uint8_t id[SEAL_ID_SIZE]);

/* The same for an object of any encrypted `kind`. */
bool secret_is_sealed_any(
    const struct schema_kind *kind, const struct doc *object, const uint8_t id[SEAL_ID_SIZE]);

#endif
