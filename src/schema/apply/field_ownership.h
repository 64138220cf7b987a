/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Moves fields between the entries of metadata.managedFields, without changing their values.
 *
 * Owner    results belong to the tree's arena, and share unchanged entries with the input.
 * Thread   any: pure functions. Allocation failures are recorded in the tree.
 */
#ifndef SCHEMA_APPLY_FIELD_OWNERSHIP_H
#define SCHEMA_APPLY_FIELD_OWNERSHIP_H

#include "schema/tree.h"

/* The set of fields of an entry; empty if it is malformed. */
struct doc field_ownership_set_of(const struct doc *entry);

/* Add `set` to the entry of `entries` that has the identity of `owner`, or to a new copy of
 * `owner`. `entries` must not be shared. */
void field_ownership_add(
    struct tree *tree, struct doc *entries, const struct doc *owner, const struct doc *set);

/* The `current` entries without those of `manager`, whose fields go to their owners in `former`. A
 * field that had no other owner there gets none. Both lists may be NULL. */
struct doc field_ownership_hand_back(
    struct tree *tree, const struct doc *current, const struct doc *former, struct bytes manager);

#endif
