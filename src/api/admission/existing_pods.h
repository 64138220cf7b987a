/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Warns of existing pods that violate a namespace's new Pod Security level. As in Kubernetes,
 * whoever may label the namespace learns the names of some of its pods.
 *
 * Owner    results belong to the tree's arena.
 * Thread   any: pure functions.
 * Limit    3,000 pods or 16 MiB are checked; a warning says if there are more.
 */
#ifndef API_ADMISSION_EXISTING_PODS_H
#define API_ADMISSION_EXISTING_PODS_H

#include "schema/tree.h"
#include "state/view.h"

/* Append the warnings for replacing the Namespace `old` with `namespace`. */
void existing_pods_warn(struct tree *tree, const struct view *view, const struct doc *old,
    const struct doc *namespace, struct doc *warnings);

#endif
