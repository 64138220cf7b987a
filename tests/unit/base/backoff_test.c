/* SPDX-License-Identifier: Apache-2.0 */
#include "base/backoff.h"

#include "base/auto.h"
#include "base/env_sim.h"
#include "unit/unit.h"

TEST(the_exact_delay_doubles_up_to_the_limit_and_never_overflows)
{
    static const uint64_t expected[] = {10, 20, 40, 80, 160, 300, 300};

    for (size_t i = 0; i < sizeof expected / sizeof expected[0]; i++) {
        assert_int_equal(backoff_exact(10, 300, i), expected[i]);
    }
    assert_int_equal(backoff_exact(2, 5, 1), 4);
    assert_int_equal(backoff_exact(3, 5, 1), 5);
    assert_int_equal(backoff_exact(10, 300, 63), 300);
    assert_int_equal(backoff_exact(10, 300, 64), 300);
    assert_int_equal(backoff_exact(10, UINT64_MAX, UINT64_MAX), UINT64_MAX);
}

TEST(jitter_takes_every_value_from_half_the_delay_to_the_delay)
{
    static const uint64_t ranges[][2] = {{1, 1}, {1, 2}, {2, 4}, {4, 8}, {6, 11}, {6, 11}};
    enum { STEPS = sizeof ranges / sizeof ranges[0] };
    AUTO(env_sim_destroy) struct env_sim *sim = NULL;
    unsigned seen[STEPS] = {0};
    struct env *env;

    assert_int_equal(env_sim_create(1, &sim), ERR_OK);
    env = env_sim_host_env(env_sim_host_create(sim, "host"));
    for (int round = 0; round < 200; round++) {
        uint64_t delay = 0;

        for (size_t i = 0; i < STEPS; i++) {
            seen[i] |= 1U << backoff_next(env, &delay, 1, 11);
            assert_int_equal(delay, ranges[i][1]);
        }
    }
    for (size_t i = 0; i < STEPS; i++) {
        assert_int_equal(seen[i], (2U << ranges[i][1]) - (1U << ranges[i][0]));
    }
}
