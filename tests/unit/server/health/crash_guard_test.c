/* SPDX-License-Identifier: Apache-2.0 */
#include "server/health/crash_guard.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/auto.h"
#include "base/env_sim.h"
#include "server/data_dir.h"
#include "unit/unit.h"

TEST(many_crashes_skip_a_job_for_a_day_and_the_file_is_trimmed)
{
    AUTO(env_sim_destroy) struct env_sim *sim = NULL;
    AUTO(buffer_deinit) struct buffer text = {.size_max = DATA_FILE_SIZE_MAX};
    AUTO(crash_guard_deinit) struct crash_guard guard = {0};
    const struct activity job = {.kind = ACTIVITY_JOB, .name = "log-index"};
    struct env *env;
    char line[128];

    assert_int_equal(env_sim_create(1, &sim), ERR_OK);
    env = env_sim_host_env(env_sim_host_create(sim, "server"));
    snprintf(
        line, sizeof line, "%" PRIu64 " %s job log-index \n", env_wall_ms(env), RECKON_VERSION);
    for (int i = 0; i < 100; i++) {
        assert_int_equal(buffer_append(&text, line, strlen(line)), ERR_OK);
    }
    assert_int_equal(data_dir_make(env, "/data", NULL), ERR_OK);
    assert_int_equal(
        data_dir_write(env, "/data", DATA_FILE_CRASHES, buffer_bytes(&text), NULL), ERR_OK);
    crash_guard_init(&guard, env, "/data");
    buffer_clear(&text);
    assert_int_equal(data_dir_read(env, "/data", DATA_FILE_CRASHES, &text, NULL), ERR_OK);
    assert_int_equal(text.size, 64 * strlen(line));
    env_sim_run_until(sim, env_sim_now_ns(sim) + ENV_SIM_SECOND * 86000);
    assert_true(activity_is_skipped(&job));
    env_sim_run_until(sim, env_sim_now_ns(sim) + ENV_SIM_SECOND * 1000);
    assert_false(activity_is_skipped(&job));
}
