/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The CEL types of the variables and initializers that admission expressions can use.
 *
 * Owner    nobody: constants.
 */
#ifndef WRITER_ADMISSION_DYNAMIC_ADMISSION_TYPES_H
#define WRITER_ADMISSION_DYNAMIC_ADMISSION_TYPES_H

#include "cel/cel_type.h"

/* Of `request` and `namespaceObject`. */
extern const struct cel_type admission_types_request, admission_types_namespace;

/* Of the initializers `Object{...}` and `JSONPatch{...}`. */
extern const struct cel_type admission_types_object, admission_types_patch;

/* The type of an initializer: one of the two above, or a part such as `Object.spec`. Else NULL. */
const struct cel_type *admission_types_find(struct bytes name);

#endif
