/* SPDX-License-Identifier: Apache-2.0 */
#include "base/env_pool.h"

#include <pthread.h>

#include "base/auto.h"
#include "base/check.h"
#include "base/env_posix.h"
#include "base/env_sim.h"
#include "unit/unit.h"

enum { THREADS = 4, ITERATIONS = 50 };

/* No field is atomic, so TSan reports a missing happens-before relation. */
struct counts {
    uint32_t of_index[ITERATIONS];
    uint32_t of_thread[THREADS];
};

static void count_iteration(void *data, uint32_t index, uint32_t thread)
{
    struct counts *counts = data;

    CHECK(thread < THREADS);
    counts->of_index[index]++;
    counts->of_thread[thread]++;
}

TEST(each_iteration_runs_once)
{
    AUTO(env_posix_destroy) struct env *env = NULL;
    AUTO(env_pool_destroy) struct env_pool *pool = NULL;

    assert_int_equal(env_posix_create(&env), ERR_OK);
    assert_int_equal(env_pool_create(env, "test", THREADS, &pool), ERR_OK);
    for (uint32_t count = 0; count <= ITERATIONS; count++) {
        struct counts counts = {0};
        uint32_t total = 0;

        env_pool_run(pool, count, count_iteration, &counts);
        for (uint32_t i = 0; i < ITERATIONS; i++) {
            assert_int_equal(counts.of_index[i], i < count);
        }
        for (uint32_t i = 0; i < THREADS; i++) {
            total += counts.of_thread[i];
        }
        assert_int_equal(total, count);
    }
}

static void meet(void *data, uint32_t index, uint32_t thread)
{
    (void)index;
    (void)thread;
    (void)pthread_barrier_wait(data);
}

/* The barrier opens only if all iterations run at the same time. */
TEST(all_threads_take_part)
{
    AUTO(env_posix_destroy) struct env *env = NULL;
    AUTO(env_pool_destroy) struct env_pool *pool = NULL;
    pthread_barrier_t barrier;

    assert_int_equal(env_posix_create(&env), ERR_OK);
    assert_int_equal(env_pool_create(env, "test", ENV_POOL_THREADS_MAX + 1, &pool), ERR_OK);
    assert_int_equal(env_pool_threads(pool), ENV_POOL_THREADS_MAX);
    assert_int_equal(pthread_barrier_init(&barrier, NULL, ENV_POOL_THREADS_MAX), 0);
    for (int i = 0; i < 3; i++) {
        env_pool_run(pool, ENV_POOL_THREADS_MAX, meet, &barrier);
    }
    assert_int_equal(pthread_barrier_destroy(&barrier), 0);
}

static void count_down(void *data, uint32_t index, uint32_t thread)
{
    uint32_t *left = data;

    assert_in_range(thread, 0, THREADS - 1);
    assert_int_equal(index, --*left);
}

TEST(a_simulation_runs_the_iterations_in_reverse)
{
    AUTO(env_sim_destroy) struct env_sim *sim = NULL;
    AUTO(env_pool_destroy) struct env_pool *pool = NULL;
    uint32_t left = ITERATIONS;

    assert_int_equal(env_sim_create(1, &sim), ERR_OK);
    assert_int_equal(
        env_pool_create(env_sim_host_env(env_sim_host_create(sim, "a")), "test", 0, &pool), ERR_OK);
    assert_int_equal(env_pool_threads(pool), THREADS);
    env_pool_run(pool, ITERATIONS, count_down, &left);
    assert_int_equal(left, 0);
}
