/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Claims of volumes on the way back: what they say of their volume is the cluster's.
 *
 * Owner    documents belong to the tree's arena.
 * Thread   any: pure functions.
 */
#ifndef HISTORY_ROLLBACK_ROLLBACK_CLAIM_H
#define HISTORY_ROLLBACK_ROLLBACK_CLAIM_H

#include "schema/tree.h"
#include "state/view.h"

/* Say in `claim` of its volume what `present`, the claim of today, says. */
void rollback_claim_keep(struct tree *tree, const struct doc *present, struct doc *claim);

/* `claim` is gone and comes back: whether `now` still has its volume. Otherwise it is made to ask
 * for a new one. */
bool rollback_claim_find(struct tree *tree, const struct view *now, struct doc *claim);

#endif
