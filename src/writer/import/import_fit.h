/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Imported objects whose meaning depends on the cluster that receives them: default classes, and
 * volumes that are tied to a node.
 *
 * Owner    the result belongs to the tree's arena.
 * Thread   any: a pure function.
 */
#ifndef WRITER_IMPORT_IMPORT_FIT_H
#define WRITER_IMPORT_IMPORT_FIT_H

#include "schema/schema.h"
#include "schema/tree.h"
#include "state/view.h"

/* Adapt `object`, which must not be shared, to the cluster. Returns a warning or an empty text. */
struct bytes import_fit(
    const struct view *view, const struct schema_kind *kind, struct tree *tree, struct doc *object);

#endif
