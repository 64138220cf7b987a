/* SPDX-License-Identifier: Apache-2.0 */
#include "log/replica.h"

#include <stdio.h>
#include <stdlib.h>

#include "log/reserve/replica_reserve.h"
#include "sim/replica_rig.h"
#include "unit/unit.h"

enum { WRITES_MAX = 2000, PADDING = 4000 };

static struct replica_rig rig;
static struct rig_proposal proposals[WRITES_MAX];

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    replica_rig_deinit(&rig);
    return 0;
}

static struct rig_server *begin(size_t count, uint64_t journal_size)
{
    struct rig_server *leader;

    replica_rig_init(&rig, count, 0);
    for (size_t i = 0; i < count; i++) {
        rig.servers[i].journal_size = journal_size;
    }
    rig_start_all(&rig, count);
    leader = rig_leader(&rig);
    rig_commit(leader, 1);
    rig_run_ms(&rig, 1000);
    return leader;
}

static void fill_disk(struct rig_server *server, bool is_full)
{
    struct env_sim_disk_options disk = {.latency_min_us = 100, .latency_max_us = 300};

    disk.capacity = is_full ? env_sim_host_disk_used(server->host) : 0;
    env_sim_host_set_disk(server->host, &disk);
    server->faults.write_error = is_full ? ERR_NO_SPACE : ERR_OK;
}

/* Write until a write fails, `count` times at most; returns how many succeeded. */
static unsigned write_some(struct rig_server *server, unsigned count, enum err *out_failure)
{
    for (unsigned i = 0; i < count; i++) {
        *out_failure = rig_propose_sized(server, &proposals[i], 10 + i, PADDING);
        if (*out_failure == ERR_OK) {
            rig_wait_answer(&rig, &proposals[i]);
            *out_failure = proposals[i].result;
        }
        if (*out_failure != ERR_OK) {
            return i;
        }
        rig_run_ms(&rig, 20);
    }
    return count;
}

static enum err read_at(struct rig_server *server, unsigned length_min)
{
    struct rig_read read;

    assert_int_equal(rig_read(server, &read), ERR_OK);
    rig_wait_read(&rig, &read);
    assert_true(read.result != ERR_OK || read.length >= length_min);
    return read.result;
}

TEST_WITH(a_leader_with_a_full_disk_hands_over, NULL, teardown)
{
    struct rig_server *full = begin(3, 1u << 20);
    enum err failure;

    fill_disk(full, true);
    assert_int_equal(write_some(full, 5, &failure), 5);
    rig_run_ms(&rig, 2000);
    assert_true(rig_status(full).is_disk_full);
    assert_ptr_not_equal(rig_leader(&rig), full);
    assert_int_equal(read_at(full, 6), ERR_OK);

    /* Write far more than fits on the full server. The others continue, and it serves no stale
     * reads. */
    assert_int_equal(write_some(full, 400, &failure), 400);
    assert_int_equal(read_at(full, 406), ERR_NO_SPACE);
    assert_int_equal(read_at(rig_leader(&rig), 406), ERR_OK);

    fill_disk(full, false);
    rig_run_ms(&rig, 10000);
    assert_false(rig_status(full).is_disk_full);
    assert_int_equal(read_at(full, 406), ERR_OK);
}

static void assert_reads_survive(size_t count, bool is_burst)
{
    struct rig_server *leader = begin(count, is_burst ? 14u << 20 : 1u << 20);
    enum err failure;
    unsigned written = 0;

    for (size_t i = 0; i < count; i++) {
        fill_disk(&rig.servers[i], true);
    }
    for (unsigned i = 0; is_burst && i < 600; i++) {
        (void)!rig_propose_sized(leader, &proposals[WRITES_MAX - 1 - i], 5000 + i, PADDING);
        rig_run_ms(&rig, i % 10 == 9);
    }
    rig_run_ms(&rig, is_burst ? 12000 : 0);
    written = write_some(leader, 1000, &failure);
    assert_int_equal(failure, ERR_NO_SPACE);
    for (int round = 0; round < 3; round++) {
        for (size_t i = 0; i < count; i++) {
            assert_int_equal(read_at(&rig.servers[i], 1 + written), ERR_OK);
        }
        for (size_t i = 0; i < count; i++) {
            rig_crash(&rig.servers[i], ENV_SIM_POWER_LOST);
        }
        rig_start_all(&rig, count);
        rig_run_ms(&rig, 3000);
    }
    for (size_t i = 0; i < count; i++) {
        fill_disk(&rig.servers[i], false);
    }
    rig_run_ms(&rig, 3000);
    rig_commit(rig_leader(&rig), 2);
}

