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
#include "state/object_key.h"

/* How many there are. */
unsigned genesis_rights_count(void);

/* Whether the object with this key is one of them. */
bool genesis_rights_has(const struct object_key *key);

/* The one with that number: its plural ("clusterroles", "rolebindings", ...) and its document.
 * Failures of memory stick in the tree. */
const char *genesis_rights_make(struct tree *tree, unsigned number, struct doc *out_doc);

/* Add to `there` the labels, annotations, rules, selectors and subjects that it lacks, and remove
 * an aggregation rule that `wanted` has not. False if nothing changes, or if its annotation
 * rbac.authorization.kubernetes.io/autoupdate is "false". */
bool genesis_rights_mend(struct tree *tree, const struct doc *wanted, struct doc *there);

/* Whether `there` is a binding that must be replaced, because a roleRef cannot be changed. The
 * annotation counts as above. */
bool genesis_rights_has_other_role(const struct doc *wanted, const struct doc *there);

/* Remove from `there`, the stored role with that number, what only earlier releases granted. What
 * an administrator has added stays. False if nothing is removed; the annotation counts as above. */
bool genesis_rights_withdraw(struct tree *tree, unsigned number, struct doc *there);

#endif
