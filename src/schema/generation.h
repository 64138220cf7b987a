/* SPDX-License-Identifier: Apache-2.0 */
/*
 * metadata.generation: how often what is wanted of an object has changed (Kubernetes API
 * conventions, "Metadata"). What counts stands in the table of the kind. In a custom resource
 * everything counts but the metadata, and the status if that is a subresource.
 *
 * Thread   any: pure functions.
 */
#ifndef SCHEMA_GENERATION_H
#define SCHEMA_GENERATION_H

#include "schema/schema.h"

/* The generation of a new object; 0 where its kind has none. */
int64_t generation_first(const struct schema_kind *kind);

/* The generation of `object`, which replaces `old`; 0 where `old` has none. Whoever writes a part
 * of an object, such as its status, does not say what is wanted by its metadata: `is_part`. */
int64_t generation_next(
    const struct schema_kind *kind, const struct doc *old, const struct doc *object, bool is_part);

#endif
