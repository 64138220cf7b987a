/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Describes where two commands that should be equal differ: the one from a controller's repeated
 * decision, and the one in the log.
 *
 * Thread   any: pure functions.
 */
#ifndef HISTORY_VERIFY_DECISION_CHECK_DIFFERENCE_H
#define HISTORY_VERIFY_DECISION_CHECK_DIFFERENCE_H

#include "base/arena.h"
#include "base/buffer.h"
#include "state/view.h"

/*
 * Append a text like "status.replicas 2 of deployments shop/web; the log has 3". Both inputs are
 * operations as command_encode() writes them, or empty if there is no command. `view` is the state
 * that the controller read. Secret values are omitted. ERR_TOO_BIG, ERR_NO_MEMORY, ERR_CORRUPT.
 */
MUST_USE enum err decision_check_difference_write(const struct view *view, struct bytes decided,
    struct bytes logged, struct arena *arena, struct buffer *out);

#endif
