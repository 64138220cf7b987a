/* SPDX-License-Identifier: Apache-2.0 */
#include "base/env.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/env_posix.h"
#include "base/env_sim.h"

/* Both worlds at once: what is true here is true whoever stands behind the interface. */
struct worlds {
    struct env *posix;
    struct env_sim *sim;
    struct env *envs[2];
};

static void worlds_init(struct worlds *worlds)
{
    assert_int_equal(env_posix_create(&worlds->posix), ERR_OK);
    assert_int_equal(env_sim_create(1, &worlds->sim), ERR_OK);
    worlds->envs[0] = worlds->posix;
    worlds->envs[1] = env_sim_host_env(env_sim_host_create(worlds->sim, "a"));
}

static void worlds_deinit(struct worlds *worlds)
{
    env_sim_destroy(&worlds->sim);
    env_posix_destroy(&worlds->posix);
    assert_null(worlds->posix);
}

static void destroying_nothing_is_harmless(void **cmocka_state)
{
    struct env_timer *timer = NULL;
    struct env_turn *turn = NULL;
    struct env_worker *worker = NULL;
    struct env_listener *listener = NULL;
    struct env_stream *stream = NULL;
    struct env_file *file = NULL;
    struct env_process *process = NULL;

    (void)cmocka_state;
    env_timer_destroy(&timer);
    env_turn_destroy(&turn);
    env_worker_destroy(&worker);
    env_listener_destroy(&listener);
    env_stream_destroy(&stream);
    env_file_close(&file);
    env_process_destroy(&process);
    assert_true(timer == NULL && turn == NULL && worker == NULL && listener == NULL);
    assert_true(stream == NULL && file == NULL && process == NULL);
}

static void on_call(void *data)
{
    (*(int *)data)++;
}

static void on_connected(void *data, enum err result)
{
    (void)result;
    on_call(data);
}

static void on_accepted(void *data, struct env_stream *stream)
{
    (void)stream;
    on_call(data);
}

static void on_job(struct env_job *job)
{
    (void)job;
}

static void handles_of_either_world_are_found_by_what_they_begin_with(void **cmocka_state)
{
    struct worlds worlds;

    (void)cmocka_state;
    worlds_init(&worlds);
    for (int i = 0; i < 2; i++) {
        struct env_job job = {.run = on_job, .on_done = on_job};
        struct env_listener *listener;
        struct env_worker *worker;
        struct env_stream *stream;
        struct env_timer *timer;
        struct env_turn *turn;
        int calls = 0;

        assert_int_equal(env_timer_create(worlds.envs[i], on_call, &calls, &timer), ERR_OK);
        assert_int_equal(env_turn_create(worlds.envs[i], on_call, &calls, &turn), ERR_OK);
        assert_int_equal(env_worker_create(worlds.envs[i], "w", &worker), ERR_OK);
        assert_int_equal(
            env_listen(worlds.envs[i], "127.0.0.1:0", on_accepted, &calls, &listener, NULL),
            ERR_OK);
        assert_int_equal(env_connect(worlds.envs[i], env_listener_address(listener), on_connected,
                             &calls, &stream, NULL),
            ERR_OK);
        env_timer_start(timer, 0, 0);
        env_worker_submit(worker, &job);
        env_timer_destroy(&timer);
        env_turn_destroy(&turn);
        env_worker_destroy(&worker);
        env_stream_destroy(&stream);
        env_listener_destroy(&listener);
        assert_null(timer);
        assert_null(turn);
        assert_null(worker);
        assert_null(stream);
        assert_null(listener);
        /* None of them may call before the loop has turned, nor after it is destroyed. */
        assert_int_equal(calls, 0);
    }
    worlds_deinit(&worlds);
}

static void milliseconds_are_those_of_the_nanoseconds(void **cmocka_state)
{
    struct worlds worlds;

    (void)cmocka_state;
    worlds_init(&worlds);
    for (int i = 0; i < 2; i++) {
        uint64_t before = env_now_ns(worlds.envs[i]) / 1000000;
        uint64_t between = env_now_ms(worlds.envs[i]);

        assert_in_range(between, before, env_now_ns(worlds.envs[i]) / 1000000);
    }
    worlds_deinit(&worlds);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(destroying_nothing_is_harmless),
        cmocka_unit_test(handles_of_either_world_are_found_by_what_they_begin_with),
        cmocka_unit_test(milliseconds_are_those_of_the_nanoseconds),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
