/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "api/core.h"
#include "api/core_subscriber.h"
#include "base/env_ops.h"
#include "state/command.h"
#include "state/state.h"
#include "support/posix_world.h"

/* A state to which puts are applied, one after the other. */
static void put(struct state *state, const char *name, struct change_list *changes)
{
    static const uint8_t uid[OBJECT_UID_SIZE] = {1};
    static const uint8_t body[] = {0x80};
    struct operation operation = {.kind = OPERATION_PUT,
        .key = object_key_of("", "configmaps", "one", name),
        .uid = uid,
        .payload = bytes_of(body, sizeof body)};
    struct view_stat stat = state_stat(state);
    struct state_entry entry = {
        .index = stat.index + 1, .first_revision = stat.revision + 1, .operations = 1};
    struct buffer command;
    uint32_t failed;

    buffer_init(&command, 1 << 16);
    assert_int_equal(command_encode(&operation, 1, &command), ERR_OK);
    entry.body = buffer_bytes(&command);
    assert_int_equal(state_apply(state, &entry, changes, &failed), ERR_OK);
    buffer_deinit(&command);
}

struct bench {
    struct posix_world world;
    struct state *state;
    struct core *core;
    struct core_write *proposed;
    enum err refusal;
    int writes_done;
    int reads_done;
    int batches;
    uint64_t last_revision, lagging_revision;
    bool is_alone;
};

static struct bench bench; /* Of the running test. */

static enum err propose(void *data, struct core_write *write)
{
    (void)data;
    bench.proposed = write;
    return bench.refusal;
}

static enum err ask(void *data, struct core_read *read)
{
    (void)data;
    if (bench.refusal == ERR_OK) {
        core_answered(read, ERR_OK);
    }
    return bench.refusal;
}

static struct view *view_of(void *data)
{
    (void)data;
    return state_view(bench.state);
}

static bool is_alone(void *data)
{
    (void)data;
    return bench.is_alone;
}

static void on_write_done(struct core_write *write)
{
    (void)write;
    bench.writes_done++;
}

static void on_read_done(struct core_read *read)
{
    (void)read;
    bench.reads_done++;
}

static void on_batch(void *data, struct feed_batch *batch)
{
    (void)data;
    bench.batches++;
    bench.last_revision = view_stat(feed_batch_view(batch))->revision;
    feed_batch_unref(batch);
}

static void set_up(void)
{
    static const struct core_ops ops = {
        .propose = propose, .read = ask, .view = view_of, .is_alone = is_alone};

    bench = (struct bench){0};
    posix_world_init(&bench.world);
    bench.state = state_create();
    assert_int_equal(core_create(bench.world.env, &ops, NULL, &bench.core), ERR_OK);
}

static void tear_down(void)
{
    posix_world_run_for(&bench.world, 1);
    core_destroy(&bench.core);
    state_destroy(&bench.state);
    posix_world_deinit(&bench.world);
}

static void writes_and_reads_are_answered_once(void **cmocka_state)
{
    struct core_write write = {.on_done = on_write_done};
    struct core_read read = {.on_done = on_read_done};
    (void)cmocka_state;

    set_up();
    core_write(bench.core, bench.world.env, &write);
    assert_null(bench.proposed);
    posix_world_run_for(&bench.world, 1);
    assert_ptr_equal(bench.proposed, &write);
    assert_int_equal(bench.writes_done, 0);
    core_written(&write, ERR_CONFLICT, true, 7, 9);
    assert_int_equal(bench.writes_done, 0);
    posix_world_run_until(&bench.world, &bench.writes_done, 1);
    assert_int_equal(write.result, ERR_CONFLICT);
    assert_true(write.is_committed);
    assert_int_equal(write.revision, 9);
    core_read(bench.core, bench.world.env, &read);
    posix_world_run_until(&bench.world, &bench.reads_done, 1);
    assert_int_equal(read.result, ERR_OK);
    view_release(&read.view);
    tear_down();
}

