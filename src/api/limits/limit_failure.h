/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The failure for an error that carries no text of its own. If the error stands for a limit, the
 * message names the limits that can cause it, with their values.
 *
 * Owner    the arena.
 * Thread   any: a pure function.
 */
#ifndef API_LIMITS_LIMIT_FAILURE_H
#define API_LIMITS_LIMIT_FAILURE_H

#include "base/error.h"
#include "writer/failure.h"

/* Build the Status for `err`. For a size error, the limit of the request's `arena` is raised to
 * make room for the response. `detail` is the decoder's error, or NULL. */
struct failure limit_failure_of(struct arena *arena, enum err err, const struct error *detail);

/* The Status for a history query or point-in-time read that failed with `err`. */
struct failure limit_failure_history(struct arena *arena, enum err err);

#endif
