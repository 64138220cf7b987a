/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/recovery/stopped_server.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/auto.h"
#include "base/env_posix.h"
#include "support/reckon_rig.h"
#include "unit/unit.h"

static struct reckon_rig rig;

static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    reckon_rig_init(&rig, RECKON);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    reckon_rig_deinit(&rig);
    return 0;
}

#define DATA(number) "--data", rig.servers[number].data

TEST_WITH(members_and_state_include_the_journal, setup, teardown)
{
    AUTO(env_posix_destroy) struct env *env = NULL;
    AUTO(stopped_server_close) struct stopped_server server = {0};
    struct error error = {0};
    struct object_key key;
    bool has_leader;
    char last[16];

    assert_int_equal(env_posix_create(&env), ERR_OK);
    reckon_rig_start_cluster(&rig, 2);
    assert_int_equal(stopped_server_open(env, rig.servers[1].data, &server, &error), ERR_BUSY);
    stopped_server_close(&server);
    snprintf(last, sizeof last, "%d", reckon_rig_kill_unarchived(&rig, 1) - 1);
    assert_int_equal(stopped_server_open(env, rig.servers[1].data, &server, &error), ERR_OK);
    assert_int_equal(server.members.count, 2);
    assert_int_equal(stopped_server_load(&server, &error), ERR_OK);
    key = object_key_of("", "things", "", last);
    assert_non_null(view_get(server.view, &key));
    assert_ptr_equal(stopped_server_find_running(&server, &has_leader), &server.members.items[1]);
    (void)reckon_rig_stop(&rig, 2, SIGKILL);
    assert_null(stopped_server_find_running(&server, &has_leader));
}

TEST_WITH(recover_names_the_files_that_a_repair_has_set_aside, setup, teardown)
{
    char path[128];

    reckon_rig_start_cluster(&rig, 2);
    (void)reckon_rig_stop(&rig, 2, SIGTERM);
    (void)reckon_rig_stop(&rig, 1, SIGTERM);
    snprintf(path, sizeof path, "%s/archive", rig.servers[1].data);
    assert_int_equal(truncate(path, 100), 0);
    assert_int_equal(reckon_rig_start(&rig, 1, NULL, NULL), RECKON_RIG_SERVING);
    (void)reckon_rig_stop(&rig, 1, SIGTERM);
    assert_int_not_equal(reckon_rig_run(&rig, "recover", DATA(1), NULL), 0);
    assert_non_null(strstr(rig.err, "moved to damaged-*"));
}
