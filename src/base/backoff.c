/* SPDX-License-Identifier: Apache-2.0 */
#include "base/backoff.h"

#include "base/check.h"
#include "base/env.h"

uint64_t backoff_exact(uint64_t first, uint64_t max, uint64_t doublings)
{
    CHECK(first > 0);
    CHECK(first <= max);
    return doublings < 64 && first <= max >> doublings ? first << doublings : max;
}

uint64_t backoff_jitter(struct env *env, uint64_t delay)
{
    uint32_t random;

    env_random(env, &random, sizeof random);
    return delay - delay / 2 + random % (delay / 2 + 1);
}

uint64_t backoff_next(struct env *env, uint64_t *delay, uint64_t first, uint64_t max)
{
    *delay = *delay == 0 ? first : backoff_exact(*delay, max, 1);
    return backoff_jitter(env, *delay);
}
