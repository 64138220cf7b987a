/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs a function on a thread of its own, for blocking code that has no event loop.
 *
 * Owner    env_task_start() and env_task_join().
 * Thread   any.
 */
#ifndef BASE_ENV_TASK_H
#define BASE_ENV_TASK_H

struct env_task;

/* Returns NULL if no thread can be created. `run` has then run on the calling thread. */
struct env_task *env_task_start(const char *name, void *(*run)(void *data), void *data);

/* Wait for `*task`, free it and set it to NULL. It may already be NULL. */
void env_task_join(struct env_task **task);

#endif
