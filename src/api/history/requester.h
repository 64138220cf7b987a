/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The client for which a worker reads the log, and for how long the result is wanted.
 *
 * Owner    a value. What it points to outlives the job. A zeroed one is the server itself.
 * Thread   any.
 */
#ifndef API_HISTORY_REQUESTER_H
#define API_HISTORY_REQUESTER_H

#include "base/beacon.h"
#include "base/bytes.h"
#include "base/env.h"
#include "base/memory_user.h"

struct requester {
    struct bytes queue;              /* Whose turn the job takes (past_access_queue()). */
    struct memory_user *memory_user; /* For whom its memory counts. */
    bool is_rollback;                /* Rollbacks take turns only with each other. */
    const struct beacon *canceled;   /* Not 0 once the client has gone. May be NULL. */
    struct env *env;                 /* The clock of the two limits; NULL: there are none. */
    uint64_t budget_ms;   /* After running this long, a query returns what it has, if it can. */
    uint64_t deadline_ms; /* At this env_now_ms(), the job fails. */
};

#endif
