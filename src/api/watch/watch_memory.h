/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The memory that all watches of a process hold: events that their clients have not read, and
 * changes that they have read from the log. It is a part of the memory budget
 * (base/memory_budget.h).
 *
 * Thread   any.
 * Limit    a quarter of the memory budget, and at most WATCH_MEMORY_MAX. It is checked before an
 *          event is encoded or a batch is read, so it can be exceeded by those.
 */
#ifndef API_WATCH_WATCH_MEMORY_H
#define API_WATCH_WATCH_MEMORY_H

#include <stdbool.h>
#include <stddef.h>

#define WATCH_MEMORY_MAX ((size_t)256 << 20)

size_t watch_memory_size(void);

/* Change what one watch has from `*held` to `now` bytes. */
void watch_memory_hold(size_t *held, size_t now);

/* Half is used: watches whose clients have stopped reading are closed early. */
bool watch_memory_is_low(void);

/* All is used: large events and reads from the log wait. */
bool watch_memory_is_spent(void);

#endif
