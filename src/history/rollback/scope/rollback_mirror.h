/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tells objects that a mirror had not recorded yet from objects that did not exist yet.
 *
 * A mirror's past state lacks what its first sync had not reached, and the resources that it could
 * not read. Such an object looks as if it was created later, and a rollback would delete it.
 *
 * Thread   any: pure functions.
 */
#ifndef HISTORY_ROLLBACK_SCOPE_ROLLBACK_MIRROR_H
#define HISTORY_ROLLBACK_SCOPE_ROLLBACK_MIRROR_H

#include "history/rollback/rollback.h"

/* Whether the creation time of `object` shows that it existed at the target. False for NULL, and
 * for a cluster, whose past states are complete. */
bool rollback_mirror_had_missed(const struct rollback_source *source, const struct object *object);

#endif
