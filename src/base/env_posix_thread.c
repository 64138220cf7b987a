/* SPDX-License-Identifier: Apache-2.0 */
#include "base/env_posix_thread.h"

#include <errno.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/env_thread.h"

struct env_posix_thread {
    struct env *env;
    pthread_t thread;
    struct env_job stop; /* Ends the loop from inside. */
    sem_t wakeup;        /* Posted once: when it is resumed, or stopped before that. */
    bool is_resumed;
};

static void *run_thread(void *data)
{
    struct env_posix_thread *thread = data;

    while (sem_wait(&thread->wakeup) != 0) {
        CHECK(errno == EINTR);
    }
    if (thread->is_resumed) {
        env_posix_run(thread->env);
    }
    return NULL;
}

enum err env_posix_thread_start_suspended(
    struct env *env, const char *name, struct env_posix_thread **out_thread)
{
    struct env_posix_thread *thread = calloc(1, sizeof *thread);

    if (thread == NULL) {
        return ERR_NO_MEMORY;
    }
    thread->env = env;
    CHECK(sem_init(&thread->wakeup, 0, 0) == 0);
    if (!env_thread_create(name, run_thread, thread, &thread->thread)) {
        CHECK(sem_destroy(&thread->wakeup) == 0);
        free(thread);
        return ERR_TOO_MANY;
    }
    *out_thread = thread;
    return ERR_OK;
}

void env_posix_thread_resume(struct env_posix_thread *thread)
{
    CHECK(!thread->is_resumed);
    thread->is_resumed = true;
    CHECK(sem_post(&thread->wakeup) == 0);
}

enum err env_posix_thread_start(
    struct env *env, const char *name, struct env_posix_thread **out_thread)
{
    enum err err = env_posix_thread_start_suspended(env, name, out_thread);

    if (err == ERR_OK) {
        env_posix_thread_resume(*out_thread);
    }
    return err;
}

static void on_stop_due(struct env_job *job)
{
    env_posix_stop(LIST_ITEM(job, struct env_posix_thread, stop)->env);
}

void env_posix_thread_stop(struct env_posix_thread **pointer)
{
    struct env_posix_thread *thread = *pointer;

    *pointer = NULL;
    if (thread == NULL) {
        return;
    }
    if (thread->is_resumed) {
        thread->stop.on_done = on_stop_due;
        env_post(thread->env, &thread->stop);
    } else {
        CHECK(sem_post(&thread->wakeup) == 0);
    }
    CHECK(pthread_join(thread->thread, NULL) == 0);
    CHECK(sem_destroy(&thread->wakeup) == 0);
    free(thread);
}
