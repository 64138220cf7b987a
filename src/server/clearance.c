/* SPDX-License-Identifier: Apache-2.0 */
#include "server/clearance.h"

#include <stdlib.h>

enum { LINGER_MS = 2000 };

struct clearance {
    struct env_worker *worker;
    struct env_timer *timer;
    struct list views; /* The struct orphan items that await release. */
};

struct orphan {
    struct env_job job;
    struct list link; /* In clearance.views until the job is submitted. */
    struct view *view;
};

static void free_view(struct env_job *job)
{
    view_release(&LIST_ITEM(job, struct orphan, job)->view);
}

static void on_freed(struct env_job *job)
{
    free(LIST_ITEM(job, struct orphan, job));
}

static void on_lingered(void *data)
{
    struct clearance *clearance = data;
    struct list *link;

    while ((link = list_pop_front(&clearance->views)) != NULL) {
        env_worker_submit(clearance->worker, &LIST_ITEM(link, struct orphan, link)->job);
    }
}

enum err clearance_create(struct env *env, struct clearance **out_clearance)
{
    struct clearance *clearance = calloc(1, sizeof *clearance);
    enum err err;

    if (clearance == NULL) {
        return ERR_NO_MEMORY;
    }
    list_init(&clearance->views);
    err = env_worker_create(env, "clearance", &clearance->worker);
    if (err == ERR_OK) {
        err = env_timer_create(env, on_lingered, clearance, &clearance->timer);
    }
    if (err != ERR_OK) {
        clearance_destroy(&clearance);
        return err;
    }
    *out_clearance = clearance;
    return ERR_OK;
}

void clearance_destroy(struct clearance **pointer)
{
    struct clearance *clearance = *pointer;
    struct list *link;

    *pointer = NULL;
    if (clearance == NULL) {
        return;
    }
    env_worker_destroy(&clearance->worker);
    env_timer_destroy(&clearance->timer);
    while ((link = list_pop_front(&clearance->views)) != NULL) {
        struct orphan *orphan = LIST_ITEM(link, struct orphan, link);

        view_unref(orphan->view);
        free(orphan);
    }
    free(clearance);
}

void clearance_take(struct clearance *clearance, struct view *view)
{
    struct orphan *orphan = calloc(1, sizeof *orphan);

    if (orphan == NULL) {
        view_unref(view);
        return;
    }
    orphan->job = (struct env_job){.run = free_view, .on_done = on_freed};
    orphan->view = view;
    list_push_back(&clearance->views, &orphan->link);
    env_timer_start(clearance->timer, LINGER_MS, 0);
}
