/* SPDX-License-Identifier: Apache-2.0 */
/*
 * RuntimeClass admission: a pod that names a RuntimeClass gets its overhead, node selector and
 * tolerations (Kubernetes' admission plugin RuntimeClass).
 *
 * Owner    added values belong to the tree's arena.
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
