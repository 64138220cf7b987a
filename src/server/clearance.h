/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Frees old states on a worker thread, because that takes time proportional to their size.
 *
 * The release is delayed so that current readers can finish. Otherwise a reader would drop the last
 * reference, and free the state on its own thread.
 *
 * Owner    create/destroy.
 * Thread   loop thread.
 */
#ifndef SERVER_CLEARANCE_H
#define SERVER_CLEARANCE_H

#include "base/env.h"
#include "state/view.h"

struct clearance;

/* Fails with ERR_NO_MEMORY or ERR_TOO_MANY. */
MUST_USE enum err clearance_create(struct env *env, struct clearance **out_clearance);

/* Frees the remaining views. Frees `*clearance` and sets it to NULL. It may already be NULL. */
void clearance_destroy(struct clearance **clearance);

/* Take over the caller's reference to `view`. Only short-lived readers should hold others. */
void clearance_take(struct clearance *clearance, struct view *view);

#endif
