/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Admission of priorities: a pod gets the number and the policy of the PriorityClass that it names,
 * or of the one for all others; and of the latter there is one (Kubernetes' admission plugin
 * Priority).
 *
 * Owner    what is added belongs to the tree's arena.
 * Thread   any: functions of their input.
 */
#ifndef WRITER_ADMISSION_ADMISSION_PRIORITY_H
#define WRITER_ADMISSION_ADMISSION_PRIORITY_H

#include "schema/tree.h"
#include "state/view.h"

/* Fill in the `spec` of a new pod. ERR_FORBIDDEN: `out_why` says why, in the tree's arena. */
MUST_USE enum err admission_priority_fill(
    struct tree *tree, const struct view *view, struct doc *spec, struct bytes *out_why);

/* Whether `class`, new or changed, may be one. Errors as above. */
MUST_USE enum err admission_priority_judge(
    struct tree *tree, const struct view *view, const struct doc *class, struct bytes *out_why);

#endif
