/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Per-kind adjustments to a client's object, like Kubernetes' PrepareForCreate and
 * PrepareForUpdate. They run after field ownership is recorded and before the generation is
 * computed.
 *
 * Owner    results belong to the tree's arena.
 * Thread   any: pure functions.
 */
#ifndef WRITER_ADMISSION_ADMISSION_PREPARE_H
#define WRITER_ADMISSION_ADMISSION_PREPARE_H

#include "schema/schema.h"
#include "schema/tree.h"
#include "state/view.h"

/* Adjust `object` in place. `old` is NULL on creation, and `part` names the subresource or is NULL.
 * Returns whether the generation must be recomputed. */
bool admission_prepare(struct tree *tree, const struct view *view, const struct schema_kind *kind,
    const char *part, const struct doc *old, struct doc *object);

#endif
