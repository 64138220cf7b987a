/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "security/token.h"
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
static void the_cluster_keeps_the_hash_and_not_the_secret(void **cmocka_state)
{
    struct token token;
    char name[JOIN_RECORD_NAME_MAX], path[128];

    (void)cmocka_state;
    reckon_rig_start_cluster(&rig, 1);
    assert_int_equal(
        reckon_rig_run(&rig, "token", "create", "--data", rig.servers[1].data, NULL), 0);
    assert_int_equal(token_decode(bytes_of(rig.out, strcspn(rig.out, "\n")), &token, NULL), ERR_OK);
    join_record_name_token(token.id, name);
    snprintf(path, sizeof path, JOIN_RECORD_GROUP "/" JOIN_RECORD_NODE_TOKENS);
    assert_int_equal(
        reckon_rig_run(&rig, "object", "list", path, "--data", rig.servers[1].data, NULL), 0);
    assert_non_null(strstr(rig.out, name));
    snprintf(path, sizeof path, JOIN_RECORD_GROUP "/" JOIN_RECORD_TOKENS);
    assert_int_equal(
        reckon_rig_run(&rig, "object", "list", path, "--data", rig.servers[1].data, NULL), 0);
    assert_null(strstr(rig.out, name));
}

static void without_a_server_the_reason_is_told(void **cmocka_state)
{
    (void)cmocka_state;
    reckon_rig_start_cluster(&rig, 1);
    assert_int_equal(reckon_rig_stop(&rig, 1, SIGTERM), 0);
    assert_int_not_equal(reckon_rig_run(&rig, "token", "create", "--timeout", "1", "--data",
                             rig.servers[1].data, NULL),
        0);
    assert_non_null(strstr(rig.err, "reckon token create: "));
}

/* The leader is frozen before the new server has received the log. */
static void a_server_that_has_just_joined_waits_for_the_log(void **cmocka_state)
{
    (void)cmocka_state;
    reckon_rig_start_cluster(&rig, 1);
    assert_int_equal(
        reckon_rig_start(&rig, 2, reckon_rig_token(&rig, 1), NULL), RECKON_RIG_SERVING);
    assert_int_equal(kill(rig.servers[1].pid, SIGSTOP), 0);
    assert_int_not_equal(reckon_rig_run(&rig, "token", "create", "--timeout", "1", "--data",
                             rig.servers[2].data, NULL),
        0);
    assert_int_equal(kill(rig.servers[1].pid, SIGCONT), 0);
    assert_null(strstr(rig.err, "addresses"));
    reckon_rig_wait(&rig, "reckon1.", "token", "create", "--data", rig.servers[2].data, NULL);
}

static void no_token_is_for_a_node_that_is_called_like_the_api(void **cmocka_state)
{
    (void)cmocka_state;
    assert_int_equal(
        reckon_rig_run(&rig, "token", "create", "--node", "kubernetes.default.svc", NULL), 2);
    assert_non_null(strstr(rig.err, "--node: the name kubernetes.default.svc is reserved"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            the_cluster_keeps_the_hash_and_not_the_secret, setup, teardown),
        cmocka_unit_test_setup_teardown(
            a_server_that_has_just_joined_waits_for_the_log, setup, teardown),
        cmocka_unit_test_setup_teardown(without_a_server_the_reason_is_told, setup, teardown),
        cmocka_unit_test_setup_teardown(
            no_token_is_for_a_node_that_is_called_like_the_api, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
