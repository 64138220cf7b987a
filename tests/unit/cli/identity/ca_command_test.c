/* SPDX-License-Identifier: Apache-2.0 */
#include <signal.h>
#include <stdio.h>
#include <string.h>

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

static int run(const char *word)
{
    return reckon_rig_run(&rig, "ca", word, "--data", rig.servers[1].data, NULL);
}

/* Check that all servers are reachable members, using the new certificates. */
static void expect_all(void)
{
    for (int i = 1; i <= 3; i++) {
        do {
            reckon_rig_wait(&rig, "leader", "member", "list", "--data", rig.servers[i].data, NULL);
        } while (strstr(rig.out, "offline") != NULL);
    }
}

TEST_WITH(the_ca_is_rotated_while_servers_come_and_go, setup, teardown)
{
    reckon_rig_start_cluster(&rig, 3);
    assert_int_equal(run("status"), 0);
    assert_non_null(strstr(rig.out, "no CA rotation is in progress"));
    assert_int_equal(run("rotate"), 0);
    assert_non_null(strstr(rig.out, "is trusted in addition to the current one"));

    /* A server that is down blocks the next step, and catches up after its restart. */
    reckon_rig_stop(&rig, 3, SIGKILL);
    assert_int_equal(run("rotate"), EXIT_CODE_FAILED);
    assert_non_null(strstr(rig.out, "server 3 is not ready"));
    assert_int_equal(
        reckon_rig_run(&rig, "ca", "status", "--json", "--data", rig.servers[1].data, NULL), 0);
    assert_non_null(strstr(rig.out, "\"phase\":\"trusted\",\"notReady\":[{\"name\":\"server 3\""));
    assert_int_equal(rig.out[0], '{');
    assert_int_equal(reckon_rig_start(&rig, 3, NULL, NULL), RECKON_RIG_SERVING);
    reckon_rig_wait(&rig, "the new CA is now the signing CA", "ca", "rotate", "--data",
        rig.servers[1].data, NULL);
    expect_all();
    reckon_rig_stop(&rig, 2, SIGTERM);
    assert_int_equal(run("rotate"), EXIT_CODE_FAILED);
    assert_non_null(strstr(rig.out, "server 2 is not ready"));
    assert_int_equal(reckon_rig_start(&rig, 2, NULL, NULL), RECKON_RIG_SERVING);
    reckon_rig_wait(&rig, "the old CA is no longer trusted", "ca", "rotate", "--data",
        rig.servers[1].data, NULL);
    expect_all();

    for (int i = 1; i <= 3; i++) {
        reckon_rig_stop(&rig, i, SIGTERM);
        assert_int_equal(reckon_rig_start(&rig, i, NULL, NULL), RECKON_RIG_SERVING);
    }
    expect_all();
    assert_int_equal(run("status"), 0);
    assert_non_null(strstr(rig.out, "no CA rotation is in progress"));
    /* A new server joins with the new CA. */
    assert_int_equal(
        reckon_rig_start(&rig, 4, reckon_rig_token(&rig, 1), NULL), RECKON_RIG_SERVING);
}

/* A rotation that was in progress when the backup was taken must not be resumed. */
TEST_WITH(a_restored_cluster_restarts_its_ca_rotation, setup, teardown)
{
    char file[128];

    assert_int_equal(reckon_rig_start(&rig, 1, NULL, NULL), RECKON_RIG_SERVING);
    assert_int_equal(run("rotate"), 0);
    snprintf(file, sizeof file, "%s/backup", rig.dir);
    assert_int_equal(reckon_rig_run(&rig, "backup", file, "--data", rig.servers[1].data, NULL), 0);
    assert_int_equal(reckon_rig_run(&rig, "restore", file, "--data", rig.servers[2].data, NULL), 0);
    snprintf(rig.servers[2].address, sizeof rig.servers[2].address, "127.0.0.1:0");
    assert_int_equal(reckon_rig_start(&rig, 2, NULL, NULL), RECKON_RIG_SERVING);
    reckon_rig_wait(&rig, "is trusted in addition to the current one", "ca", "rotate", "--data",
        rig.servers[2].data, NULL);
    reckon_rig_wait(&rig, "the new CA is now the signing CA", "ca", "rotate", "--data",
        rig.servers[2].data, NULL);
}
