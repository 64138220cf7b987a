/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs the state machine against a model of the driver, with pods that come and go, failing calls,
 * lost responses, and restarts of the agent and the driver. The model's state is the oracle.
 */
#include "agent/volumes/csi/volume_life.h"

#include "base/env_sim.h"
#include "support/dice.h"
#include "unit/unit.h"

enum { SEEDS = 300, STEPS = 2000, CALM_STEPS = 20 };

struct world {
    struct env_sim *sim;
    uint64_t now_ms;
    bool has_faults;
    /* The driver and the cluster. */
    bool is_staged, is_in_use, is_driver_down, needs_attachment;
    int64_t bytes, wanted_bytes;
    unsigned waiting, published; /* Pods. */
    bool has_record;             /* On the node's disk. */
    /* The agent's memory. */
    struct volume_life life;
    bool is_requested;
    enum volume_action call;
    uint64_t wake_at_ms;
};

static unsigned actions[VOLUME_ACTIONS];

static bool one_in(struct world *world, uint64_t count)
{
    return env_sim_random(world->sim, count) == 0;
}

static void check_action(struct world *world, enum volume_action action)
{
    assert_true(world->call == VOLUME_DO_NOTHING || world->call == VOLUME_DO_ATTACH);
    actions[action]++;
    world->call = action == VOLUME_DO_DETACH ? VOLUME_DO_NOTHING : action;
    if (action == VOLUME_DO_ATTACH) {
        world->is_in_use = true;
    } else if (action == VOLUME_DO_STAGE) {
        assert_true(world->is_in_use || !world->needs_attachment);
    } else if (action == VOLUME_DO_EXPAND) {
        assert_true(world->is_staged);
    } else {
        assert_int_equal(world->waiting + world->published, 0);
    }
    if (action == VOLUME_DO_DETACH) {
        assert_false(world->is_staged);
        world->is_in_use = false;
        world->life = (struct volume_life){0};
    }
}

static void step(struct world *world, enum volume_action finished, enum csi_outcome outcome)
{
    bool is_growing = world->published > 0 && world->wanted_bytes > world->bytes;
    const struct volume_input input = {.now_ms = world->now_ms,
        .demand = {.is_used = world->waiting + world->published > 0,
            .is_requested = world->is_requested,
            .needs_attachment = world->needs_attachment,
            .resize_bytes = is_growing ? world->wanted_bytes : 0},
        .finished = finished,
        .outcome = outcome};
    struct volume_output output;

    volume_life_step(&world->life, &input, &output);
    world->wake_at_ms = output.wake_at_ms;
    if (output.action != VOLUME_DO_NOTHING) {
        check_action(world, output.action);
    }
    if (volume_life_is_ready(&world->life) && world->waiting > 0) {
        assert_true(world->is_staged);
        world->published += world->waiting;
        world->waiting = 0;
        world->wake_at_ms = world->now_ms;
    }
}

static enum csi_outcome draw_outcome(struct world *world)
{
    if (world->is_driver_down) {
        return CSI_OUTCOME_NOT_SENT;
    }
    if (world->has_faults && one_in(world, 2)) {
        return (enum csi_outcome)(CSI_OUTCOME_UNCERTAIN + env_sim_random(world->sim, 4));
    }
    return CSI_OUTCOME_DONE;
}

/* Let the driver handle the call. An uncertain one may have taken effect. */
static enum csi_outcome serve(struct world *world, enum volume_action call)
{
    enum csi_outcome outcome = draw_outcome(world);
    bool has_effect =
        outcome == CSI_OUTCOME_DONE || (outcome == CSI_OUTCOME_UNCERTAIN && one_in(world, 2));

