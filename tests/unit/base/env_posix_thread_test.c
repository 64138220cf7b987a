/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/env_lazy_post.h"
#include "base/env_posix_thread.h"
#include "support/posix_world.h"

struct errand {
    struct env_job job;
    struct env *home;
    int is_back;
};

static void on_back(struct env_job *job)
{
    LIST_ITEM(job, struct errand, job)->is_back = 1;
}

static void on_there(struct env_job *job)
{
    struct errand *errand = LIST_ITEM(job, struct errand, job);

    job->on_done = on_back;
    env_post(errand->home, job);
}

static void a_job_goes_to_another_thread_and_comes_back(void **cmocka_state)
{
    struct posix_world world;
    struct env *there;
    struct env_posix_thread *thread;
    struct errand errand = {.job = {.on_done = on_there}};
    (void)cmocka_state;

    posix_world_init(&world);
    errand.home = world.env;
    assert_int_equal(env_posix_create(&there), ERR_OK);
    assert_int_equal(env_posix_thread_start(there, "a name that is too long", &thread), ERR_OK);
    env_post(there, &errand.job);
    posix_world_run_until(&world, &errand.is_back, 1);
    env_posix_thread_stop(&thread);
    assert_null(thread);
    env_posix_thread_stop(&thread);
    env_posix_destroy(&there);
    posix_world_deinit(&world);
}

/* The lazy job leaves the loop asleep, and must not keep the next job from waking it. */
static void a_lazy_job_runs_before_the_next_job_that_wakes_the_loop(void **cmocka_state)
{
    struct posix_world world;
    struct env *there;
    struct env_posix_thread *thread;
    (void)cmocka_state;

    posix_world_init(&world);
    assert_int_equal(env_posix_create(&there), ERR_OK);
    assert_int_equal(env_posix_thread_start(there, "there", &thread), ERR_OK);
    for (int i = 0; i < 50; i++) {
        struct errand lazy = {.job = {.on_done = on_there}, .home = world.env}, eager = lazy;

        env_lazy_post(there, &lazy.job);
        env_post(there, &eager.job);
        posix_world_run_until(&world, &eager.is_back, 1);
        assert_true(lazy.is_back);
    }
    env_posix_thread_stop(&thread);
    env_posix_destroy(&there);
    posix_world_deinit(&world);
}

static void on_expired(void *data)
{
    *(bool *)data = true;
}

static bool runs_its_loop(bool is_resumed)
{
    struct env *env;
    struct env_timer *timer;
    struct env_posix_thread *thread;
    bool has_run = false;

    assert_int_equal(env_posix_create(&env), ERR_OK);
    assert_int_equal(env_timer_create(env, on_expired, &has_run, &timer), ERR_OK);
    env_timer_start(timer, 0, 0);
    assert_int_equal(env_posix_thread_start_suspended(env, "suspended", &thread), ERR_OK);
    if (is_resumed) {
        env_posix_thread_resume(thread);
    }
    env_posix_thread_stop(&thread);
    env_timer_destroy(&timer);
    env_posix_destroy(&env);
    return has_run;
}

static void a_suspended_thread_runs_only_if_resumed(void **cmocka_state)
{
    (void)cmocka_state;

    assert_false(runs_its_loop(false));
    assert_true(runs_its_loop(true));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_job_goes_to_another_thread_and_comes_back),
        cmocka_unit_test(a_lazy_job_runs_before_the_next_job_that_wakes_the_loop),
        cmocka_unit_test(a_suspended_thread_runs_only_if_resumed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