TEST_WITH(a_lone_server_starts_and_reads_on_a_full_disk, NULL, teardown)
{
    assert_reads_survive(1, false);
}

TEST_WITH(a_cluster_starts_and_reads_on_full_disks, NULL, teardown)
{
    assert_reads_survive(3, false);
}

TEST_WITH(a_cluster_reads_on_full_disks_after_a_burst_of_writes, NULL, teardown)
{
    assert_reads_survive(3, true);
}

static enum write_priority priority;

static enum write_priority prioritize(struct machine *machine, uint32_t kind, struct bytes body)
{
    (void)machine, (void)kind, (void)body;
    return priority;
}

static void use_priorities(size_t count)
{
    static struct machine_ops ops;

    ops = *rig.servers[0].machine->ops;
    ops.prioritize = prioritize;
    for (size_t i = 0; i < count; i++) {
        rig.servers[i].machine->ops = &ops;
    }
}

static void restart_with_priorities(size_t count)
{
    for (size_t i = 0; i < count; i++) {
        rig_crash(&rig.servers[i], ENV_SIM_POWER_LOST);
    }
    rig_start_all(&rig, count);
    use_priorities(count);
    rig_run_ms(&rig, 3000);
}

/* Each priority uses up its part of the reserve, and is then refused at once. */
static void assert_reserve_is_shared(size_t count, size_t full)
{
    enum err failure;

    (void)begin(count, 4U << 20);
    for (size_t i = 0; i < full; i++) {
        fill_disk(&rig.servers[i], true);
    }
    for (priority = WRITE_ORDINARY; priority < WRITE_PRIORITIES; priority++) {
        unsigned written;

        restart_with_priorities(count);
        written = write_some(rig_leader(&rig), 1000, &failure);
        assert_int_equal(failure, ERR_NO_SPACE);
        assert_true(priority == WRITE_ORDINARY || written >= 50);
    }
    restart_with_priorities(count);
    assert_int_equal(read_at(rig_leader(&rig), 100), ERR_OK);
}

TEST_WITH(a_lone_server_keeps_a_reserve_for_each_priority, NULL, teardown)
{
    assert_reserve_is_shared(1, 1);
}

TEST_WITH(a_cluster_keeps_a_reserve_for_each_priority, NULL, teardown)
{
    assert_reserve_is_shared(3, 3);
}

TEST_WITH(a_leader_with_space_respects_the_reserves_of_its_followers, NULL, teardown)
{
    assert_reserve_is_shared(3, 2);
}

/* The third server is killed, or cut off without a reset of its connections. */
static void assert_absent_server_has_no_room(bool is_killed)
{
    struct rig_server *leader = begin(3, 4U << 20);
    struct rig_server *full = &rig.servers[leader->id % 3], *absent = &rig.servers[full->id % 3];
    enum err failure;

    use_priorities(3);
    if (is_killed) {
        rig_crash(absent, ENV_SIM_KILLED);
    } else {
        rig_isolate(absent, true);
    }
    fill_disk(full, true);
    priority = WRITE_ORDINARY;
    (void)write_some(leader, 1000, &failure);
    assert_int_equal(failure, ERR_NO_SPACE);
    priority = WRITE_CLEANUP;
    assert_int_equal(write_some(leader, 50, &failure), 50);

    if (is_killed) {
        rig_start(absent, 3);
    } else {
        rig_isolate(absent, false);
    }
    rig_run_ms(&rig, 5000);
    priority = WRITE_ORDINARY;
    assert_int_equal(write_some(rig_leader(&rig), 300, &failure), 300);
}

TEST_WITH(a_server_that_is_down_does_not_count_as_one_with_room, NULL, teardown)
{
    assert_absent_server_has_no_room(true);
}

TEST_WITH(a_server_that_is_cut_off_does_not_count_as_one_with_room, NULL, teardown)
{
    assert_absent_server_has_no_room(false);
}