    if (call == VOLUME_DO_STAGE && outcome != CSI_OUTCOME_NOT_SENT) {
        world->is_staged |= has_effect;
        /* csi_stage() sees the mount, and keeps the record by the same rule. */
        outcome = outcome != CSI_OUTCOME_DONE && world->is_staged ? CSI_OUTCOME_UNCERTAIN : outcome;
        world->has_record =
            world->life.staging == VOLUME_WAS_STAGED || !csi_outcome_is_final_error(outcome);
    } else if (call == VOLUME_DO_UNSTAGE) {
        world->is_staged &= !has_effect;
        world->has_record &= outcome != CSI_OUTCOME_DONE;
    } else if (call == VOLUME_DO_EXPAND && outcome == CSI_OUTCOME_DONE) {
        world->bytes = world->life.resize_bytes;
    }
    return outcome;
}

static void finish_call(struct world *world)
{
    enum volume_action call = world->call;

    if (call != VOLUME_DO_NOTHING) {
        world->call = VOLUME_DO_NOTHING;
        step(world, call, serve(world, call));
    }
}

static void restart_agent(struct world *world)
{
    if (one_in(world, 2)) { /* The call reaches the driver, but the response is lost. */
        bool had_record = world->has_record;

        (void)serve(world, world->call);
        world->has_record |= had_record;
    }
    world->call = VOLUME_DO_NOTHING;
    world->life = (struct volume_life){0};
    world->waiting = 0;
    world->is_requested = false;
    if (world->has_record) {
        volume_life_restore(&world->life);
    }
}

static void pass_time(struct world *world)
{
    if (world->wake_at_ms != 0) {
        world->now_ms = world->wake_at_ms > world->now_ms ? world->wake_at_ms : world->now_ms;
        step(world, VOLUME_DO_NOTHING, CSI_OUTCOME_DONE);
    }
}

static void disturb(struct world *world)
{
    uint64_t choice = env_sim_random(world->sim, 24);

    if (choice < 2) {
        world->waiting++;
        world->is_requested = true;
        volume_life_request_check(&world->life);
    } else if (choice < 6) {
        world->published -= world->published > 0;
        world->waiting -= world->waiting > 0 && one_in(world, 2);
    } else if (choice == 6) {
        restart_agent(world);
    } else if (choice == 7) {
        world->is_driver_down = one_in(world, 3);
    } else if (choice == 8) {
        world->wanted_bytes++;
    } else if (choice == 9 && world->call != VOLUME_DO_ATTACH) {
        world->needs_attachment = !one_in(world, 3);
    } else if (choice < 18) {
        finish_call(world);
        return;
    } else {
        pass_time(world);
        return;
    }
    step(world, VOLUME_DO_NOTHING, CSI_OUTCOME_DONE);
}

/* The machine must get there by its own wake-ups. */
static void settle(struct world *world)
{
    step(world, VOLUME_DO_NOTHING, CSI_OUTCOME_DONE);
    for (int i = 0; i < CALM_STEPS; i++) {
        finish_call(world);
        pass_time(world);
    }
}

TEST(a_volume_is_safe_under_faults_and_recovers_after_them)
{
    for (uint64_t seed = dice_start("volume_life", 1).state, end = seed + SEEDS; seed < end;
         seed++) {
        struct world world = {.now_ms = 1, .has_faults = true, .needs_attachment = true};

        assert_int_equal(env_sim_create(seed, &world.sim), ERR_OK);
        for (int i = 0; i < STEPS; i++) {
            disturb(&world);
        }
        world.has_faults = world.is_driver_down = false;
        world.waiting++;
        world.is_requested = true;
        world.wanted_bytes++;
        settle(&world);
        assert_int_equal(world.waiting, 0);
        assert_int_equal(world.bytes, world.wanted_bytes);
        world.published = 0;
        settle(&world);
        assert_false(world.is_staged || world.is_in_use || world.has_record);
        env_sim_destroy(&world.sim);
    }
    for (enum volume_action action = VOLUME_DO_ATTACH; action < VOLUME_ACTIONS; action++) {
        assert_true(actions[action] > 10 * SEEDS);
    }
}
