/* SPDX-License-Identifier: Apache-2.0 */
#include "server/health/time_guard.h"

#include "server/audit/audit_host.h"
#include "server/data_dir.h"
#include "sim/replica_rig.h"
#include "unit/unit.h"

static struct replica_rig rig;

TEST(a_jump_is_remembered_across_a_restart)
{
    struct rig_server *server = &rig.servers[0];
    struct audit_sink sink = {.age_max_ms = 10000, .cutoff_ms = {UINT64_MAX}};
    const struct audit_settings audit = {.sinks = {&sink}, .sinks_count = 1};
    struct time_guard guard;
    struct env *env;
    uint64_t start_ms;

    replica_rig_init(&rig, 1, 0);
    rig_start_all(&rig, 1);
    env = env_sim_host_env(server->host);
    start_ms = env_wall_ms(env);
    time_guard_init(&guard, env, store_dir(server->store), &audit);
    assert_int_equal(beacon_see(&sink.cutoff_ms), 0);
    assert_int_equal(time_guard_start(&guard, server->store, server->replica, NULL), ERR_OK);
    rig_run_ms(&rig, 20000);
    env_sim_host_jump_wall(server->host, INT64_C(400) * 86400000);
    rig_run_ms(&rig, 2000);
    assert_in_range(beacon_see(&sink.cutoff_ms), start_ms + 9000, start_ms + 12100);
    time_guard_close(&guard);
    time_guard_init(&guard, env, store_dir(server->store), &audit);
    assert_in_range(beacon_see(&sink.cutoff_ms), start_ms + 9000, start_ms + 12100);
    assert_int_equal(
        data_dir_write(env, guard.dir, DATA_FILE_CLOCK, bytes_of_string("damaged"), NULL), ERR_OK);
    time_guard_init(&guard, env, store_dir(server->store), &audit);
    assert_int_equal(beacon_see(&sink.cutoff_ms), 0);
    replica_rig_deinit(&rig);
}
