/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Subresources that update a part of their object, such as status, resize and finalize: the fields
 * that each may change, and its validation.
 *
 * Owner    results belong to the tree's arena.
 * Thread   any: pure functions.
 */
#ifndef WRITER_PART_H
#define WRITER_PART_H

#include "schema/issues.h"
#include "schema/tree.h"

/* The members of the metadata that the subresource `part` may change, followed by NULL. */
const char *const *part_metadata(const struct schema_kind *kind, const char *part);

/* Reset to `old` every field of the requested `object` that the subresource `part` may not change.
 * NULL means the main resource. Allocation failures are recorded in the tree. */
void part_merge(struct tree *tree, const struct schema_kind *kind, const char *part,
    const struct doc *old, struct doc *object);

/* Whether the subresource changes fields of the spec that are otherwise immutable. */
bool part_is_of_spec(const char *part);

/* Apply the subresource's own validation to the update from `old` to `object`. */
void part_check(
    const char *part, const struct doc *old, const struct doc *object, struct issues *issues);

#endif
