/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The state that a fork begins with (state/fork.h), made of one of another cluster.
 *
 * All objects are there as they were, with their uids and revisions, but for what belongs to that
 * cluster's own servers and authority: their records, tokens to join with, revocations. Secrets
 * have all keys, and other values where theirs are not asked for.
 *
 * Thread   any.
 * Limit    memory: beside `view`, what was changed.
 */
#ifndef HISTORY_FORK_FORK_VIEW_H
#define HISTORY_FORK_FORK_VIEW_H

#include "state/fork.h"

struct fork_choice {
    struct fork_origin origin;
    bool has_secrets; /* Their values, sealed as they are, and the keys that open them. */
};

/* `view` is a whole state. The other one comes with a reference for the caller. ERR_NO_MEMORY,
 * ERR_TOO_BIG; ERR_CORRUPT where a Secret cannot be read. */
MUST_USE enum err fork_view_make(
    struct view *view, const struct fork_choice *choice, struct view **out_view);

#endif
