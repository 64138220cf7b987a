/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The cluster's incarnation: a number that every recovery and point-in-time restore raises, and
 * that the API's certificate shows to clients (docs/internals/formats/incarnation.md).
 *
 * Thread   any: pure functions.
 */
#ifndef SERVER_RECOVERY_INCARNATION_H
#define SERVER_RECOVERY_INCARNATION_H

#include "api/history/timeline.h"
#include "base/buffer.h"
#include "state/view.h"

/* The number stored in the incarnation object; 0 for NULL, which means that the cluster was never
 * recovered. */
uint64_t incarnation_of(const struct object *object);

/* Append the body of the object that begins the next incarnation. The number is the time, so that
 * it also exceeds those of recoveries that `view` does not know. Fails with ERR_TOO_BIG or
 * ERR_NO_MEMORY. */
MUST_USE enum err incarnation_encode_next(
    const struct view *view, uint64_t wall_ms, struct buffer *out_body);

#endif
