/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Compares the predicted end state of a rollback with the state that its request asks for. Every
 * difference makes the result partial, unless rollback_check_allowed.c allows it.
 *
 * The check calls none of the planner's rules, so a case that the planner does not know fails here.
 * Both read the same request, and the same record of who wrote what.
 *
 * Owner    new lines belong to the plan's arena.
 * Thread   as rollback_plan().
 * Promise  it reads no log. An object whose authors were not looked up counts as a user's.
 */
#ifndef HISTORY_ROLLBACK_CHECK_ROLLBACK_CHECK_H
#define HISTORY_ROLLBACK_CHECK_ROLLBACK_CHECK_H

#include "history/rollback/rollback.h"

/* Whether the user may read the object with an encoded key, back to `revision`. */
typedef bool (*rollback_may_read_fn)(void *data, struct bytes key, uint64_t revision);

/* Give each object that differs in `end` a ROLLBACK_KEEP_UNMET line. A line that the planner has
 * added for it supplies the reason. `source` needs `history` and `open`. If the call sets
 * `history->is_awaited`, have the log read, and call it again. ERR_NO_MEMORY,
 * ERR_TOO_BIG; errors of open(). */
MUST_USE enum err rollback_check(struct rollback *plan, const struct rollback_source *source,
    const struct rollback_scope *scope, const struct rollback_options *options,
    const struct view *end, rollback_may_read_fn may_read);

#endif
