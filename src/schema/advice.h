/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What is allowed but likely a mistake, or goes away some day: Kubernetes warns of it when an
 * object is written, and kubectl shows that.
 *
 * Owner    texts belong to the tree's arena.
 * Thread   any: pure functions.
 */
#ifndef SCHEMA_ADVICE_H
#define SCHEMA_ADVICE_H

#include "schema/schema.h"
#include "schema/tree.h"

/* An array of texts, one for each thing in `object`, which is decoded, to be warned of. `old` is
 * what it replaces, or NULL. */
struct doc advice_of(struct tree *tree, const struct schema_kind *kind, const struct doc *object,
    const struct doc *old);

#endif
