/* SPDX-License-Identifier: Apache-2.0 */
#include "log/health/health_monitor.h"

#include "unit/unit.h"

static struct health_monitor monitor;
static struct health_peer peers[2];
static struct health_input input;

static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    monitor = (struct health_monitor){0};
    peers[0] = peers[1] = (struct health_peer){.has_report = true};
    input = (struct health_input){
        .now_ms = 1, .tolerance_ms = 500, .voters = {&peers[0], &peers[1]}, .voters_count = 2};
    health_monitor_step(&monitor, &input);
    return 0;
}

static void run_ms(uint32_t total_ms, uint32_t step_ms)
{
    for (uint32_t ms = 0; ms < total_ms; ms += step_ms) {
        input.now_ms += step_ms;
        peers[0].report_ms = peers[1].report_ms = input.now_ms;
        health_monitor_step(&monitor, &input);
    }
}

TEST_WITH(a_hung_disk_first_gives_up_leadership_and_later_its_clients, setup, NULL)
{
    input.is_flushing = true;
    run_ms(450, 10);
    assert_null(health_monitor_degradation(&monitor));
    run_ms(100, 10);
    assert_non_null(health_monitor_degradation(&monitor));
    assert_int_equal(health_monitor_health(&monitor), MEMBER_HEALTHY);
    run_ms(1000, 10);
    assert_int_equal(health_monitor_health(&monitor), MEMBER_DISK_SLOW);

    input.is_flushing = false;
    run_ms(60000, 10);
    assert_int_equal(health_monitor_health(&monitor), MEMBER_DISK_SLOW);
    assert_true(health_monitor_wants_probe(&monitor));
}

TEST_WITH(one_long_pause_is_neither_stalling_nor_a_slow_disk, setup, NULL)
{
    input.is_flushing = true;
    run_ms(10, 10);
    run_ms(60000, 60000);
    assert_null(health_monitor_degradation(&monitor));
}

TEST_WITH(pauses_count_only_if_the_others_have_none, setup, NULL)
{
    peers[0].report.delays_ms[HEALTH_STALL] = 300;
    run_ms(8000, 400);
    assert_null(health_monitor_degradation(&monitor));
    peers[0].report.delays_ms[HEALTH_STALL] = 10;
    run_ms(4000, 400);
    assert_int_equal(health_monitor_health(&monitor), MEMBER_STALLING);
}

TEST_WITH(a_server_lags_only_behind_a_majority, setup, NULL)
{
    peers[0].report.applied = 9;
    run_ms(10000, 10);
    assert_int_equal(health_monitor_health(&monitor), MEMBER_HEALTHY);
    peers[1].report.applied = 5;
    run_ms(5000, 10);
    assert_int_equal(health_monitor_health(&monitor), MEMBER_LAGGING);
    input.applied = 5;
    run_ms(100, 10);
    assert_int_equal(health_monitor_health(&monitor), MEMBER_HEALTHY);
}

TEST_WITH(timeouts_follow_the_nearest_majority, setup, NULL)
{
    health_monitor_add_rtt(&monitor, &peers[0], 300, input.now_ms);
    peers[0].report.delays_ms[HEALTH_DISK] = 2000;
    assert_int_equal(health_monitor_timeouts(&input).leader_ms, REPLICA_ELECTION_MS);
    assert_true(health_monitor_timeouts(&input).vote_ms < REPLICA_ELECTION_MS);
    peers[1].has_report = false;
    assert_true(health_monitor_timeouts(&input).leader_ms >= REPLICA_ELECTION_MS + 300);
    assert_true(health_monitor_timeouts(&input).vote_ms > 2000 + 300);
}
