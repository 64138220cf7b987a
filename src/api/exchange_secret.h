/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What stands sealed in the state (writer/secret.h), as who may read it gets it. Objects of other
 * kinds are handed on as they are.
 *
 * Owner    an exchange; only the files exchange*.c include this.
 * Thread   the front's thread.
 */
#ifndef API_EXCHANGE_SECRET_H
#define API_EXCHANGE_SECRET_H

#include "api/exchange.h"
#include "writer/secret.h"

/* The document of an object of the route's kind. As object_doc_of(), and ERR_UNAVAILABLE: its key
 * is not at hand; ERR_GONE: the same of a watch, which cannot go on. */
MUST_USE enum err exchange_doc_of(struct exchange *exchange, const struct object *object,
    unsigned flags, struct arena *arena, struct doc *out_doc);

/* `doc` is the document of such an object as the state has it: open what the answer shows of it, in
 * the form that the client accepts. What selects objects, or counts what they hold, needs no key.
 * Errors as above. */
MUST_USE enum err exchange_unseal(
    struct exchange *exchange, const struct object *object, struct arena *arena, struct doc *doc);

/* The document of a Secret, whatever the route names. Errors as above. */
MUST_USE enum err exchange_open_secret(
    struct exchange *exchange, const struct object *object, struct doc *out_doc);

/* The same for the bytes that are kept with the object: to be called before they are asked for. */
MUST_USE enum err exchange_expose(struct exchange *exchange, struct object *object);

/* The key to seal with what is secret in an object of the route's kind; NULL: nothing is, or the
 * cluster does not seal. ERR_UNAVAILABLE: it is not at hand. */
MUST_USE enum err exchange_find_seal(struct exchange *exchange, const struct seal_key **out_key);

/* The keys with which this request can decrypt Secrets. */
struct secret_keys exchange_secret_keys(struct exchange *exchange);

#endif
