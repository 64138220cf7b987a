/* SPDX-License-Identifier: Apache-2.0 */
#include "base/env_posix_impl.h"

#include <stdatomic.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/env_thread.h"

struct env_worker {
    struct env_handle handle;
    struct env_posix *world;
    pthread_t thread;
    struct list link;       /* In env_posix.workers. */
    struct list answers;    /* Jobs whose on_done is due; loop thread. */
    pthread_mutex_t mutex;  /* Guards what follows. */
    pthread_cond_t changed; /* Something was submitted, or is_ending. */
    struct list submitted;  /* Jobs to run. */
    struct list done;       /* Jobs that ran. */
    bool is_ending;
    atomic_bool
        has_done; /* `done` is not empty. Read without the mutex, as most workers are idle. */
};

/* Move everything from `from` to the end of `to`. */
static void move_all(struct list *to, struct list *from)
{
    if (list_is_empty(from)) {
        return;
    }
    from->next->prev = to->prev;
    to->prev->next = from->next;
    from->prev->next = to;
    to->prev = from->prev;
    list_init(from);
}

static struct env_job *next_submitted(struct env_worker *worker)
{
    struct list *link;

    CHECK(pthread_mutex_lock(&worker->mutex) == 0);
    while (list_is_empty(&worker->submitted) && !worker->is_ending) {
        CHECK(pthread_cond_wait(&worker->changed, &worker->mutex) == 0);
    }
    link = list_pop_front(&worker->submitted);
    CHECK(pthread_mutex_unlock(&worker->mutex) == 0);
    return link == NULL ? NULL : LIST_ITEM(link, struct env_job, link);
}

static void *run_worker(void *data)
{
    struct env_worker *worker = data;
    struct env_job *job;

    for (job = next_submitted(worker); job != NULL; job = next_submitted(worker)) {
        bool is_first;

        job->run(job);
        CHECK(pthread_mutex_lock(&worker->mutex) == 0);
        is_first = list_is_empty(&worker->done);
        list_push_back(&worker->done, &job->link);
        atomic_store(&worker->has_done, true);
        CHECK(pthread_mutex_unlock(&worker->mutex) == 0);
        if (is_first) {
            env_posix_wake(worker->world);
        }
    }
    return NULL;
}

enum err env_posix_worker_create(struct env *env, const char *name, struct env_worker **out_worker)
{
    struct env_posix *world = env_posix_of(env);
    struct env_worker *worker;

    if (world->workers_count == ENV_POSIX_WORKERS_MAX) {
        return ERR_TOO_MANY;
    }
    worker = calloc(1, sizeof *worker);
    if (worker == NULL) {
        return ERR_NO_MEMORY;
    }
    worker->handle.ops = &env_posix_ops;
    worker->world = world;
    list_init(&worker->answers);
    list_init(&worker->submitted);
    list_init(&worker->done);
    CHECK(pthread_mutex_init(&worker->mutex, NULL) == 0);
    CHECK(pthread_cond_init(&worker->changed, NULL) == 0);
    if (!env_thread_create(name, run_worker, worker, &worker->thread)) {
        CHECK(pthread_cond_destroy(&worker->changed) == 0);
        CHECK(pthread_mutex_destroy(&worker->mutex) == 0);
        free(worker);
        return ERR_TOO_MANY;
    }
    list_push_back(&world->workers, &worker->link);
    world->workers_count++;
    world->handles_count++;
    *out_worker = worker;
    return ERR_OK;
}

void env_posix_worker_submit(struct env_worker *worker, struct env_job *job)
{
    CHECK(pthread_mutex_lock(&worker->mutex) == 0);
    list_push_back(&worker->submitted, &job->link);
    CHECK(pthread_mutex_unlock(&worker->mutex) == 0);
    CHECK(pthread_cond_signal(&worker->changed) == 0);
}

static void collect(struct env_worker *worker)
{
    if (!atomic_load(&worker->has_done)) {
        return;
    }
    CHECK(pthread_mutex_lock(&worker->mutex) == 0);
    move_all(&worker->answers, &worker->done);
    atomic_store(&worker->has_done, false);
    CHECK(pthread_mutex_unlock(&worker->mutex) == 0);
}

static void answer(struct env_posix *world, struct list *link)
{
    struct env_job *job = LIST_ITEM(link, struct env_job, link);

    world->has_happened = true;
    job->on_done(job);
}

/* The next job due, taken out; NULL where none is. */
static struct list *next_answer(struct env_posix *world)
{
    for (struct list *link = world->workers.next; link != &world->workers; link = link->next) {
        struct list *found = list_pop_front(&LIST_ITEM(link, struct env_worker, link)->answers);

        if (found != NULL) {
            return found;
        }
    }
    return list_pop_front(&world->answers);
}

/* Any callback may destroy any worker, so nothing is remembered from one job to the next. */
void env_posix_answer_jobs(struct env_posix *world)
{
    for (struct list *link = world->workers.next; link != &world->workers; link = link->next) {
        collect(LIST_ITEM(link, struct env_worker, link));
    }
    CHECK(pthread_mutex_lock(&world->mutex) == 0);
    move_all(&world->answers, &world->posted);
    CHECK(pthread_mutex_unlock(&world->mutex) == 0);
    for (struct list *link = next_answer(world); link != NULL; link = next_answer(world)) {
        answer(world, link);
    }
}

/* A job that is answered here may submit another one; that one is run and answered, too. */
static void finish(struct env_worker *worker)
{
    CHECK(pthread_mutex_lock(&worker->mutex) == 0);
    worker->is_ending = true;
    CHECK(pthread_mutex_unlock(&worker->mutex) == 0);
    CHECK(pthread_cond_signal(&worker->changed) == 0);
    CHECK(pthread_join(worker->thread, NULL) == 0);
    for (;;) {
        struct list *link;

        collect(worker);
        link = list_pop_front(&worker->answers);
        if (link != NULL) {
            answer(worker->world, link);
            continue;
        }
        link = list_pop_front(&worker->submitted);
        if (link == NULL) {
            return;
        }
        LIST_ITEM(link, struct env_job, link)->run(LIST_ITEM(link, struct env_job, link));
        list_push_back(&worker->answers, link);
    }
}

void env_posix_worker_destroy(struct env_worker *worker)
{
    struct env_posix *world = worker->world;

    finish(worker);
    list_remove(&worker->link);
    world->workers_count--;
    world->handles_count--;
    CHECK(pthread_cond_destroy(&worker->changed) == 0);
    CHECK(pthread_mutex_destroy(&worker->mutex) == 0);
    free(worker);
}

/* Returns whether the loop sleeps. */
static bool enqueue(struct env_posix *world, struct env_job *job)
{
    bool is_asleep;

    CHECK(pthread_mutex_lock(&world->mutex) == 0);
    list_push_back(&world->posted, &job->link);
    world->has_news = true;
    is_asleep = world->is_asleep;
    CHECK(pthread_mutex_unlock(&world->mutex) == 0);
    return is_asleep;
}

void env_posix_post(struct env *env, struct env_job *job)
{
    struct env_posix *world = env_posix_of(env);

    if (enqueue(world, job)) {
        env_posix_wake(world);
    }
}

void env_posix_lazy_post(struct env *env, struct env_job *job)
{
    (void)enqueue(env_posix_of(env), job);
}
