/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volumes/volume_workers.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"

enum { IDLE_MAX = 8 };

/* The jobs of one key. It exists while it has some. */
struct queue {
    struct list link;
    struct volume_workers *owner;
    struct list jobs;          /* Those that wait. */
    struct env_job *running;   /* Or NULL. */
    struct env_worker *worker; /* Of the running job. */
    struct env_job job;        /* Wraps the running job. */
    char key[];
};

struct volume_workers {
    struct env *env;
    struct list queues;
    struct env_worker *idle[IDLE_MAX];
    size_t idle_count;
    size_t count; /* Of all threads; at least 1, so that every job runs in the end. */
    bool is_ending;
};

static struct env_worker *take_worker(struct volume_workers *self)
{
    struct env_worker *worker;

    if (self->idle_count > 0) {
        return self->idle[--self->idle_count];
    }
    if (self->count == VOLUME_WORKERS_MAX ||
        env_worker_create(self->env, "volume", &worker) != ERR_OK) {
        return NULL;
    }
    self->count++;
    return worker;
}

static void take_job(struct queue *queue)
{
    queue->running = LIST_ITEM(list_pop_front(&queue->jobs), struct env_job, link);
}

static void start_jobs(struct volume_workers *self)
{
    for (struct list *link = self->queues.next; link != &self->queues && !self->is_ending;
         link = link->next) {
        struct queue *queue = LIST_ITEM(link, struct queue, link);

        if (queue->running != NULL) {
            continue;
        }
        queue->worker = take_worker(self);
        if (queue->worker == NULL) {
            return;
        }
        take_job(queue);
        env_worker_submit(queue->worker, &queue->job);
    }
}

static void run_job(struct env_job *job)
{
    struct env_job *running = LIST_ITEM(job, struct queue, job)->running;

    running->run(running);
}

static void on_job_done(struct env_job *job)
{
    struct queue *queue = LIST_ITEM(job, struct queue, job);
    struct volume_workers *self = queue->owner;
    struct env_job *done = queue->running;

    if (queue->worker != NULL && self->idle_count < IDLE_MAX) {
        self->idle[self->idle_count++] = queue->worker;
    } else if (queue->worker != NULL) {
        env_worker_destroy(&queue->worker);
        self->count--;
    }
    queue->worker = NULL;
    queue->running = NULL;
    list_remove(&queue->link);
    if (list_is_empty(&queue->jobs)) {
        free(queue);
    } else {
        list_push_back(&self->queues, &queue->link);
    }
    start_jobs(self);
    done->on_done(done);
}

enum err volume_workers_create(struct env *env, struct volume_workers **out_workers)
{
    struct volume_workers *self = calloc(1, sizeof *self);
    enum err err;

    CHECK(self != NULL);
    err = env_worker_create(env, "volume", &self->idle[0]);
    if (err != ERR_OK) {
        free(self);
        return err;
    }
    self->env = env;
    self->count = self->idle_count = 1;
    list_init(&self->queues);
    *out_workers = self;
    return ERR_OK;
}

void volume_workers_destroy(struct volume_workers **workers)
{
    struct volume_workers *self = *workers;

    if (self == NULL) {
        return;
    }
    self->is_ending = true;
    while (!list_is_empty(&self->queues)) {
        struct queue *queue = LIST_ITEM(self->queues.next, struct queue, link);
        struct env_worker *worker = queue->worker;

        if (worker != NULL) {
            queue->worker = NULL;
            env_worker_destroy(&worker);
        } else {
            take_job(queue);
            run_job(&queue->job);
            on_job_done(&queue->job);
        }
    }
    for (size_t i = 0; i < self->idle_count; i++) {
        env_worker_destroy(&self->idle[i]);
    }
    free(self);
    *workers = NULL;
}

static struct queue *queue_of(struct volume_workers *self, const char *key)
{
    size_t size = strlen(key) + 1;
    struct queue *queue;

    for (struct list *link = self->queues.next; link != &self->queues; link = link->next) {
        queue = LIST_ITEM(link, struct queue, link);
        if (strcmp(queue->key, key) == 0) {
            return queue;
        }
    }
    queue = calloc(1, sizeof *queue + size);
    CHECK(queue != NULL);
    queue->owner = self;
    queue->job = (struct env_job){.run = run_job, .on_done = on_job_done};
    memcpy(queue->key, key, size);
    list_init(&queue->jobs);
    list_push_back(&self->queues, &queue->link);
    return queue;
}

void volume_workers_submit(struct volume_workers *workers, const char *key, struct env_job *job)
{
    list_push_back(&queue_of(workers, key)->jobs, &job->link);
    start_jobs(workers);
}
