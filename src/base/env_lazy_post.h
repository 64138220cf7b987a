/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Posting a job to another thread's event loop without waking that thread.
 *
 * A wake-up costs two system calls and a context switch, which is more than most jobs.
 *
 * Thread   any.
 */
#ifndef BASE_ENV_LAZY_POST_H
#define BASE_ENV_LAZY_POST_H

#include "base/env.h"

/* Like env_post(), but a sleeping loop runs the job only when something else wakes it: after the
 * callbacks of sockets, and before those of timers. Jobs of both functions run in the order in
 * which they were posted. */
void env_lazy_post(struct env *env, struct env_job *job);

#endif
