/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "server/join_record.h"
#include "support/reckon_rig.h"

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

/* Serve the API at `address`; what nodes are told is in `rig.out` then. */
static void start_and_list(const char *address)
{
    assert_int_equal(reckon_rig_start(&rig, 1, NULL, "--api", address, NULL), RECKON_RIG_SERVING);
    reckon_rig_wait(&rig, "\"address\":\"", "object", "list",
        JOIN_RECORD_GROUP "/" JOIN_RECORD_API_SERVERS, "--json", "--data", rig.servers[1].data,
        NULL);
}

static void nodes_are_told_where_the_api_is(void **cmocka_state)
{
    (void)cmocka_state;
    start_and_list("127.0.0.1:0");
    assert_non_null(strstr(rig.out, "127.0.0.1:"));
    /* The port that was bound, not the one that was asked for. */
    assert_null(strstr(rig.out, "127.0.0.1:0\""));
}

/* In its place they get an address of the machine. */
static void nobody_is_told_a_wildcard(void **cmocka_state)
{
    (void)cmocka_state;
    start_and_list("0.0.0.0:0");
    assert_null(strstr(rig.out, "0.0.0.0"));
    assert_int_equal(reckon_rig_run(&rig, "kubeconfig", "--data", rig.servers[1].data, NULL), 0);
    assert_non_null(strstr(rig.out, "server: https://"));
    assert_null(strstr(rig.out, "https://0.0.0.0"));
}

static void start_further(int number)
{
    assert_int_equal(
        reckon_rig_start(&rig, number, reckon_rig_token(&rig, 1), "--api", "127.0.0.1:0", NULL),
        RECKON_RIG_SERVING);
}

/* Pods are led to the others then. */
static void who_is_away_is_told_to_be(void **cmocka_state)
{
    (void)cmocka_state;
    start_and_list("127.0.0.1:0");
    start_further(2);
    start_further(3);
    reckon_rig_wait(&rig, "apiservers//3\"", "object", "list",
        JOIN_RECORD_GROUP "/" JOIN_RECORD_API_SERVERS, "--json", "--data", rig.servers[1].data,
        NULL);
    reckon_rig_stop(&rig, 3, SIGKILL);
    reckon_rig_wait(&rig, "\"removed\":true", "object", "list",
        JOIN_RECORD_GROUP "/" JOIN_RECORD_API_SERVERS, "--json", "--data", rig.servers[1].data,
        NULL);
}

static void wait_until_unlisted(int number, const char *name)
{
    do {
        reckon_rig_wait(&rig, "", "object", "list", JOIN_RECORD_GROUP "/" JOIN_RECORD_API_SERVERS,
            "--json", "--data", rig.servers[number].data, NULL);
    } while (strstr(rig.out, name) != NULL);
}

static void a_restored_cluster_forgets_its_former_members(void **cmocka_state)
{
    char file[96];

    (void)cmocka_state;
    snprintf(file, sizeof file, "%s/backup", rig.dir);
    start_and_list("127.0.0.1:0");
    start_further(2);
    reckon_rig_wait(&rig, "apiservers//2\"", "object", "list",
        JOIN_RECORD_GROUP "/" JOIN_RECORD_API_SERVERS, "--json", "--data", rig.servers[1].data,
        NULL);
    assert_int_equal(reckon_rig_run(&rig, "backup", file, "--data", rig.servers[1].data, NULL), 0);
    reckon_rig_stop(&rig, 1, SIGKILL);
    reckon_rig_stop(&rig, 2, SIGKILL);
    assert_int_equal(reckon_rig_run(&rig, "restore", file, "--data", rig.servers[3].data,
                         "--advertise", rig.servers[1].address, NULL),
        0);
    strcpy(rig.servers[3].address, rig.servers[1].address);
    /* Started without an API, it also withdraws its own record. */
    assert_int_equal(reckon_rig_start(&rig, 3, NULL, NULL), RECKON_RIG_SERVING);
    wait_until_unlisted(3, "apiservers//2\"");
    wait_until_unlisted(3, "apiservers//1\"");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(nodes_are_told_where_the_api_is, setup, teardown),
        cmocka_unit_test_setup_teardown(nobody_is_told_a_wildcard, setup, teardown),
        cmocka_unit_test_setup_teardown(who_is_away_is_told_to_be, setup, teardown),
        cmocka_unit_test_setup_teardown(
            a_restored_cluster_forgets_its_former_members, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
