/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Validation of a write, with ratcheting: an error that a stored object already has does not stop
 * work with it. Earlier releases had fewer rules (decision 0141).
 *
 * Owner    the writing's arena.
 * Thread   any: pure functions.
 */
#ifndef WRITER_VALIDATION_RATCHET_H
#define WRITER_VALIDATION_RATCHET_H

#include "writer/writing.h"

/* NULL unless the cluster once stored the version that a rollback writes. A plan from a fork is
 * the client's own text, and its objects have revisions that no entry has. */
const struct object *ratchet_restored_version(const struct writing *writing);

/* Validate a new object. Errors are tolerated if the version that a rollback restores has them or,
 * for a controller, if the owner's template does. ERR_INVALID with writing->issues; ERR_TOO_BIG,
 * ERR_NO_MEMORY, ERR_CORRUPT. */
MUST_USE enum err ratchet_validate_new(
    struct writing *writing, const struct schema_kind *kind, const struct doc *object);

/* Validate an update from `held` to `object`. Errors are tolerated if the stored object, or the
 * version that a rollback restores, has them. Fails like ratchet_validate_new(). */
MUST_USE enum err ratchet_validate_change(struct writing *writing,
    const struct writing_change *change, const struct doc *held, const struct doc *object);

#endif
