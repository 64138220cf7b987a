/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volumes/trash_purge.h"

#include "base/text.h"
#include "server/data_dir.h"
#include "state/level.h"
#include "support/rollback_rig.h"
#include "unit/unit.h"

#define TEXT(...) ((const char *)text_format(&rollback_rig.arena, __VA_ARGS__).base)

enum { VOLUMES = 4, CHECK_MS = 2000 };

static struct trash_purge purge;
static const char *trashed[VOLUMES];

static int setup(void **cmocka_state)
{
    const char *address;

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

static int teardown(void **cmocka_state)
{
    trash_purge_deinit(&purge);
    reclaim_destroy(&purge.reclaim);
    api_client_destroy(&purge.client);
    return rollback_rig_teardown(cmocka_state);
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

TEST_WITH(the_oldest_volumes_go_until_the_pressure_ends, setup, teardown)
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

TEST_WITH(evictions_do_not_wait_for_the_trash_of_another_node, setup, teardown)
{
    purge.node = "other";
    assert_true(step(true));
    assert_false(step(true));
    assert_oldest_are_deleted(0);
}

TEST_WITH(evictions_do_not_wait_for_a_server_that_refuses, setup, teardown)
{
    rollback_rig.api.read_refusal = ERR_FORBIDDEN;
    assert_true(step(true));
    assert_false(step(true));
}

TEST_WITH(volumes_that_a_restore_brought_back_are_kept, setup, teardown)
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
