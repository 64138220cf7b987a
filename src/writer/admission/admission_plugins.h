/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The optional admission plugins for pods: AlwaysPullImages and PodNodeSelector. Each function does
 * nothing unless the view's settings turn its plugin on.
 *
 * Owner    results belong to the tree's arena, and allocation failures are recorded in the tree.
 * Thread   any: pure functions.
 */
#ifndef WRITER_ADMISSION_ADMISSION_PLUGINS_H
#define WRITER_ADMISSION_ADMISSION_PLUGINS_H

#include "schema/tree.h"
#include "state/view.h"

/* Set every pull policy in the pod's `spec` to Always. For an update, `old` is the previous spec,
 * and nothing changes without a new image. */
void admission_plugins_pull_always(
    struct tree *tree, const struct view *view, const struct doc *old, struct doc *spec);

/* The reason to refuse a spec that admission_plugins_pull_always() would change; else empty. */
struct bytes admission_plugins_check_pulls(
    struct tree *tree, const struct view *view, const struct doc *old, const struct doc *spec);

/* Merge the namespace's node selector into the `spec` of a new pod. Returns the reason to refuse
 * the pod; else empty. */
struct bytes admission_plugins_select_nodes(
    struct tree *tree, const struct view *view, struct bytes namespace, struct doc *spec);

#endif
