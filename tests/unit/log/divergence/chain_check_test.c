/* SPDX-License-Identifier: Apache-2.0 */
#include "log/divergence/chain_check.h"

#include <inttypes.h>
#include <stdio.h>

#include "sim/replica_rig.h"
#include "unit/unit.h"

static struct replica_rig rig;
static struct rig_server *const odd = &rig.servers[0];

static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    replica_rig_init(&rig, 3, 0);
    for (size_t i = 0; i < 3; i++) {
        rig.servers[i].options.image_entries = 16;
        rig.servers[i].options.trail_entries = 16;
    }
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    replica_rig_deinit(&rig);
    return 0;
}

/* Server 1 commits `own` entries with a server 2 that then forgets them. Servers 2 and 3 commit
 * `others`. Returns the index of the first of server 1's entries. */
static uint64_t diverge(uint64_t own, uint64_t others)
{
    struct rig_server *second = &rig.servers[1];
    uint64_t first;

    second->is_puppet = second->is_voting = second->is_acking = true;
    rig_start(odd, 3);
    rig_start(second, 3);
    rig_wait_leading(odd);
    first = rig_status(odd).applied_index + 1;
    rig_commit_many(odd, 1000, own, 0);
    rig_stop(odd);
    rig_stop(second);
    second->is_puppet = false;
    rig_start(second, 3);
    rig_start(&rig.servers[2], 3);
    rig_commit_many(rig_leader(&rig), 2000, others, 0);
    rig_run_ms(&rig, 2000);
    rig_commit(rig_leader(&rig), 1);
    return first;
}

static void expect_stop(uint64_t first, unsigned own)
{
    char text[64];

    rig_run_ms(&rig, 5000);
    (void)snprintf(text, sizeof text, "majority's from entry %" PRIu64 " on", first);
    assert_int_equal(odd->stop.code, ERR_CORRUPT);
    assert_non_null(strstr(odd->stop.text, text));
    assert_int_equal(rig_length(odd), own);
    rig_stop(odd);
    rig_commit(rig_leader(&rig), 2);
    for (size_t i = 1; i < 3; i++) {
        assert_int_equal(rig.servers[i].stops, 0);
        assert_int_equal(rig_count(&rig.servers[i], 1000 + own - 1), 0);
    }
}

TEST(a_server_that_differs_stops_with_its_own_entries)
{
    /* It is ahead, behind, and so far behind that it would get a snapshot. */
    const unsigned counts[][2] = {{90, 3}, {3, 6}, {3, 200}};

    for (size_t i = 0; i < 3; i++) {
        uint64_t first;

        (void)setup(NULL);
        first = diverge(counts[i][0], counts[i][1]);
        for (int start = 0; start < 2; start++) {
            odd->stop = (struct error){0};
            rig_start(odd, 3);
            expect_stop(first, counts[i][0]);
        }
        (void)teardown(NULL);
    }
}

TEST_WITH(two_servers_that_differ_form_no_majority, setup, teardown)
{
    uint64_t first = diverge(20, 5);

    rig_stop(&rig.servers[2]);
    rig_start(odd, 3);
    rig_run_ms(&rig, 10000);
    for (size_t i = 0; i < 2; i++) {
        assert_int_equal(rig.servers[i].stops, 0);
        assert_int_equal(rig_status(&rig.servers[i]).leader_id, 0);
        assert_false(rig_status(&rig.servers[i]).members[1 - i].is_connected);
    }
    rig_start(&rig.servers[2], 3);
    expect_stop(first, 20);
}

TEST_WITH(the_difference_between_clocks_is_measured, setup, teardown)
{
    rig_start_all(&rig, 3);
    env_sim_host_jump_wall(odd->host, 60000);
    rig_run_ms(&rig, 2000);
    assert_in_range(rig_status(&rig.servers[1]).members[0].clock_offset_ms, 59900, 60001);
    assert_in_range(-rig_status(odd).members[1].clock_offset_ms, 59900, 60001);
    assert_in_range(rig_status(&rig.servers[1]).members[2].clock_offset_ms + 1, 0, 2);
}
