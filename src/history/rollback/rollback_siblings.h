/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Objects of the same controller on the way back: together they keep its bounds.
 *
 * Owner    documents belong to the tree's arena.
 * Thread   any: pure functions.
 */
#ifndef HISTORY_ROLLBACK_ROLLBACK_SIBLINGS_H
#define HISTORY_ROLLBACK_ROLLBACK_SIBLINGS_H

#include "schema/tree.h"
#include "state/view.h"

/* `set`, a ReplicaSet, comes back with its Deployment, as that was `then`. It has no pods at first
 * where all sets together would have more than the Deployment may: others of it are left, or it had
 * just been given another size. */
void rollback_siblings_shrink(
    struct tree *tree, const struct view *then, const struct view *now, struct doc *set);

#endif
