/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Admission of the kinds of resource.k8s.io.
 *
 * Owner    results belong to the writing.
 * Thread   any: pure functions.
 * Promise  no device is in the allocations of two ResourceClaims, except for admin access. That
 *          holds for every writer, and for commands that were built from outdated views
 *          (docs/internals/decisions/0150-devices.md).
 */
#ifndef WRITER_DEVICE_DEVICE_ADMISSION_H
#define WRITER_DEVICE_DEVICE_ADMISSION_H

#include "writer/admission/admission_rules.h"

/* Add the issues of CEL selectors, semantic versions and requests for admin access. ERR_NO_MEMORY.
 */
MUST_USE enum err device_admission_check(const struct admission *admission);

/* For a valid change of a ResourceClaim: if it gains an allocation, guard the devices.
 * ERR_FORBIDDEN if another claim holds one of them; ERR_TOO_BIG, ERR_NO_MEMORY, ERR_CORRUPT. */
MUST_USE enum err device_admission_allocate(const struct admission *admission);

#endif
