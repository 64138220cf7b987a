/* SPDX-License-Identifier: Apache-2.0 */
#include "base/env_task.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/env_thread.h"

struct env_task {
    pthread_t thread;
};

struct env_task *env_task_start(const char *name, void *(*run)(void *data), void *data)
{
    struct env_task *task = malloc(sizeof *task);

    if (task != NULL && env_thread_create(name, run, data, &task->thread)) {
        return task;
    }
    free(task);
    (void)run(data);
    return NULL;
}

void env_task_join(struct env_task **task)
{
    if (*task != NULL) {
        CHECK(pthread_join((*task)->thread, NULL) == 0);
        free(*task);
        *task = NULL;
    }
}
