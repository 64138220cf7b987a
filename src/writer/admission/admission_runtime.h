/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Admission of pods that name a RuntimeClass: they get its overhead, its nodes and its tolerations
 * (Kubernetes' admission plugin RuntimeClass).
 *
 * Owner    what is added belongs to the tree's arena.
 * Thread   any: a function of its input.
 */
#ifndef WRITER_ADMISSION_ADMISSION_RUNTIME_H
#define WRITER_ADMISSION_ADMISSION_RUNTIME_H

#include "schema/tree.h"
#include "state/view.h"

/* Fill in the `spec` of a new pod. ERR_FORBIDDEN: `out_why` says why, in the tree's arena. */
MUST_USE enum err admission_runtime_fill(
    struct tree *tree, const struct view *view, struct doc *spec, struct bytes *out_why);

#endif
