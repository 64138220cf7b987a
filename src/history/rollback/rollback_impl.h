/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Inside a course: what its parts share.
 *
 * Owner    rollback.c; only the files course*.c include this.
 * Thread   any: pure functions.
 */
#ifndef HISTORY_ROLLBACK_ROLLBACK_IMPL_H
#define HISTORY_ROLLBACK_ROLLBACK_IMPL_H

#include "history/rollback/rollback.h"

/* Where `kubectl rollout restart` says that pods are to be made anew (doc_path.h). */
#define ROLLBACK_RESTARTED "spec template metadata annotations kubectl.kubernetes.io/restartedAt"

/* ERR_TOO_MANY, ERR_NO_MEMORY. */
MUST_USE enum err rollback_add(struct rollback *rollback, const struct rollback_step *step);

/* What others need is written first. */
int rollback_rank(const struct schema_kind *kind);

/* Several objects that are asked for come in any order, and may bring each other along: put the
 * steps into that of all others, one for each object. rollback_order.c. */
void rollback_order(struct rollback *rollback);

/* Name the pods that read what changes, but keep what they began with: by their environment, or by
 * a part of a volume. `restarts`: whoever looks after them makes them anew. rollback_stale_pods.c.
 * Errors as rollback_plan(). */
MUST_USE enum err rollback_note_readers(
    struct rollback *rollback, const struct rollback_source *source, bool restarts);

#endif
