/* SPDX-License-Identifier: Apache-2.0 */
#include "log/health/replica_health.h"

#include "sim/replica_rig.h"
#include "unit/unit.h"

enum { SERVERS = 3 };

static struct replica_rig rig;

static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    replica_rig_init(&rig, SERVERS, 0);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    replica_rig_deinit(&rig);
    return 0;
}

static struct rig_server *start(void)
{
    rig_start_all(&rig, SERVERS);
    rig_run_ms(&rig, 5000);
    return rig_leader(&rig);
}

static struct rig_server *after(const struct rig_server *server)
{
    return &rig.servers[server->id % SERVERS];
}

static struct rig_server *leader_of(const struct rig_server *server)
{
    uint64_t id = rig_status(server).leader_id;

    assert_int_not_equal(id, 0);
    return &rig.servers[id - 1];
}

static enum err transfer(struct rig_server *from, const struct rig_server *to)
{
    struct rig_change change = {0};

    assert_int_equal(rig_change(from, &change, REPLICA_TRANSFER, to->id, NULL), ERR_OK);
    rig_wait_change(&rig, &change);
    return change.error.code;
}

static void set_flush_ms(struct rig_server *server, uint32_t ms)
{
    env_sim_host_set_disk(server->host,
        &(struct env_sim_disk_options){.latency_min_us = ms * 1000, .latency_max_us = ms * 1000});
}

TEST_WITH(a_server_leads_again_only_after_its_disk_has_recovered, setup, teardown)
{
    struct rig_server *sick = start(), *leader;

    env_sim_host_hang_disk(sick->host, true);
    rig_commit(sick, 1);
    rig_run_ms(&rig, 60000);
    leader = leader_of(after(sick));
    assert_ptr_not_equal(leader, sick);
    assert_int_equal(rig_status(leader).members[sick->id - 1].health, MEMBER_DISK_SLOW);
    assert_int_not_equal(transfer(leader, sick), ERR_OK);

    env_sim_host_hang_disk(sick->host, false);
    rig_run_ms(&rig, 10000);
    assert_int_equal(rig_status(leader).members[sick->id - 1].health, MEMBER_HEALTHY);
    assert_int_equal(transfer(leader, sick), ERR_OK);
    assert_int_equal(rig_count(sick, 1), 1);
}

TEST_WITH(a_slow_server_leaves_the_election_to_a_healthy_one, setup, teardown)
{
    struct rig_server *leader = start();
    struct rig_server *sick = &rig.servers[leader->id == 1]; /* It would stand first. */

    set_flush_ms(sick, 800);
    rig_commit(leader, 1);
    rig_run_ms(&rig, 5000);
    uint64_t term = rig_status(leader).term;
    rig_crash(leader, ENV_SIM_KILLED);
    rig_run_ms(&rig, 5000);
    assert_ptr_not_equal(leader_of(sick), sick);
    assert_int_equal(rig_status(sick).term, term + 1);
}

TEST_WITH(a_slow_server_with_the_only_complete_log_is_elected, setup, teardown)
{
    struct rig_server *leader = start(), *sick = after(leader), *other = after(sick);

    set_flush_ms(sick, 800);
    rig_commit(leader, 1);
    rig_run_ms(&rig, 3000);
    env_sim_set_cut(rig.sim, leader->host, other->host, true);
    rig_commit(leader, 2);
    rig_crash(leader, ENV_SIM_POWER_LOST);
    rig_commit(other, 3);
    rig_run_ms(&rig, 3000);
    assert_int_equal(rig_length(other), 3);
}

TEST_WITH(a_transfer_succeeds_while_the_successor_is_still_flushing, setup, teardown)
{
    struct rig_server *leader = start();
    static struct rig_proposal proposals[2];

    set_flush_ms(after(leader), 20);
    for (uint64_t i = 0; i < 2; i++) {
        assert_int_equal(rig_propose(leader, &proposals[i], i), ERR_OK);
        rig_run_ms(&rig, 10);
    }
    assert_int_equal(transfer(leader, after(leader)), ERR_OK);
}

/* Whether the leader steps down for a delay, after a handover in the term `handover_term`. */
static bool steps_down(struct rig_server *leader, enum health_delay delay, uint64_t handover_term)
{
    struct replica *replica = leader->replica;

    replica->monitor.buckets[delay] = (struct health_bucket){UINT32_MAX, .is_degraded = true};
    replica->handover_term = handover_term;
    replica->handover_ms = UINT64_MAX;
    replica_health_tick(replica, env_now_ms(replica->env));
    replica->monitor.buckets[delay] = (struct health_bucket){0};
    rig_run_ms(&rig, 20);
    return !replica_is_leader(replica);
}

TEST_WITH(a_leader_steps_down_only_after_a_handover_over_a_lossy_link, setup, teardown)
{
    struct rig_server *leader = start();
    const uint64_t term = rig_status(leader).term;

    assert_false(steps_down(leader, HEALTH_JITTER, term - 1));
    assert_false(steps_down(leader, HEALTH_STALL, term));
    assert_true(steps_down(leader, HEALTH_JITTER, term));
}

