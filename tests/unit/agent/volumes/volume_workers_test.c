/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volumes/volume_workers.h"

#include <stdio.h>
#include <unistd.h>

#include "support/posix_world.h"
#include "unit/unit.h"

static struct posix_world world;
static struct volume_workers *workers;
static struct env_job jobs[VOLUME_WORKERS_MAX + 2];
static const struct env_job *last;
static int gate[2], done;

static void hang(struct env_job *job)
{
    char byte;

    (void)job;
    (void)!read(gate[0], &byte, 1);
}

static void do_nothing(struct env_job *job)
{
    (void)job;
}

static void on_done(struct env_job *job)
{
    last = job;
    done++;
}

static void submit(int number, int key, void (*run)(struct env_job *job))
{
    char text[16];

    (void)snprintf(text, sizeof text, "%d", key);
    jobs[number] = (struct env_job){.run = run, .on_done = on_done};
    volume_workers_submit(workers, text, &jobs[number]);
}

static int set_up(void **cmocka_state)
{
    (void)cmocka_state;
    done = 0;
    posix_world_init(&world);
    assert_int_equal(volume_workers_create(world.env, &workers), ERR_OK);
    return pipe(gate);
}

static int tear_down(void **cmocka_state)
{
    (void)cmocka_state;
    volume_workers_destroy(&workers);
    posix_world_deinit(&world);
    return close(gate[0]);
}

TEST_WITH(hung_jobs_hold_up_only_their_own_keys, set_up, tear_down)
{
    for (int i = 0; i < 100; i++) {
        submit(i, i, hang);
    }
    submit(100, 0, do_nothing);
    submit(101, 101, do_nothing);
    posix_world_run_until(&world, &done, 1);
    assert_int_equal(done, 1);
    assert_ptr_equal(last, &jobs[101]);
    close(gate[1]);
    posix_world_run_until(&world, &done, 102);
}

TEST_WITH(beyond_the_limit_a_job_gets_the_first_free_thread, set_up, tear_down)
{
    for (int i = 0; i <= VOLUME_WORKERS_MAX; i++) {
        submit(i, i, i < VOLUME_WORKERS_MAX ? hang : do_nothing);
    }
    assert_int_equal(write(gate[1], "", 1), 1);
    posix_world_run_until(&world, &done, 2);
    assert_ptr_equal(last, &jobs[VOLUME_WORKERS_MAX]);
    submit(VOLUME_WORKERS_MAX + 1, 0, do_nothing);
    close(gate[1]);
    volume_workers_destroy(&workers);
    assert_int_equal(done, VOLUME_WORKERS_MAX + 2);
}