static void what_is_refused_is_answered_as_well(void **cmocka_state)
{
    struct core_write write = {.on_done = on_write_done};
    struct core_read read = {.on_done = on_read_done};
    (void)cmocka_state;

    set_up();
    bench.refusal = ERR_TOO_MANY;
    core_write(bench.core, bench.world.env, &write);
    core_read(bench.core, bench.world.env, &read);
    posix_world_run_until(&bench.world, &bench.reads_done, 1);
    assert_int_equal(write.result, ERR_TOO_MANY);
    assert_int_equal(read.result, ERR_TOO_MANY);
    assert_null(read.view);
    core_close(bench.core);
    core_write(bench.core, bench.world.env, &write);
    posix_world_run_until(&bench.world, &bench.writes_done, 2);
    assert_int_equal(write.result, ERR_SHUTDOWN);
    tear_down();
}

static void the_changes_of_a_turn_come_as_one_batch(void **cmocka_state)
{
    struct change_list changes = {0};
    struct view *view;
    (void)cmocka_state;

    set_up();
    view = core_subscribe(bench.core, bench.world.env, on_batch, NULL);
    assert_int_equal(view_stat(view)->revision, 0);
    view_release(&view);
    put(bench.state, "a", &changes);
    core_applied(bench.core, &changes);
    put(bench.state, "b", &changes);
    core_applied(bench.core, &changes);
    posix_world_run_for(&bench.world, 1); /* A turn, in which something happens. */
    posix_world_run_until(&bench.world, &bench.batches, 1);
    assert_int_equal(bench.last_revision, 2);
    assert_int_equal(bench.batches, 1);
    core_reset(bench.core);
    posix_world_run_for(&bench.world, 1);
    posix_world_run_until(&bench.world, &bench.batches, 2);
    change_list_deinit(&changes);
    tear_down();
}

static void who_is_alone_knows_what_is_newest(void **cmocka_state)
{
    struct change_list changes = {0};
    (void)cmocka_state;

    set_up();
    put(bench.state, "a", &changes);
    core_applied(bench.core, &changes);
    posix_world_run_for(&bench.world, 1);
    assert_false(core_is_newest(bench.core, 1));
    bench.is_alone = true;
    posix_world_run_for(&bench.world, 1);
    assert_true(core_is_newest(bench.core, 1));
    assert_false(core_is_newest(bench.core, 0));
    /* At once, not at the end of the turn: the answer may leave before. */
    put(bench.state, "b", &changes);
    core_applied(bench.core, &changes);
    assert_false(core_is_newest(bench.core, 1));
    assert_true(core_is_newest(bench.core, 2));
    core_reset(bench.core);
    assert_false(core_is_newest(bench.core, 2));
    posix_world_run_for(&bench.world, 1);
    assert_true(core_is_newest(bench.core, 2));
    bench.is_alone = false;
    posix_world_run_for(&bench.world, 1);
    assert_false(core_is_newest(bench.core, 2));
    bench.is_alone = true;
    posix_world_run_for(&bench.world, 1);
    core_close(bench.core);
    assert_false(core_is_newest(bench.core, 2));
    change_list_deinit(&changes);
    tear_down();
}

static void on_lagging_batch(void *data, struct feed_batch *batch)
{
    int *resets = data;

    *resets += feed_batch_is_reset(batch);
    bench.lagging_revision = view_stat(feed_batch_view(batch))->revision;
    feed_batch_unref(batch);
}

static void a_busy_front_without_connections_holds_up_no_other(void **cmocka_state)
{
    struct change_list changes = {0};
    struct posix_world busy;
    int resets = 0;
    (void)cmocka_state;

    set_up();
    posix_world_init(&busy);
    view_unref(core_subscribe(bench.core, bench.world.env, on_batch, NULL));
    view_unref(core_subscribe(bench.core, busy.env, on_lagging_batch, &resets));
    core_allow_lag(bench.core, &resets);
    for (int i = 1; i <= 300; i++) {
        put(bench.state, "a", &changes);
        core_applied(bench.core, &changes);
        change_list_clear(&changes);
        posix_world_run_for(&bench.world, 1);
        posix_world_run_until(&bench.world, &bench.batches, i);
    }
    assert_int_equal(bench.lagging_revision, 0);
    while (resets == 0) {
        posix_world_run_for(&busy, 1);
        posix_world_run_for(&bench.world, 1);
    }
    assert_int_equal(bench.lagging_revision, bench.last_revision);
    posix_world_deinit(&busy);
    change_list_deinit(&changes);
    tear_down();
}

