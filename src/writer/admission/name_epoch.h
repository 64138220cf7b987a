/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Detects commands that take the same name at the same time, such as a device or the kind of a CRD.
 * Names are hashed to a fixed set of epoch objects (docs/internals/formats/body.md).
 *
 * Owner    results belong to the writing.
 * Thread   any: a pure function.
 */
#ifndef WRITER_ADMISSION_NAME_EPOCH_H
#define WRITER_ADMISSION_NAME_EPOCH_H

#include "writer/writing.h"

/* Guard and rewrite the epoch of the name that consists of `parts`. Of two commands that do so from
 * the same view, the second fails with ERR_STALE. ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err name_epoch_advance(
    struct writing *writing, const struct bytes *parts, size_t count);

#endif
