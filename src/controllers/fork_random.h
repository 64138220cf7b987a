/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fate: what takes the place of chance in a fork (state/fork.h). Forks of one state in which the
 * same is done decide the same, so whoever tries two changes sees what the changes make, not what
 * chance does.
 *
 * A seed follows from who looks at what, how often that failed in a row, how many objects the same
 * reactor has made for the same key, and the term, as a server that begins anew knows of none: two
 * objects never get the same names and uids.
 *
 * Owner    the crew; deinit accepts a zeroed one.
 * Thread   the crew's.
 * Limit    FORK_RANDOM_KEYS_MAX keys; those behind them are left to chance.
 */
#ifndef CONTROLLERS_FORK_RANDOM_H
#define CONTROLLERS_FORK_RANDOM_H

#include "base/map.h"
#include "controllers/reactor.h"
#include "controllers/seeded_random.h"

#define FORK_RANDOM_KEYS_MAX (1u << 20)

struct fork_random {
    uint64_t term;   /* In which this server leads; the caller's to set. */
    struct map made; /* Of struct fork_random_count, by reactor and key. */
    bool is_lacking; /* Not all have a place there. */
};

void fork_random_deinit(struct fork_random *fork_random);

/* Replace `seed` where `view` is that of a fork. */
void fork_random_choose(struct fork_random *fork_random, const struct reactor *reactor,
    const struct view *view, struct bytes key, uint32_t failures,
    uint8_t seed[SEEDED_RANDOM_SEED_SIZE]);

/* The reactor has decided this about the key. */
void fork_random_note(struct fork_random *fork_random, const struct reactor *reactor,
    const struct view *view, struct bytes key, const struct reaction *reaction);

#endif
