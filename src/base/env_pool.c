/* SPDX-License-Identifier: Apache-2.0 */
#include "base/env_pool.h"

#include <pthread.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/env_ops.h"
#include "base/env_thread.h"

enum { SIMULATED_CPUS = 4 };

struct helper {
    struct env_pool *pool;
    pthread_t thread;
};

struct env_pool {
    uint32_t threads;
    uint32_t helpers_count; /* Threads besides the caller's; 0 in a simulation. */
    struct helper helpers[ENV_POOL_THREADS_MAX - 1];
    bool is_simulated;
    pthread_mutex_t mutex;   /* Guards what follows. */
    pthread_cond_t has_work; /* Signaled when iterations are available or the pool stops. */
    pthread_cond_t is_idle;  /* Signaled when all iterations have finished. */
    env_pool_fn run;
    void *data;
    uint32_t count, next, ended;
    bool is_ending;
};

/* Run iterations until none is left. The mutex is held before and after. */
static void work(struct env_pool *pool, uint32_t thread)
{
    while (pool->next < pool->count) {
        uint32_t index = pool->next++;

        CHECK(pthread_mutex_unlock(&pool->mutex) == 0);
        pool->run(pool->data, index, thread);
        CHECK(pthread_mutex_lock(&pool->mutex) == 0);
        if (++pool->ended == pool->count) {
            CHECK(pthread_cond_signal(&pool->is_idle) == 0);
        }
    }
}

static void *run_helper(void *data)
{
    struct helper *helper = data;
    struct env_pool *pool = helper->pool;

    CHECK(pthread_mutex_lock(&pool->mutex) == 0);
    while (!pool->is_ending) {
        work(pool, (uint32_t)(helper - pool->helpers) + 1);
        if (!pool->is_ending) {
            CHECK(pthread_cond_wait(&pool->has_work, &pool->mutex) == 0);
        }
    }
    CHECK(pthread_mutex_unlock(&pool->mutex) == 0);
    return NULL;
}

static bool start_helpers(struct env_pool *pool, const char *name)
{
    while (pool->helpers_count + 1 < pool->threads) {
        struct helper *helper = &pool->helpers[pool->helpers_count];

        helper->pool = pool;
        if (!env_thread_create(name, run_helper, helper, &helper->thread)) {
            break;
        }
        pool->helpers_count++;
    }
    return pool->helpers_count + 1 == pool->threads;
}

enum err env_pool_create(
    struct env *env, const char *name, uint32_t threads, struct env_pool **out_pool)
{
    struct env_pool *pool = calloc(1, sizeof *pool);

    if (pool == NULL) {
        return ERR_NO_MEMORY;
    }
    pool->is_simulated = env->ops->cpu_count == NULL;
    if (threads == 0) {
        threads = pool->is_simulated ? SIMULATED_CPUS : env->ops->cpu_count(env);
    }
    pool->threads = threads < ENV_POOL_THREADS_MAX ? threads : ENV_POOL_THREADS_MAX;
    CHECK(pool->threads > 0);
    CHECK(pthread_mutex_init(&pool->mutex, NULL) == 0);
    CHECK(pthread_cond_init(&pool->has_work, NULL) == 0);
    CHECK(pthread_cond_init(&pool->is_idle, NULL) == 0);
    if (!pool->is_simulated && !start_helpers(pool, name)) {
        env_pool_destroy(&pool);
        return ERR_TOO_MANY;
    }
    *out_pool = pool;
    return ERR_OK;
}

uint32_t env_pool_threads(const struct env_pool *pool)
{
    return pool->threads;
}

void env_pool_run(struct env_pool *pool, uint32_t count, env_pool_fn run, void *data)
{
    if (pool->is_simulated) {
        for (uint32_t index = count; index-- > 0;) {
            run(data, index, index % pool->threads);
        }
        return;
    }
    CHECK(pthread_mutex_lock(&pool->mutex) == 0);
    CHECK(pool->ended == pool->count);
    pool->run = run;
    pool->data = data;
    pool->count = count;
    pool->next = pool->ended = 0;
    for (uint32_t i = 1; i < count && i < pool->threads; i++) {
        CHECK(pthread_cond_signal(&pool->has_work) == 0);
    }
    work(pool, 0);
    while (pool->ended < pool->count) {
        CHECK(pthread_cond_wait(&pool->is_idle, &pool->mutex) == 0);
    }
    CHECK(pthread_mutex_unlock(&pool->mutex) == 0);
}

void env_pool_destroy(struct env_pool **pool)
{
    struct env_pool *ending = *pool;

    *pool = NULL;
    if (ending == NULL) {
        return;
    }
    CHECK(pthread_mutex_lock(&ending->mutex) == 0);
    ending->is_ending = true;
    CHECK(pthread_cond_broadcast(&ending->has_work) == 0);
    CHECK(pthread_mutex_unlock(&ending->mutex) == 0);
    for (uint32_t i = 0; i < ending->helpers_count; i++) {
        CHECK(pthread_join(ending->helpers[i].thread, NULL) == 0);
    }
    CHECK(pthread_cond_destroy(&ending->is_idle) == 0);
    CHECK(pthread_cond_destroy(&ending->has_work) == 0);
    CHECK(pthread_mutex_destroy(&ending->mutex) == 0);
    free(ending);
}
