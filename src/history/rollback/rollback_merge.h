/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One change taken back, while what others have changed since stays.
 *
 * Owner    what comes out belongs to the tree's arena and shares what did not change.
 * Thread   any: pure functions.
 * Limit    the nesting of documents.
 */
#ifndef HISTORY_ROLLBACK_ROLLBACK_MERGE_H
#define HISTORY_ROLLBACK_ROLLBACK_MERGE_H

#include "schema/tree.h"

/* `now` without what made `after` of `before`. What has changed again since stays, and
 * `out_is_partial` says that there is some. Each may be NULL: it was not there; so may what comes
 * out, whose type is null then. Failures of memory stick in the tree. */
struct doc rollback_merge(struct tree *tree, const struct doc *before, const struct doc *after,
    const struct doc *now, bool *out_is_partial);

#endif
