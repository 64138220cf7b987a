/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Applies large log entries on a worker thread, so that they do not block the event loop. An entry
 * is large if it is compressed or has many operations. It is applied to a copy of the state, which
 * then replaces the original.
 *
 * Owner    create/destroy.
 * Thread   loop thread, with a worker thread of its own.
 * Promise  the result is the same as that of ahead_apply().
 */
#ifndef SERVER_AHEAD_H
#define SERVER_AHEAD_H

#include "base/env.h"
#include "log/machine.h"
#include "state/state.h"

#define AHEAD_OPERATIONS_MIN 1024u /* Smaller entries take less than 20 ms. */

struct ahead;

/* Apply an entry synchronously, whatever the encoding of its body. The result and `changes` are as
 * for state_apply(). */
MUST_USE enum err ahead_apply(
    struct state *state, const struct machine_entry *entry, struct change_list *changes);

/* Fails with ERR_NO_MEMORY or ERR_TOO_MANY. */
MUST_USE enum err ahead_create(struct env *env, struct ahead **out_ahead);

/* Discards pending work. Frees `*ahead` and sets it to NULL. It may already be NULL. */
void ahead_destroy(struct ahead **ahead);

/* Whether `entry`, the next one for `state`, is small or has been prepared by the worker. If not,
 * the worker starts on it, and the caller must leave the state unchanged and call again later. */
bool ahead_is_ready(
    struct ahead *ahead, const struct state *state, const struct machine_entry *entry);

/* If the worker has prepared the entry at `index`, merge it into `state` and set `changes` and
 * `out_outcome`. Otherwise return false. */
bool ahead_take(struct ahead *ahead, struct state *state, uint64_t index,
    struct change_list *changes, enum err *out_outcome);

/* Discard pending work, because the state was replaced. */
void ahead_forget(struct ahead *ahead);

#endif