static void a_front_without_connections_gets_every_batch(void **cmocka_state)
{
    struct change_list changes = {0};
    struct beacon connections = {0};
    struct posix_world idle;
    int resets = 0;
    (void)cmocka_state;

    set_up();
    posix_world_init(&idle);
    view_unref(core_subscribe(bench.core, bench.world.env, on_batch, NULL));
    view_unref(core_subscribe(bench.core, idle.env, on_lagging_batch, &resets));
    core_set_connections(bench.core, &resets, &connections);
    for (int i = 1; i <= 100; i++) {
        beacon_show(&connections, i % 20 == 0);
        put(bench.state, "a", &changes);
        core_applied(bench.core, &changes);
        change_list_clear(&changes);
        posix_world_run_for(&bench.world, 1);
        posix_world_run_until(&bench.world, &bench.batches, i);
        if (i % 10 == 0) {
            posix_world_run_for(&idle, 1);
            assert_int_equal(bench.lagging_revision, bench.last_revision);
        }
    }
    assert_int_equal(resets, 0);
    posix_world_run_for(&bench.world, 1);
    posix_world_deinit(&idle);
    change_list_deinit(&changes);
    tear_down();
}

/* A thread that counts its wake-ups, and whose jobs run on the core's loop. */
static struct spy {
    struct beacon connections;
    int wake_ups;
    bool accepts; /* A connection arrives while a job is posted. */
} spy;

static void post_with_wake_up(struct env *env, struct env_job *job)
{
    (void)env;
    spy.wake_ups++;
    env_post(bench.world.env, job);
}

static void post_without_wake_up(struct env *env, struct env_job *job)
{
    (void)env;
    beacon_add(&spy.connections, spy.accepts);
    env_post(bench.world.env, job);
}

static int wake_ups_for_a_change(void)
{
    struct change_list changes = {0};

    spy.wake_ups = 0;
    put(bench.state, "a", &changes);
    core_applied(bench.core, &changes);
    change_list_deinit(&changes);
    posix_world_run_for(&bench.world, 1);
    posix_world_run_until(&bench.world, &bench.batches, (int)state_stat(bench.state).revision);
    posix_world_run_for(&bench.world, 1);
    return spy.wake_ups;
}

static void a_batch_wakes_a_front_only_if_it_has_a_connection(void **cmocka_state)
{
    static const struct env_ops ops = {
        .post = post_with_wake_up, .lazy_post = post_without_wake_up};
    struct env home = {.ops = &ops};
    (void)cmocka_state;

    set_up();
    view_unref(core_subscribe(bench.core, &home, on_batch, &spy));
    core_set_connections(bench.core, &spy, &spy.connections);
    assert_int_equal(wake_ups_for_a_change(), 0);
    spy.accepts = true;
    assert_int_equal(wake_ups_for_a_change(), 1);
    assert_int_equal(wake_ups_for_a_change(), 1);
    assert_int_equal(beacon_see(&spy.connections), 1); /* The last batch was not posted lazily. */
    tear_down();
}

/* At shutdown, a front's thread can handle its last batch after the core's loop has stopped. */
static void a_receipt_may_arrive_after_the_core_is_destroyed(void **cmocka_state)
{
    struct change_list changes = {0};
    struct posix_world late;
    (void)cmocka_state;

    set_up();
    posix_world_init(&late);
    view_unref(core_subscribe(bench.core, late.env, on_batch, NULL));
    for (int i = 0; i < 2; i++) {
        put(bench.state, "a", &changes);
        core_applied(bench.core, &changes);
        change_list_clear(&changes);
        posix_world_run_for(&bench.world, 1);
    }
    posix_world_deinit(&late);
    assert_int_equal(bench.batches, 2);
    core_destroy(&bench.core);
    change_list_deinit(&changes);
    tear_down();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(writes_and_reads_are_answered_once),
        cmocka_unit_test(what_is_refused_is_answered_as_well),
        cmocka_unit_test(the_changes_of_a_turn_come_as_one_batch),
        cmocka_unit_test(who_is_alone_knows_what_is_newest),
        cmocka_unit_test(a_busy_front_without_connections_holds_up_no_other),
        cmocka_unit_test(a_front_without_connections_gets_every_batch),
        cmocka_unit_test(a_batch_wakes_a_front_only_if_it_has_a_connection),
        cmocka_unit_test(a_receipt_may_arrive_after_the_core_is_destroyed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
