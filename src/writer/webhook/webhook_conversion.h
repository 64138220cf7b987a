/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Conversion of custom resources between versions by the webhook of their CustomResourceDefinition
 * (CRD), through a webhook cache (webhook_cache.h).
 *
 * The converted form of a stored object is again an object, with the same key, uid and revision. It
 * is cached with the stored one, so each revision is converted once for all readers.
 *
 * Thread   any.
 * Errors   ERR_PENDING: the call is open. ERR_FORBIDDEN: it failed, and `failure` says why.
 *          ERR_TOO_BIG, ERR_TOO_MANY, ERR_NO_MEMORY, ERR_CORRUPT.
 */
#ifndef WRITER_WEBHOOK_WEBHOOK_CONVERSION_H
#define WRITER_WEBHOOK_WEBHOOK_CONVERSION_H

#include "writer/webhook/webhook_cache.h"
#include "writer/writing.h"

struct webhook_conversion {
    struct webhook_cache *cache;
    struct object *definition;    /* The CRD. */
    const struct schema_kind *to; /* One of its versions. */
    struct secret_keys keys;      /* Decrypt the stored objects. */
    struct arena *arena;
    struct failure failure;
};

/* Convert `count` stored objects in one call, and cache the results with them. */
MUST_USE enum err webhook_conversion_run(
    struct webhook_conversion *conversion, struct object *const *objects, uint32_t count);

/* Return `object` in the version `to`: the object itself if no webhook is needed, else its cached
 * conversion, which lives as long as `object`. Returns NULL if it is not converted yet. */
struct object *webhook_conversion_find(
    struct object *object, const struct object *definition, const struct schema_kind *to);

/* Whether the writing can convert objects of `kind` by a webhook: not in a fork or simulation. */
bool webhook_conversion_is_used(const struct writing *writing, const struct schema_kind *kind);

/* Convert a document of a writing, which has no kind and apiVersion afterwards. After ERR_FORBIDDEN
 * writing->failure says why. */
MUST_USE enum err webhook_conversion_apply(struct writing *writing, const struct schema_kind *from,
    const struct schema_kind *to, struct doc *object);

/* The converter for the field managers of a write to an object of `kind`; zeroed if it has no
 * webhook. `writing` must outlive it. If `is_lenient`, a failing webhook does not fail the write.
 */
struct field_converter webhook_conversion_converter(
    struct writing *writing, const struct schema_kind *kind, bool is_lenient);

#endif
