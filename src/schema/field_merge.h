/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Merging what somebody applies into an object, and taking fields out of one.
 *
 * Owner    what comes out belongs to the tree's arena and shares what did not change.
 * Thread   any: pure functions.
 */
#ifndef SCHEMA_FIELD_MERGE_H
#define SCHEMA_FIELD_MERGE_H

#include "schema/field_set.h"

/* `live` with all that `config` says; lists that are told apart by keys are merged, in the order of
 * `config` as far as it says. Failures of memory stick in the tree. */
struct doc field_merge(struct tree *tree, const struct schema_struct *object,
    const struct doc *live, const struct doc *config);

/* `doc` without the places in `set`. A container that this empties stays, unless it is in `set`. */
struct doc field_remove(struct tree *tree, const struct schema_struct *object,
    const struct doc *doc, const struct doc *set);

/* The same for an apply. As in Kubernetes, a built-in structure goes with its last field. */
struct doc field_prune(struct tree *tree, const struct schema_struct *object, const struct doc *doc,
    const struct doc *set);

/* The set with the fields of structures that lead to what is in it. */
struct doc field_set_named(
    struct tree *tree, const struct schema_struct *object, const struct doc *set);

#endif
