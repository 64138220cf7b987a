/* SPDX-License-Identifier: Apache-2.0 */
/*
 * JSON merge patch (RFC 7386): members replace members, null takes them out. As in Kubernetes,
 * and unlike in the RFC, objects inside a list also lose their null members.
 *
 * Owner    what comes out belongs to the arena and shares what did not change with both sides.
 * Limit    DOC_DEPTH_MAX, the arena's.
 */
#ifndef SCHEMA_PATCH_MERGE_H
#define SCHEMA_PATCH_MERGE_H

#include "base/doc.h"

/* Apply `patch` to `target`, neither of which changes. ERR_TOO_DEEP, ERR_TOO_BIG,
 * ERR_NO_MEMORY. */
MUST_USE enum err patch_merge(
    const struct doc *target, const struct doc *patch, struct arena *arena, struct doc *out_result);

#endif
