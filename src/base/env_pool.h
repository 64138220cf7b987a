/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The thread pool of struct env: runs the iterations of a loop in parallel, and returns when all
 * have ended. The calling thread is one of the pool's threads.
 *
 * A simulation has no threads. Its pool runs the iterations from the last to the first, so that
 * code which depends on their order fails there too.
 *
 * Owner    create/destroy.
 * Thread   one at a time; not the loop thread, because a run blocks.
 * Promise  an iteration sees what the caller wrote before the run, and the caller then sees what
 *          all iterations wrote.
 */
#ifndef BASE_ENV_POOL_H
#define BASE_ENV_POOL_H

#include "base/env.h"

#define ENV_POOL_THREADS_MAX 16

struct env_pool;

/* Iteration `index`. No two iterations run at the same time with the same `thread`, which is less
 * than env_pool_threads(). */
typedef void (*env_pool_fn)(void *data, uint32_t index, uint32_t thread);

/* A pool of `threads` threads, at most ENV_POOL_THREADS_MAX; 0 means one for each CPU that the
 * process may use. `name` is cut at 15 bytes. ERR_NO_MEMORY, ERR_TOO_MANY. */
MUST_USE enum err env_pool_create(
    struct env *env, const char *name, uint32_t threads, struct env_pool **out_pool);

uint32_t env_pool_threads(const struct env_pool *pool);

/* Call `run` once for each index below `count`. Each free thread takes the lowest one left. */
void env_pool_run(struct env_pool *pool, uint32_t count, env_pool_fn run, void *data);

/* Join the threads, free the pool and set `*pool` to NULL. It may already be NULL. */
void env_pool_destroy(struct env_pool **pool);

#endif
