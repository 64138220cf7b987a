/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <pthread.h>

#include "base/check.h"
#include "base/env.h"
#include "support/posix_world.h"

enum { JOBS = 2000, THREADS = 4, POSTS = 500 };

struct task {
    struct env_job job;
    struct shared *shared;
    int number;
    int runs;
    int answers;
};

struct shared {
    struct posix_world world;
    struct env_worker *worker;
    pthread_t loop;
    bool is_ending; /* The last jobs run where the worker is destroyed. */
    int ran;        /* Worker's side. */
    int answered;   /* Loop's side. */
    struct task *next;
};

static void run_task(struct env_job *job)
{
    struct task *task = LIST_ITEM(job, struct task, job);

    /* Not cmocka's: it cannot leave another thread. */
    CHECK(task->shared->is_ending || !pthread_equal(pthread_self(), task->shared->loop));
    CHECK(task->shared->ran == task->number);
    task->shared->ran++;
    task->runs++;
}

static void on_task_done(struct env_job *job)
{
    struct task *task = LIST_ITEM(job, struct task, job);

    assert_true(pthread_equal(pthread_self(), task->shared->loop));
    assert_int_equal(task->shared->answered, task->number);
    assert_int_equal(task->runs, 1);
    task->shared->answered++;
    task->answers++;
}

static void shared_init(struct shared *shared)
{
    *shared = (struct shared){.loop = pthread_self()};
    posix_world_init(&shared->world);
    assert_int_equal(
        env_worker_create(shared->world.env, "a rather long name", &shared->worker), ERR_OK);
}

static void shared_deinit(struct shared *shared)
{
    env_worker_destroy(&shared->worker);
    posix_world_deinit(&shared->world);
}

static void submit(struct shared *shared, struct task *tasks, int from, int to)
{
    for (int i = from; i < to; i++) {
        tasks[i] = (struct task){
            .job = {.run = run_task, .on_done = on_task_done}, .shared = shared, .number = i};
        env_worker_submit(shared->worker, &tasks[i].job);
    }
}

static void jobs_run_and_are_answered_in_the_order_of_submission(void **cmocka_state)
{
    static struct task tasks[JOBS];
    struct shared shared;

    (void)cmocka_state;
    shared_init(&shared);
    submit(&shared, tasks, 0, JOBS / 2);
    assert_int_equal(shared.answered, 0);
    posix_world_run_until(&shared.world, &shared.answered, 10);
    submit(&shared, tasks, JOBS / 2, JOBS);
    posix_world_run_until(&shared.world, &shared.answered, JOBS);
    shared_deinit(&shared);
}

static void destroying_a_worker_answers_everything_first(void **cmocka_state)
{
    static struct task tasks[JOBS];
    struct shared shared;

    (void)cmocka_state;
    shared_init(&shared);
    submit(&shared, tasks, 0, JOBS);
    env_worker_destroy(&shared.worker);
    assert_null(shared.worker);
    assert_int_equal(shared.answered, JOBS);
    posix_world_run_for(&shared.world, 2);
    assert_int_equal(shared.answered, JOBS);
    shared_deinit(&shared);
}

static void destroy_when_done(struct env_job *job)
{
    struct task *task = LIST_ITEM(job, struct task, job);

    on_task_done(job);
    env_worker_destroy(&task->shared->worker);
}

static void submit_when_done(struct env_job *job)
{
    struct task *task = LIST_ITEM(job, struct task, job);

    on_task_done(job);
    submit(task->shared, task->shared->next, 2, 3);
}

static void a_worker_may_be_destroyed_by_its_own_job(void **cmocka_state)
{
    static struct task tasks[JOBS];
    struct shared shared;

    (void)cmocka_state;
    shared_init(&shared);
    submit(&shared, tasks, 0, JOBS);
    tasks[3].job.on_done = destroy_when_done;
    posix_world_run_until(&shared.world, &shared.answered, JOBS);
    assert_null(shared.worker);
    shared_deinit(&shared);
}

