/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volumes/trash_purge.h"

#include "base/auto.h"
#include "base/text.h"
#include "server/data_dir.h"
#include "state/level.h"
#include "support/rollback_rig.h"
#include "support/trace_record.h"
#include "unit/agent/tmpfs_rig.h"

#define TEXT(...) ((const char *)text_format(&rollback_rig.arena, __VA_ARGS__).base)

enum { VOLUMES = 4, CHECK_MS = 2000 };

static struct trash_purge purge;
static const char *trashed[VOLUMES];

static int setup_trash(void **cmocka_state)
{
    const char *address;

    (void)setup(cmocka_state);
    (void)rollback_rig_setup(cmocka_state);
    api_rig_put_level(&rollback_rig.api, LEVEL_CLUSTER, "test", LEVEL_NEWEST);
    rollback_rig_create_set(VOLUMES, "");
    rollback_rig_settle();
    rollback_rig_delete("statefulsets/db");
    for (int i = 0; i < VOLUMES; i++) {
        trashed[i] = TEXT("trashedvolumes%s", strchr(rollback_rig_volume(TEXT("d-db-%d", i)), '/'));
        rollback_rig_delete(TEXT("pvc/d-db-%d", i));
        rollback_rig_settle();
        api_rig_run_for(&rollback_rig.api, 5 * CHECK_MS);
    }
    address = front_address(rollback_rig.api.front);
    purge =
        (struct trash_purge){.env = rollback_rig.api.world.env, .node = "n", .data_dir = "/data"};
    assert_int_equal(
        api_client_create(
            &(struct api_client_options){
                .env = purge.env, .agent = "test", .addresses = &address, .addresses_count = 1},
            &purge.client),
        ERR_OK);
    assert_int_equal(reclaim_create(purge.env, purge.client, "/data", &purge.reclaim), ERR_OK);
    return 0;
}

static int teardown_trash(void **cmocka_state)
{
    trash_purge_deinit(&purge);
    reclaim_destroy(&purge.reclaim);
    api_client_destroy(&purge.client);
    (void)rollback_rig_teardown(cmocka_state);
    return teardown(cmocka_state);
}

static bool step(bool has_pressure)
{
    bool waits = trash_purge_step(&purge, has_pressure);

    api_rig_run_for(&rollback_rig.api, CHECK_MS);
    return waits;
}

static void assert_oldest_are_deleted(int count)
{
    for (int i = 0; i < VOLUMES; i++) {
        assert_int_equal(
            rollback_rig_field(trashed[i], "metadata.deletionTimestamp")[0] != '\0', i < count);
    }
}

TEST_WITH(the_oldest_volumes_go_until_the_pressure_ends, setup_trash, teardown_trash)
{
    assert_false(step(false));
    assert_oldest_are_deleted(0);
    assert_true(step(true));
    assert_true(step(true));
    assert_oldest_are_deleted(1);
    assert_true(step(true));
    assert_false(step(false));
    assert_false(step(false));
    assert_oldest_are_deleted(3);
}

TEST_WITH(evictions_do_not_wait_for_the_trash_of_another_node, setup_trash, teardown_trash)
{
    purge.node = "other";
    assert_true(step(true));
    assert_false(step(true));
    assert_oldest_are_deleted(0);
}

TEST_WITH(evictions_do_not_wait_for_a_server_that_refuses, setup_trash, teardown_trash)
{
    rollback_rig.api.read_refusal = ERR_FORBIDDEN;
    assert_true(step(true));
    assert_false(step(true));
}

TEST_WITH(volumes_that_a_restore_brought_back_are_kept, setup_trash, teardown_trash)
{
    const char *number = TEXT("%lld\n", (long long)env_wall_ms(purge.env));

    assert_int_equal(data_dir_make(purge.env, "/data", NULL), ERR_OK);
    assert_int_equal(
        data_dir_write(purge.env, "/data", DATA_FILE_INCARNATION, bytes_of_string(number), NULL),
        ERR_OK);
    assert_true(step(true));
    assert_false(step(true));
    assert_oldest_are_deleted(0);
}

TEST_WITH(evictions_wait_for_a_minute_at_most, setup_trash, teardown_trash)
{
    assert_true(trash_purge_step(&purge, true));
    assert_true(step(true)); /* The first request is still in flight. */
    assert_oldest_are_deleted(1);
    api_rig_run_for(&rollback_rig.api, 60000);
    assert_false(step(true));
}

TEST_WITH(an_empty_trash_is_not_listed_again_at_once, setup_trash, teardown_trash)
{
    purge.node = "other";
    assert_true(step(true));
    purge.node = "n";
    assert_false(step(true));
    assert_oldest_are_deleted(0);
    api_rig_run_for(&rollback_rig.api, 10000);
    (void)step(true);
    assert_oldest_are_deleted(1);
}

TEST_WITH(a_trash_on_its_own_disk_frees_nothing, setup_trash, teardown_trash)
{
    purge.data_dir = tmpfs_root;
    make_tmpfs("persistent");
    assert_false(step(true));
    assert_oldest_are_deleted(0);
}

TEST_WITH(restored_volumes_are_not_deleted, setup_trash, teardown_trash)
{
    const char *number = TEXT("%lld\n", (long long)env_wall_ms(purge.env));

    assert_int_equal(env_dir_make(purge.env, "/tmp"), ERR_OK);
    assert_int_equal(data_dir_make(purge.env, tmpfs_root, NULL), ERR_OK);
    assert_int_equal(
        data_dir_write(purge.env, tmpfs_root, DATA_FILE_INCARNATION, bytes_of_string(number), NULL),
        ERR_OK);
    purge.data_dir = tmpfs_root;
    (void)step(true);
    assert_oldest_are_deleted(0);
}

TEST_WITH(only_failures_are_logged_and_a_failed_listing_only_once, setup_trash, teardown_trash)
{
    AUTO(trace_record_stop) struct buffer lines = {0};

    trace_record_start(&lines);
    assert_true(step(true));
    assert_int_equal(trace_record_count(&lines, "cannot"), 0);
    assert_false(step(false));
    rollback_rig.api.propose_refusal = ERR_FORBIDDEN;
    assert_true(step(true));
    assert_int_equal(trace_record_count(&lines, "cannot delete"), 1);
    rollback_rig.api.read_refusal = ERR_FORBIDDEN;
    for (int i = 0; i < 10; i++) {
        (void)step(true);
    }
    assert_int_equal(trace_record_count(&lines, "cannot list"), 1);
}

static void begin_reclaim_round(void)
{
    reclaim_start_round(purge.reclaim);
    while (reclaim_is_idle(purge.reclaim)) {
        assert_true(env_sim_step(rollback_rig.api.sim));
    }
}

TEST_WITH(a_reclaim_round_delays_no_first_pass_and_no_offline_eviction, setup_trash, teardown_trash)
{
    assert_int_equal(env_dir_make(purge.env, "/data"), ERR_OK);
    assert_int_equal(env_dir_make(purge.env, "/data/persistent"), ERR_OK);
    assert_int_equal(env_dir_make(purge.env, "/data/persistent/unknown"), ERR_OK);
    begin_reclaim_round();
    assert_true(step(true));
    assert_oldest_are_deleted(1);
    assert_false(step(false));
    rollback_rig.api.read_refusal = ERR_FORBIDDEN;
    assert_true(step(true));
    begin_reclaim_round();
    assert_false(step(true));
}
