/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The admission plugin PodResizeValidator: refuses a resize that the pod's node can never apply.
 *
 * Owner    the failure belongs to the arena of the writing.
 * Thread   any: a function of its input.
 */
#ifndef WRITER_RESIZE_RESIZE_ADMISSION_H
#define WRITER_RESIZE_RESIZE_ADMISSION_H

#include "writer/admission/admission_rules.h"

/* Check a pod whose size changes. Fails like admission_rules_check(). */
MUST_USE enum err resize_admission_check(const struct admission *admission);

#endif
