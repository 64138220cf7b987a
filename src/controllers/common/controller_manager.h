/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides which of a controller's updates are recorded in managedFields: those that can change the
 * result of a later server-side apply. Status updates and pods are left out, to keep the log small.
 *
 * Thread   any: pure functions.
 */
#ifndef CONTROLLERS_COMMON_CONTROLLER_MANAGER_H
#define CONTROLLERS_COMMON_CONTROLLER_MANAGER_H

#include "writer/writing.h"

/* The field manager for replacing `old` with `wanted`; without a name if nothing is recorded. */
struct field_manager controller_manager_of(const struct writing *writing,
    const struct schema_kind *kind, const struct doc *old, const struct doc *wanted);

#endif