static void a_job_submitted_while_the_worker_is_destroyed_is_answered_too(void **cmocka_state)
{
    static struct task tasks[3];
    struct shared shared;

    (void)cmocka_state;
    shared_init(&shared);
    shared.next = tasks;
    for (int i = 0; i < 2; i++) {
        tasks[i] = (struct task){
            .job = {.run = run_task, .on_done = i == 0 ? on_task_done : submit_when_done},
            .shared = &shared,
            .number = i};
    }
    env_worker_submit(shared.worker, &tasks[0].job);
    posix_world_run_until(&shared.world, &shared.answered, 1);
    shared.is_ending = true;
    env_worker_submit(shared.worker, &tasks[1].job);
    env_worker_destroy(&shared.worker);
    assert_int_equal(shared.answered, 3);
    shared_deinit(&shared);
}

struct poster {
    struct shared *shared;
    pthread_t thread;
    struct task tasks[POSTS];
    int answered;
};

static void on_posted(struct env_job *job)
{
    struct task *task = LIST_ITEM(job, struct task, job);

    assert_true(pthread_equal(pthread_self(), task->shared->loop));
    task->answers++;
    task->shared->answered++;
}

static void *post_all(void *data)
{
    struct poster *poster = data;

    for (int i = 0; i < POSTS; i++) {
        poster->tasks[i].shared = poster->shared;
        poster->tasks[i].job.on_done = on_posted;
        env_post(poster->shared->world.env, &poster->tasks[i].job);
    }
    return NULL;
}

static void what_several_threads_post_arrives_once_each_on_the_loop(void **cmocka_state)
{
    static struct poster posters[THREADS];
    struct shared shared;

    (void)cmocka_state;
    shared_init(&shared);
    for (int i = 0; i < THREADS; i++) {
        posters[i].shared = &shared;
        assert_int_equal(pthread_create(&posters[i].thread, NULL, post_all, &posters[i]), 0);
    }
    posix_world_run_until(&shared.world, &shared.answered, THREADS * POSTS);
    for (int i = 0; i < THREADS; i++) {
        assert_int_equal(pthread_join(posters[i].thread, NULL), 0);
        for (int k = 0; k < POSTS; k++) {
            assert_int_equal(posters[i].tasks[k].answers, 1);
        }
    }
    shared_deinit(&shared);
}

static void a_post_from_the_loop_is_answered_in_a_later_turn(void **cmocka_state)
{
    struct shared shared;
    struct task task = {.job = {.on_done = on_posted}, .shared = &shared};

    (void)cmocka_state;
    shared_init(&shared);
    env_post(shared.world.env, &task.job);
    assert_int_equal(task.answers, 0);
    posix_world_run_until(&shared.world, &shared.answered, 1);
    shared_deinit(&shared);
}

static void workers_are_bounded(void **cmocka_state)
{
    struct env_worker *workers[1300] = {NULL};
    struct posix_world world;
    enum err err = ERR_OK;
    int count = 0;

    (void)cmocka_state;
    posix_world_init(&world);
    while (err == ERR_OK && count < 1300) {
        err = env_worker_create(world.env, "many", &workers[count]);
        count += err == ERR_OK;
    }
    assert_int_equal(err, ERR_TOO_MANY);
    for (int i = 0; i < count; i++) {
        env_worker_destroy(&workers[i]);
    }
    posix_world_deinit(&world);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(jobs_run_and_are_answered_in_the_order_of_submission),
        cmocka_unit_test(destroying_a_worker_answers_everything_first),
        cmocka_unit_test(a_worker_may_be_destroyed_by_its_own_job),
        cmocka_unit_test(a_job_submitted_while_the_worker_is_destroyed_is_answered_too),
        cmocka_unit_test(what_several_threads_post_arrives_once_each_on_the_loop),
        cmocka_unit_test(a_post_from_the_loop_is_answered_in_a_later_turn),
        cmocka_unit_test(workers_are_bounded),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
