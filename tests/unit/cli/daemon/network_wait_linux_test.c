/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/daemon/network_wait_linux.h"

#include "base/auto.h"
#include "base/env_sim.h"
#include "server/data_dir.h"
#include "unit/unit.h"

#define ABSENT "203.0.113.77" /* RFC 5737. */

TEST(only_a_server_that_has_run_waits_for_its_address)
{
    AUTO(env_sim_destroy) struct env_sim *sim = NULL;
    struct env *env;

    assert_int_equal(env_sim_create(1, &sim), ERR_OK);
    env = env_sim_host_env(env_sim_host_create(sim, "host"));
    assert_int_equal(data_dir_make(env, "/d", NULL), ERR_OK);
    assert_true(network_wait_for_server(env, "/d", ABSENT ":7420", 0));
    assert_int_equal(data_dir_write(env, "/d", DATA_FILE_ADDRESSES,
                         bytes_of_string(ABSENT ":7420\n127.0.0.1:0\n"), NULL),
        ERR_OK);
    assert_false(network_wait_for_server(env, "/d", NULL, 0));
    assert_false(network_wait_for_server(env, "/d", ABSENT ":7420", 0));
    assert_true(network_wait_for_server(env, "/d", "0.0.0.0:0", 0));
    assert_true(network_wait_for_server(env, "/d", "name.invalid:7420", 0));
}