TEST_WITH(a_leader_stays_if_the_others_cannot_do_without_it, setup, teardown)
{
    struct rig_server *leader = start();
    struct remote *remote = replica_remote(leader->replica, after(leader)->id);
    const uint64_t term = rig_status(leader).term;

    remote->health.report.is_degraded = true;
    assert_false(steps_down(leader, HEALTH_JITTER, term));
    remote->health.report.is_degraded = false;
    remote->is_disk_full = true;
    assert_false(steps_down(leader, HEALTH_JITTER, term));
    remote->is_disk_full = false;
    rig_isolate(after(leader), true);
    rig_run_ms(&rig, 5000);
    assert_false(steps_down(leader, HEALTH_JITTER, term));
}

TEST_WITH(a_large_entry_crosses_a_long_link_once, setup, teardown)
{
    struct rig_server *leader = start();
    struct peers_stat before, stat;

    env_sim_set_link(rig.sim, leader->host, after(leader)->host,
        &(struct env_sim_link){
            .latency_min_us = 150000, .latency_max_us = 150000, .bytes_per_ms = 100});
    peers_stat(leader->peers, &before);
    rig_commit_many(leader, 1, 1, 50000);
    rig_run_ms(&rig, 2000);
    peers_stat(leader->peers, &stat);
    assert_int_equal(rig_length(after(leader)), 1);
    assert_true(stat.bytes_sent - before.bytes_sent < 130000);
}

TEST_WITH(an_explicit_timeout_is_not_adapted, setup, teardown)
{
    rig.servers[0].options.election_ms = 700;
    env_sim_set_link(rig.sim, NULL, NULL,
        &(struct env_sim_link){.latency_min_us = 150000, .latency_max_us = 150000});
    rig_commit(start(), 1);
    assert_int_equal(rig_status(&rig.servers[0]).election_ms, 700);
    assert_true(rig_status(&rig.servers[1]).election_ms > 1000);
}

TEST_WITH(writes_go_on_while_the_disks_hang_in_turn, setup, teardown)
{
    struct rig_server *sick = start();

    for (uint64_t i = 0; i < 2 * SERVERS; i++) {
        uint64_t began_ns = env_sim_now_ns(rig.sim);

        sick = after(sick);
        env_sim_host_hang_disk(sick->host, true);
        rig_commit(after(sick), i);
        assert_true(env_sim_now_ns(rig.sim) - began_ns < ENV_SIM_SECOND);
        rig_run_ms(&rig, 2000);
        assert_int_equal(rig_status(sick).health, MEMBER_DISK_SLOW);
        assert_int_equal(rig_status(after(sick)).health, MEMBER_HEALTHY);
        assert_int_equal(rig_status(after(after(sick))).health, MEMBER_HEALTHY);
        env_sim_host_hang_disk(sick->host, false);
        rig_run_ms(&rig, 50);
    }
}

TEST_WITH(a_majority_of_slow_disks_keeps_serving, setup, teardown)
{
    struct rig_server *leader = start();
    struct env_sim_disk_options slow = {.latency_min_us = 200000, .latency_max_us = 800000};

    env_sim_host_set_disk(after(leader)->host, &slow);
    env_sim_host_set_disk(after(after(leader))->host, &slow);
    for (uint64_t i = 0; i < 60; i++) {
        rig_commit(leader, i);
        assert_int_equal(rig_status(after(leader)).health, MEMBER_HEALTHY);
    }
}

TEST_WITH(idle_servers_keep_their_connections, setup, teardown)
{
    struct rig_server *follower = after(start());
    struct peers_stat before, stat;

    peers_stat(follower->peers, &before);
    rig_run_ms(&rig, 10000);
    peers_stat(follower->peers, &stat);
    assert_int_equal(stat.connects, before.connects);
    assert_true(peers_silence_ms(follower->peers, after(follower)->id) < REPLICA_ELECTION_MS);
}

TEST_WITH(a_snapshot_needs_no_round_trip_for_each_chunk, setup, teardown)
{
    struct rig_server *leader, *far;
    uint64_t in_flight = 0;

    for (size_t i = 0; i < SERVERS; i++) {
        rig.servers[i].options.image_entries = 1000;
        rig.servers[i].options.trail_entries = 16;
    }
    leader = start();
    far = after(leader);
    rig_stop(far);
    rig_commit_many(leader, 1, 10000, 0);
    rig_run_ms(&rig, 2000);
    rig_commit(leader, 0);
    env_sim_set_link(rig.sim, far->host, NULL,
        &(struct env_sim_link){.latency_min_us = 300000, .latency_max_us = 300000});
    rig_start(far, SERVERS);
    for (int ms = 0; ms < 10000; ms += 10) {
        const struct image_send *send = &replica_remote(leader->replica, far->id)->image;

        in_flight = send->sent - send->offset > in_flight ? send->sent - send->offset : in_flight;
        rig_run_ms(&rig, 10);
    }
    assert_true(in_flight > ARCHIVE_IMAGE_CHUNK);
    assert_int_equal(rig_length(far), 10001);
}
