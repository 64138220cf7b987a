/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A lull: so little is written that work in the background need not leave time for it. A rush: so
 * much that only what cannot wait is done.
 *
 * Owner    the caller's storage; a zeroed one is ready.
 * Thread   loop thread.
 */
#ifndef SERVER_LULL_H
#define SERVER_LULL_H

#include "log/store.h"

#define LULL_ENTRIES 200       /* In one or two seconds. */
#define LULL_RUSH_ENTRIES 8192 /* In one. */

struct lull {
    uint64_t committed[2]; /* Entry at the last tick, and at the one before. */
};

/* To be called once a second. */
static inline void lull_tick(struct lull *lull, const struct store *store)
{
    lull->committed[1] = lull->committed[0];
    lull->committed[0] = store_committed(store);
}

static inline bool lull_is_on(const struct lull *lull, const struct store *store)
{
    return store_committed(store) - lull->committed[1] < LULL_ENTRIES;
}

static inline bool lull_is_rush(const struct lull *lull)
{
    return lull->committed[1] > 0 && lull->committed[0] - lull->committed[1] > LULL_RUSH_ENTRIES;
}

#endif
