/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A copy of a change that outlives the walk that reported it.
 *
 * Owner    the arena owns the copy. The caller keeps the change's objects alive.
 */
#ifndef HISTORY_INCIDENTS_READS_KEPT_CHANGE_H
#define HISTORY_INCIDENTS_READS_KEPT_CHANGE_H

#include "base/arena.h"
#include "history/incidents/reads/change_cache.h"

/* Returns a copy without a header, or NULL if the arena is full. `last` is the previous copy or
 * NULL; the changes of one entry share their author. */
struct past_change *kept_change_create(
    struct arena *arena, const struct past_change *change, const struct past_change *last);

/* The change as past_changes() gives it, with its header in `header`. */
struct past_change kept_change_read(const struct past_change *kept, struct entry_header *header);

#endif
