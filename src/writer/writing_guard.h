/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The guards of a command under construction, and the admission epoch: an object that every change
 * of an admission rule rewrites and every admitted write guards. So no write takes effect that was
 * admitted under older rules.
 */
#ifndef WRITER_WRITING_GUARD_H
#define WRITER_WRITING_GUARD_H

#include "writer/writing.h"

/* Add the operation or the guard for the epoch, if the command needs one. ERR_TOO_BIG,
 * ERR_NO_MEMORY. */
MUST_USE enum err writing_guard_epoch(struct writing *writing);

#endif
