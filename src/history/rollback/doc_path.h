/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Places in documents by the keys that lead there, with a blank between: some keys have dots.
 *
 *   "spec template metadata annotations kubectl.kubernetes.io/restartedAt"
 *
 * Owner    documents belong to the tree's arena.
 * Thread   any: pure functions.
 */
#ifndef HISTORY_ROLLBACK_DOC_PATH_H
#define HISTORY_ROLLBACK_DOC_PATH_H

#include "schema/tree.h"

/* What stands there; NULL where there is none. */
const struct doc *doc_path_get(const struct doc *doc, const char *place);

/* Put `value` there, or take out what is there where it is NULL. `object` is no one else's; what it
 * shares stays as it is. Failures of memory stick in the tree. */
void doc_path_set(
    struct tree *tree, struct doc *object, const char *place, const struct doc *value);

#endif
