/* SPDX-License-Identifier: Apache-2.0 */
#include "log/replica_repair.h"

#include "base/auto.h"
#include "log/journal_record.h"
#include "sim/replica_rig.h"
#include "unit/unit.h"

static struct replica_rig rig;
static struct rig_server *leader, *damaged, *third;

static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    replica_rig_init(&rig, 3, 0);
    rig_start_all(&rig, 3);
    leader = rig_leader(&rig);
    damaged = &rig.servers[leader->id % 3];
    third = &rig.servers[damaged->id % 3];
    rig_commit_many(leader, 1, 20, 0);
    rig_run_ms(&rig, 200);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    replica_rig_deinit(&rig);
    return 0;
}

static bool is_repaired(void *data)
{
    struct replica_repair_status status = rig_status(data).repair;

    return status.repairs > 0 && !status.is_damaged && !status.lacks_history;
}

/* The offset of the newest record in the first journal file. */
static uint64_t find_newest_record(struct env *env)
{
    AUTO(env_file_close) struct env_file *file = NULL;
    uint8_t header[JOURNAL_RECORD_HEAD] = {0};
    uint64_t at = 0;
    size_t got;

    assert_int_equal(env_file_open(env, "data/journal-00", 0, &file, NULL), ERR_OK);
    do {
        at += JOURNAL_BLOCK;
        assert_int_equal(
            env_file_read(file, at + JOURNAL_BLOCK, header, sizeof header, &got), ERR_OK);
    } while (got == sizeof header && journal_record_head_sequence(header) != 0);
    return at;
}

static void check_flipped_bit(uint64_t offset)
{
    rig_stop(third);
    rig_commit(leader, 99);
    offset += find_newest_record(env_sim_host_env(damaged->host));
    rig_crash(leader, ENV_SIM_POWER_LOST);
    rig_crash(damaged, ENV_SIM_POWER_LOST);
    assert_int_equal(env_sim_host_disk_rot(damaged->host, "data/journal-00", offset), ERR_OK);
    rig_start(damaged, 3);
    rig_start(third, 3);
    rig_run_ms(&rig, 5000);
    assert_true(rig_status(damaged).repair.is_recovering);
    assert_int_equal(rig_status(third).leader_id, 0);

    rig_start(leader, 3);
    rig_wait(&rig, is_repaired, damaged);
    rig_run_ms(&rig, 200);
    for (size_t i = 0; i < 3; i++) {
        assert_int_equal(rig_count(&rig.servers[i], 99), 1);
    }
}

TEST_WITH(a_write_survives_damage_to_its_newest_record, setup, teardown)
{
    check_flipped_bit(JOURNAL_RECORD_HEAD + 20);
}

TEST_WITH(a_write_survives_damage_to_its_record_header, setup, teardown)
{
    check_flipped_bit(20);
}

TEST_WITH(the_scrub_finds_and_replaces_an_old_entry, setup, teardown)
{
    damaged->faults.corrupt_index = 5;
    rig_wait(&rig, is_repaired, damaged);
    assert_int_equal(damaged->faults.corrupt_index, 0);
    assert_int_equal(rig_status(damaged).repair.damages, 1);
}

TEST_WITH(damage_without_an_intact_copy_stays_reported, setup, teardown)
{
    for (size_t i = 0; i < 3; i++) {
        rig.servers[i].faults.corrupt_index = 5;
    }
    rig_run_ms(&rig, 40000);
    assert_true(rig_status(damaged).repair.is_damaged);
    assert_int_equal(rig_status(damaged).repair.damages, 1);
    rig_commit(leader, 99);
    third->faults.corrupt_index = 0;
    rig_wait(&rig, is_repaired, damaged);
}

TEST_WITH(neighbouring_damage_on_two_servers_is_repaired, setup, teardown)
{
    rig_stop(third);
    leader->faults.corrupt_index = 5;
    damaged->faults.corrupt_index = 6;
    rig_wait(&rig, is_repaired, leader);
    rig_wait(&rig, is_repaired, damaged);
    assert_int_equal(leader->faults.corrupt_index + damaged->faults.corrupt_index, 0);
}

TEST_WITH(servers_that_are_all_damaged_repair_each_other_at_the_start, setup, teardown)
{
    rig_run_ms(&rig, 2000);
    for (size_t i = 0; i < 3; i++) {
        rig_stop(&rig.servers[i]);
        rig.servers[i].faults.corrupt_index = 5 + i;
    }
    rig_start_all(&rig, 3);
    for (size_t i = 0; i < 3; i++) {
        rig_wait(&rig, is_repaired, &rig.servers[i]);
    }
    rig_commit(rig_leader(&rig), 99);
    assert_int_equal(rig_length(rig_leader(&rig)), 21);
}

TEST_WITH(a_deleted_archive_is_fetched_without_a_new_leader, setup, teardown)
{
    const struct archive_identity identity = {.server_id = damaged->id};
    uint64_t term = rig_status(leader).term;

    assert_int_equal(store_set_identity(damaged->store, &identity), ERR_OK);
    rig_stop(damaged);
    assert_int_equal(env_path_remove(env_sim_host_env(damaged->host), "data/archive"), ERR_OK);
    rig_start(damaged, 3);
    rig_wait(&rig, is_repaired, damaged);
    assert_int_equal(rig_length(damaged), 20);
    assert_int_equal(rig_status(damaged).term, term);
}

TEST(a_returning_server_repairs_unnoticed_damage_before_it_gets_a_snapshot)
{
    replica_rig_init(&rig, 3, 0);
    for (size_t i = 0; i < 3; i++) {
        rig.servers[i].options.image_entries = rig.servers[i].options.trail_entries = 16;
        rig.servers[i].options.image_pace_ms = 1;
        rig.servers[i].options.scrub_pause_ms = 3600000;
    }
    rig_start_all(&rig, 3);
    leader = rig_leader(&rig);
    damaged = &rig.servers[leader->id % 3];
    third = &rig.servers[damaged->id % 3];
    rig_commit_many(leader, 1, 20, 0);
    for (uint64_t round = 1; round <= 2; round++) {
        rig_run_ms(&rig, 3000);
        rig_stop(third);
        rig_commit_many(leader, 1000 * round, 200, 0);
        rig_run_ms(&rig, 2000);
        leader->faults.corrupt_index = damaged->faults.corrupt_index = 5;
        rig_start(third, 3);
        rig_wait_applied(third, rig_status(leader).applied_index);
        assert_int_equal(leader->faults.corrupt_index, 0);
    }
    replica_rig_deinit(&rig);
}
