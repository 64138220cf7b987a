/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Marks the renames (history/diff/renames.h) among the items of a history or diff.
 *
 * Owner    results belong to the tree's arena.
 * Thread   as history/query/query.h. It may be called from the callback of a walk.
 * Limit    two reads of the log for each rename, and none otherwise.
 * Promise  an object that the user may not see is not compared.
 */
#ifndef HISTORY_QUERY_QUERY_RENAMES_H
#define HISTORY_QUERY_QUERY_RENAMES_H

#include "history/query/query.h"

/* Whether the item could be part of a rename, or the evidence for one. */
bool query_renames_may_involve(struct tree *work, const struct doc *item);

/*
 * With `start`, the items are a diff from that revision. With 0, they are changes, and the parts of
 * a rename must come from one release, command or entry. Failures are recorded in the tree.
 */
void query_renames_mark(
    const struct history_query *query, struct tree *tree, uint64_t start, struct doc *items);

#endif
