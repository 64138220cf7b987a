/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Version labels and checksum annotations. Charts derive them anew for every release, so a later
 * change of one is no conflict for the revert of a release, unless a selector depends on it.
 *
 * Owner    documents belong to the plan's arena.
 * Thread   as rollback_plan().
 */
#ifndef HISTORY_ROLLBACK_PLAN_ROLLBACK_DERIVED_H
#define HISTORY_ROLLBACK_PLAN_ROLLBACK_DERIVED_H

#include "base/doc.h"

struct diff;
struct rollback_planner;

/* Prepare the merge of an object's versions, if a release is being reverted. Such a field that has
 * changed again then keeps its current value. A checksum in a pod template is reverted instead, so
 * that the pods restart. `before` is NULL if the release created the object. The top levels of
 * `before` and `after` must not be shared. */
void rollback_derived_resolve(const struct rollback_planner *planner, struct doc *before,
    struct doc *after, const struct doc *now);

/* Whether the diff has such fields, and no other. */
bool rollback_derived_covers(const struct diff *diff);

#endif
