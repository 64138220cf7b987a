/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A thread that turns the loop of a real world of its own.
 *
 * Everything that lives in that world is used on its thread only; work reaches it by env_post().
 * What is made in the world before env_posix_thread_start() may be made by any one thread.
 *
 * Owner    start/stop; whoever starts it owns the world too, and stops the thread first.
 * Thread   start and stop: one thread, which is not the started one.
 */
#ifndef BASE_ENV_POSIX_THREAD_H
#define BASE_ENV_POSIX_THREAD_H

#include "base/env_posix.h"

struct env_posix_thread;

/* Begin to turn the loop of `env`, made by env_posix_create(), on a new thread named `name` (cut
 * at 15 bytes). Signals stay with the other threads. ERR_NO_MEMORY, ERR_TOO_MANY. */
MUST_USE enum err env_posix_thread_start(
    struct env *env, const char *name, struct env_posix_thread **out_thread);

/* The same in two steps, for threads of which all or none may run: the thread exists, but does not
 * touch `env` before env_posix_thread_resume(), which is called at most once. */
MUST_USE enum err env_posix_thread_start_suspended(
    struct env *env, const char *name, struct env_posix_thread **out_thread);
void env_posix_thread_resume(struct env_posix_thread *thread);

/* End the loop after its present turn and wait for the thread; what was posted and not yet
 * answered is answered by env_posix_destroy(). A suspended thread never runs its loop. Leaves NULL;
 * accepts NULL inside. */
void env_posix_thread_stop(struct env_posix_thread **thread);

#endif
