/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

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

#define DATA "--data", rig.servers[1].data

static void nobody_is_reached_where_nobody_listens(void **cmocka_state)
{
    (void)cmocka_state;
    reckon_rig_start_cluster(&rig, 1);
    (void)reckon_rig_stop(&rig, 1, SIGTERM);
    assert_int_equal(
        reckon_rig_run(&rig, "status", "--timeout", "1", DATA, NULL), EXIT_CODE_UNREACHED);
    assert_int_equal(reckon_rig_run(&rig, "object", "put", "/a/b/c", "--timeout", "1", DATA, NULL),
        EXIT_CODE_UNREACHED);
}

static void who_asks_must_say_who_he_is(void **cmocka_state)
{
    (void)cmocka_state;
    assert_int_equal(reckon_rig_run(&rig, "status", NULL), EXIT_CODE_USAGE);
    assert_non_null(strstr(rig.err, "--data"));
    assert_int_equal(reckon_rig_run(&rig, "status", "--data", "/nowhere", NULL), EXIT_CODE_FAILED);
    assert_non_null(strstr(rig.err, "/nowhere is not a server's data directory"));
}

static void certificates_may_be_named_one_by_one(void **cmocka_state)
{
    char cert[160];
    char key[160];
    char ca[160];
    char servers[700];

    (void)cmocka_state;
    reckon_rig_start_cluster(&rig, 1);
    snprintf(cert, sizeof cert, "%s/pki/admin.crt", rig.servers[1].data);
    snprintf(key, sizeof key, "%s/pki/admin.key", rig.servers[1].data);
    snprintf(ca, sizeof ca, "%s/pki/ca.crt", rig.servers[1].data);
    /* Nobody listens any more where the first one was. */
    assert_int_equal(reckon_rig_start(&rig, 2, NULL, NULL), RECKON_RIG_SERVING);
    (void)reckon_rig_stop(&rig, 2, SIGTERM);
    snprintf(servers, sizeof servers, "%s,%s", rig.servers[2].address, rig.servers[1].address);
    assert_int_equal(reckon_rig_run(&rig, "status", "--server", servers, "--cert", cert, "--key",
                         key, "--ca", ca, NULL),
        0);
    assert_int_equal(reckon_rig_run(&rig, "status", "--server", servers, "--cert", cert, "--key",
                         ca, "--ca", ca, NULL),
        EXIT_CODE_FAILED);
    assert_int_equal(
        reckon_rig_run(&rig, "status", "--server", servers, "--cert", cert, "--ca", ca, NULL),
        EXIT_CODE_USAGE);
}

static void a_foreign_cluster_is_not_believed(void **cmocka_state)
{
    (void)cmocka_state;
    reckon_rig_start_cluster(&rig, 1);
    assert_int_equal(reckon_rig_start(&rig, 2, NULL, NULL), RECKON_RIG_SERVING);
    /* It does not take the whole time, which ctest would not wait for. */
    assert_int_equal(reckon_rig_run(&rig, "status", DATA, "--server", rig.servers[2].address,
                         "--timeout", "86400", NULL),
        EXIT_CODE_UNREACHED);
    assert_non_null(strstr(rig.err, "certificate verify failed"));
}

static void without_a_majority_the_reason_is_told(void **cmocka_state)
{
    (void)cmocka_state;
    reckon_rig_start_cluster(&rig, 2);
    (void)reckon_rig_stop(&rig, 2, SIGKILL);
    reckon_rig_wait(&rig, "\"leader\":0", "status", "--json", DATA, NULL);
    assert_int_equal(reckon_rig_run(&rig, "object", "put", "/a/b/c", "--timeout", "1", DATA, NULL),
        EXIT_CODE_FAILED);
    assert_non_null(strstr(rig.err, "no leader is known"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(without_a_majority_the_reason_is_told, setup, teardown),
        cmocka_unit_test_setup_teardown(nobody_is_reached_where_nobody_listens, setup, teardown),
        cmocka_unit_test_setup_teardown(who_asks_must_say_who_he_is, setup, teardown),
        cmocka_unit_test_setup_teardown(certificates_may_be_named_one_by_one, setup, teardown),
        cmocka_unit_test_setup_teardown(a_foreign_cluster_is_not_believed, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
