/* SPDX-License-Identifier: Apache-2.0 */
/*
 * JSON patch (RFC 6902): a list of operations on places (JSON pointers, RFC 6901).
 *
 * Owner    what comes out belongs to the arena.
 * Limit    PATCH_JSON_OPERATIONS_MAX operations, PATCH_JSON_MOVES_MAX elements that they move to
 *          other places by putting in or taking out those before; the arena's, which also ends a
 *          patch that copies what it copied.
 */
#ifndef SCHEMA_PATCH_JSON_H
#define SCHEMA_PATCH_JSON_H

#include "base/doc.h"
#include "base/error.h"

#define PATCH_JSON_OPERATIONS_MAX 10000
#define PATCH_JSON_MOVES_MAX (1 << 27)

/* Apply `patch` to `target`, neither of which changes. ERR_MALFORMED where it is no patch,
 * ERR_INVALID where an operation does not apply (a missing place), ERR_CONFLICT for a failed test,
 * ERR_TOO_BIG for too many operations or too much memory, ERR_TOO_DEEP, ERR_NO_MEMORY. `error` may
 * be NULL. */
MUST_USE enum err patch_json(const struct doc *target, const struct doc *patch, struct arena *arena,
    struct doc *out_result, struct error *error);

#endif
