/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The roles and bindings that every cluster has, as documents, and what is missing in those that
 * are there.
 *
 * Owner    the tree's arena.
 * Thread   any: pure functions.
 */
#ifndef API_GENESIS_RIGHTS_H
#define API_GENESIS_RIGHTS_H

#include "schema/tree.h"

/* How many there are. */
unsigned genesis_rights_count(void);

/* The one with that number: its plural ("clusterroles", "rolebindings", ...) and its document.
 * Failures of memory stick in the tree. */
const char *genesis_rights_make(struct tree *tree, unsigned number, struct doc *out_doc);

/* Add to `there` the rules and subjects that it lacks; false where it lacks none, or where its
 * annotation rbac.authorization.kubernetes.io/autoupdate is not "true". */
bool genesis_rights_mend(struct tree *tree, const struct doc *wanted, struct doc *there);

/* Remove from `there`, the stored role with that number, what only earlier releases granted. What
 * an administrator has added stays. False if nothing is removed; the annotation counts as above. */
bool genesis_rights_withdraw(struct tree *tree, unsigned number, struct doc *there);

#endif
