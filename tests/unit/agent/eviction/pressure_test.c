/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/eviction/pressure.h"

#include "unit/unit.h"

#define GI (INT64_C(1) << 30)

static const struct host_load plenty = {.memory = {.size = 4 * GI, .free = 2 * GI},
    .disk = {.size = 100 * GI, .free = 50 * GI},
    .inodes = {.size = 1000, .free = 500},
    .pids = {.size = 1000, .free = 900},
    .soft.transition_ms = 10000};

TEST(pressure_starts_at_once_and_clears_after_a_delay)
{
    struct pressure pressure = {0};
    struct host_load load = plenty;

    assert_false(pressure_update(&pressure, &load, 1000));
    load.memory.free = 99 << 20;
    assert_true(pressure_update(&pressure, &load, 2000));
    assert_true(pressure.is_short[PRESSURE_MEMORY]);
    assert_false(pressure.is_short[PRESSURE_DISK]);
    load.memory.free = 101 << 20;
    assert_false(pressure_update(&pressure, &load, 3000));
    load.memory.free = 99 << 20; /* Pressure returns, which restarts the recovery period. */
    assert_false(pressure_update(&pressure, &load, 12000));
    load.memory.free = 101 << 20;
    assert_false(pressure_update(&pressure, &load, 13000));
    assert_false(pressure_update(&pressure, &load, 22000));
    assert_true(pressure_update(&pressure, &load, 23000));
    assert_false(pressure.is_short[PRESSURE_MEMORY]);
}

TEST(disk_pressure_covers_bytes_and_inodes)
{
    struct pressure pressure = {0};
    struct host_load load = plenty;

    load.disk.free = 10 * GI;
    assert_false(pressure_update(&pressure, &load, 1));
    load.disk.free--;
    assert_true(pressure_update(&pressure, &load, 1));
    pressure = (struct pressure){0};
    load = plenty;
    load.inodes.free = 49;
    assert_true(pressure_update(&pressure, &load, 1));
    assert_true(pressure.is_short[PRESSURE_DISK]);
    load.inodes = (struct host_room){0}; /* Some file systems do not count them. */
    pressure = (struct pressure){0};
    assert_false(pressure_update(&pressure, &load, 1));
    load.pids.free = 49;
    assert_true(pressure_update(&pressure, &load, 1));
    assert_true(pressure.is_short[PRESSURE_PIDS]);
}

TEST(image_gc_uses_a_high_and_a_low_threshold)
{
    struct host_load load = plenty;

    assert_int_equal(pressure_disk_target(&load), 0);
    load.thresholds.disk = (struct host_threshold){.is_set = true, .millipercent = 50000};
    assert_int_equal(pressure_disk_target(&load), 60 * GI);
    load = plenty;
    load.disk.free = 15 * GI;
    assert_int_equal(pressure_disk_target(&load), 0);
    load.disk.free--;
    assert_int_equal(pressure_disk_target(&load), 20 * GI);
    load.inodes.free = 1;
    assert_true(pressure_disk_target(&load) == UINT64_MAX);
}

TEST(a_soft_threshold_evicts_after_an_unbroken_grace_period)
{
    struct pressure pressure = {0};
    struct host_load load = plenty;

    load.soft.thresholds.memory =
        (struct host_threshold){.is_set = true, .amount = GI, .grace_ms = 5000};
    load.memory.free = GI / 2;
    assert_true(pressure_update(&pressure, &load, 1000));
    assert_int_equal(pressure.needs[PRESSURE_MEMORY], PRESSURE_NEEDS_NOTHING);
    load.memory.free = 2 * GI;
    assert_false(pressure_update(&pressure, &load, 3000));
    load.memory.free = GI / 2;
    assert_false(pressure_update(&pressure, &load, 7000));
    assert_int_equal(pressure.needs[PRESSURE_MEMORY], PRESSURE_NEEDS_NOTHING);
    assert_false(pressure_update(&pressure, &load, 12000));
    assert_int_equal(pressure.needs[PRESSURE_MEMORY], PRESSURE_NEEDS_SOFT_EVICTION);
    load.memory.free = 1;
    assert_false(pressure_update(&pressure, &load, 13000));
    assert_int_equal(pressure.needs[PRESSURE_MEMORY], PRESSURE_NEEDS_HARD_EVICTION);
    assert_int_equal(pressure_disk_target(&load), 0);
    load.soft.thresholds.disk = (struct host_threshold){.is_set = true, .amount = 60 * GI};
    assert_true(pressure_disk_target(&load) > (uint64_t)(60 * GI));
}

TEST(a_separate_image_disk_is_pruned_without_evictions)
{
    struct pressure pressure = {0};
    struct host_load load = plenty;

    load.image_disk = (struct host_room){.size = 200 * GI, .free = GI};
    assert_true(pressure_update(&pressure, &load, 1));
    assert_true(pressure.is_short[PRESSURE_DISK]);
    assert_int_equal(pressure.needs[PRESSURE_DISK], PRESSURE_NEEDS_NOTHING);
    assert_int_equal(pressure_disk_target(&load), 40 * GI);
    load.image_disk.free = 100 * GI;
    load.disk.free = 0;
    assert_int_equal(pressure_disk_target(&load), 0);
}

TEST(a_large_disk_far_from_its_threshold_admits_pulls_and_keeps_the_trash)
{
    struct host_load load = plenty;
    uint64_t bytes, inodes;

    load.disk = (struct host_room){.size = 4000 * GI, .free = 30 * GI};
    load.inodes = (struct host_room){.size = 200000000, .free = 11000000};
    assert_int_equal(pressure_trash_target(&load), 600 * GI);
    load.thresholds.disk = (struct host_threshold){.is_set = true, .amount = 10 * GI};
    pressure_pull_reserve(&load, &bytes, &inodes);
    assert_in_range(bytes, 10 * GI + 1, 11 * GI);
    assert_in_range(inodes, 10000001, 10100000);
    assert_int_equal(pressure_trash_target(&load), 0);
    load.disk.free = 10 * GI;
    assert_int_equal(pressure_trash_target(&load), 15 * GI);
    load.thresholds.disk.amount = 0;
    load.disk.free = 0;
    assert_int_equal(pressure_trash_target(&load), GI);
}

TEST(the_space_that_a_pull_may_take_does_not_empty_the_trash)
{
    for (int64_t size = GI / 8; size < 10000 * GI; size *= 4) {
        struct host_load load = {.disk = {.size = size}};
        uint64_t bytes, inodes;

        pressure_pull_reserve(&load, &bytes, &inodes);
        load.disk.free = (int64_t)bytes;
        assert_int_equal(pressure_trash_target(&load), 0);
        load.disk.free = pressure_threshold(PRESSURE_DISK, &load);
        assert_true(pressure_trash_target(&load) > bytes);
    }
}
