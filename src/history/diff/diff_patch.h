/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Computes the JSON patch (RFC 6902) that turns one version of an object into another.
 *
 * Owner    the patch belongs to the tree's arena, its values to the documents.
 * Thread   any: pure functions.
 */
#ifndef HISTORY_DIFF_DIFF_PATCH_H
#define HISTORY_DIFF_DIFF_PATCH_H

#include "schema/schema.h"
#include "schema/tree.h"

enum diff_patch_part {
    DIFF_PATCH_ALL,     /* The patch produces exactly `after`. */
    DIFF_PATCH_WRITABLE /* Only what a client may write: for kubectl patch --type json. */
};

/*
 * An array of patch operations, empty if nothing differs. A change to a list element is preceded by
 * a test of its keys, so the patch never modifies the wrong element. Allocation failures are
 * recorded in the tree.
 */
struct doc diff_patch(struct tree *tree, const struct schema_kind *kind, const struct doc *before,
    const struct doc *after, enum diff_patch_part part);

#endif
