/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decrypts stored objects (writer/secret.h) for authorized readers. Unencrypted objects pass
 * through unchanged.
 *
 * Owner    an exchange; only the files exchange*.c include this.
 * Thread   the API I/O thread.
 */
#ifndef API_ENCRYPTION_EXCHANGE_SECRET_H
#define API_ENCRYPTION_EXCHANGE_SECRET_H

#include "api/exchange.h"
#include "writer/secret.h"

/* Decode and decrypt an object of the route's kind. Fails like object_doc_of(), or with
 * ERR_UNAVAILABLE if the encryption key is missing. A watch gets ERR_GONE instead, since it cannot
 * continue. */
MUST_USE enum err exchange_doc_of(struct exchange *exchange, const struct object *object,
    unsigned flags, struct arena *arena, struct doc *out_doc);

/* Decrypt those parts of `doc`, the stored form of `object`, that the negotiated response includes.
 * Only the selectors and columns of custom resources need values. Fails like exchange_doc_of(). */
MUST_USE enum err exchange_unseal(
    struct exchange *exchange, const struct object *object, struct arena *arena, struct doc *doc);

/* Decode and decrypt a Secret for the server's own use, such as to verify a token. This is not
 * audited. Returns ERR_UNAVAILABLE if its key is missing. */
MUST_USE enum err exchange_open_secret(
    struct exchange *exchange, const struct object *object, struct doc *out_doc);

/* The same for an object of `kind` that is read for the client; see exchange_audit_open(). */
MUST_USE enum err exchange_open_object(struct exchange *exchange, const struct schema_kind *kind,
    const struct object *object, struct doc *out_doc);

/* Like object_json_append_typed() with the route's kind, but decrypted. */
MUST_USE enum err exchange_append_typed(
    struct exchange *exchange, struct object *object, struct buffer *out);

/* Put the decrypted JSON or protobuf of a built-in kind into the object's cache. Call this before
 * reading that cache. */
MUST_USE enum err exchange_expose(struct exchange *exchange, struct object *object);

/* Find the key with which to encrypt an object of the route's kind. It is NULL if the kind has no
 * secret data or encryption is off. Returns ERR_UNAVAILABLE if the key is missing. */
MUST_USE enum err exchange_find_encryption_key(
    struct exchange *exchange, const struct seal_key **out_key);

/* The keys with which this request can decrypt Secrets. */
struct secret_keys exchange_secret_keys(struct exchange *exchange);

#endif
