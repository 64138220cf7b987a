/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Starts the threads of the POSIX environment.
 *
 * Owner    the caller joins or detaches the thread.
 * Thread   any.
 */
#ifndef BASE_ENV_THREAD_H
#define BASE_ENV_THREAD_H

#include <pthread.h>
#include <stdbool.h>

/* Returns false if the thread cannot be created. It blocks the signals that the main loop handles,
 * but not faults: the kernel would end the process without calling their handlers. */
bool env_thread_create(
    const char *name, void *(*run)(void *data), void *data, pthread_t *out_thread);

/* Give the calling thread a stack on which a handler can report a stack overflow. Returns its
 * memory, or NULL if the thread has one already. env_thread_create() does this itself. */
void *env_thread_add_signal_stack(void);

#endif