TEST_WITH(a_server_whose_disk_hangs_does_not_count_as_one_with_room, NULL, teardown)
{
    struct rig_server *leader = begin(3, 4U << 20);
    struct rig_server *full = &rig.servers[leader->id % 3], *hung = &rig.servers[full->id % 3];
    enum err failure;

    env_sim_host_hang_disk(hung->host, true);
    fill_disk(full, true);
    (void)write_some(leader, 1000, &failure);
    assert_int_equal(failure, ERR_NO_SPACE);
    assert_int_equal(store_lowest_priority(full->store), WRITE_MAINTENANCE);
    env_sim_host_hang_disk(hung->host, false);
}

static unsigned snapshots_refused;
static bool has_snapshot_room;

static enum err append_snapshot(struct archive *archive, struct bytes bytes)
{
    snapshots_refused += !has_snapshot_room;
    return has_snapshot_room ? archive_memory_ops.image_append(archive, bytes) : ERR_NO_SPACE;
}

/* As under a quota, only the failed transfer shows the shortage at first. */
TEST_WITH(a_snapshot_that_did_not_fit_is_rarely_sent_again, NULL, teardown)
{
    struct rig_server *leader, *behind, *third;
    enum err failure;

    replica_rig_init(&rig, 3, 0);
    for (size_t i = 0; i < 3; i++) {
        rig.servers[i].options.image_entries = 50;
        rig.servers[i].options.trail_entries = 20;
        rig.servers[i].options.image_pace_ms = 1;
    }
    rig_start_all(&rig, 3);
    leader = rig_leader(&rig);
    behind = &rig.servers[leader->id % 3];
    third = &rig.servers[behind->id % 3];
    rig_crash(behind, ENV_SIM_KILLED);
    assert_int_equal(write_some(leader, 200, &failure), 200);
    behind->archive_ops.image_append = append_snapshot;
    rig_start(behind, 3);
    rig_run_ms(&rig, 120000);
    assert_in_range(snapshots_refused, 2, 9);
    assert_true(rig_status(behind).is_disk_full);
    assert_int_equal(replica_admission(leader->replica), REPLICA_ADMITS_ALL);
    assert_int_equal(replica_admission(third->replica), REPLICA_ADMITS_UNKNOWN);
    assert_int_equal(read_at(behind, 200), ERR_NO_SPACE);

    /* No byte is sent while the disk is too small for it. */
    snapshots_refused = 0;
    fill_disk(behind, true);
    behind->faults.write_error = ERR_OK;
    rig_run_ms(&rig, 70000);
    assert_int_equal(snapshots_refused, 0);
    fill_disk(behind, false);

    /* Without the third server, a write is refused instead of timing out. */
    rig_crash(third, ENV_SIM_KILLED);
    rig_run_ms(&rig, 100);
    assert_int_equal(write_some(leader, 1, &failure), 0);
    assert_int_equal(failure, ERR_NO_SPACE);
    assert_int_equal(replica_admission(leader->replica), REPLICA_ADMITS_NOTHING);

    has_snapshot_room = true;
    rig_run_ms(&rig, 45000);
    assert_false(rig_status(behind).is_disk_full);
    assert_int_equal(write_some(rig_leader(&rig), 1, &failure), 1);
}

/* No server can create a second write-ahead log file, so only the reserved space is left. */
TEST_WITH(a_new_leader_serves_reads_from_the_reserve, NULL, teardown)
{
    struct rig_server *leader;
    enum err failure;

    replica_rig_init(&rig, 3, 0);
    for (size_t i = 0; i < 3; i++) {
        rig.servers[i].journal_size = 14u << 20;
        rig_start(&rig.servers[i], 3);
        fill_disk(&rig.servers[i], true);
    }
    rig_run_ms(&rig, 3000);
    leader = rig_leader(&rig);
    assert_int_equal(store_room(leader->store, WRITE_ORDINARY), 0);
    assert_int_equal(write_some(leader, 1, &failure), 0);
    rig_crash(leader, ENV_SIM_POWER_LOST);
    rig_run_ms(&rig, 3000);
    assert_int_equal(read_at(&rig.servers[leader->id % 3], 0), ERR_OK);
}
