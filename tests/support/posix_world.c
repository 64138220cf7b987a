/* SPDX-License-Identifier: Apache-2.0 */
#include "support/posix_world.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/check.h"

enum { GUARD_MS = 180000 }; /* Ends a test that hangs, even on a loaded machine. */

static void on_turn_ended(void *data)
{
    struct posix_world *world = data;

    if (world->until != NULL && *world->until >= world->value) {
        env_posix_stop(world->env);
    }
}

static void on_guard_expired(void *data)
{
    struct posix_world *world = data;

    fprintf(stderr, "waited too long: %d of %d\n", *world->until, world->value);
    abort();
}

void posix_world_init(struct posix_world *world)
{
    *world = (struct posix_world){0};
    CHECK(env_posix_create(&world->env) == ERR_OK);
    CHECK(env_turn_create(world->env, on_turn_ended, world, &world->turn) == ERR_OK);
    CHECK(env_timer_create(world->env, on_guard_expired, world, &world->guard) == ERR_OK);
}

void posix_world_deinit(struct posix_world *world)
{
    env_timer_destroy(&world->guard);
    env_turn_destroy(&world->turn);
    env_posix_destroy(&world->env);
}

void posix_world_run_until(struct posix_world *world, const int *counter, int value)
{
    if (*counter >= value) {
        return;
    }
    world->until = counter;
    world->value = value;
    env_timer_start(world->guard, GUARD_MS, 0);
    env_posix_run(world->env);
    env_timer_stop(world->guard);
    world->until = NULL;
}

static void on_delay_ended(void *data)
{
    (*(int *)data)++;
}

void posix_world_run_for(struct posix_world *world, int delay_ms)
{
    struct env_timer *timer;
    int ended = 0;

    CHECK(env_timer_create(world->env, on_delay_ended, &ended, &timer) == ERR_OK);
    env_timer_start(timer, (uint64_t)delay_ms, 0);
    posix_world_run_until(world, &ended, 1);
    env_timer_destroy(&timer);
}
