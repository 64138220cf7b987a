/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/data_log.h"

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

static void an_empty_directory_has_no_log(void **cmocka_state)
{
    (void)cmocka_state;
    assert_int_equal(reckon_rig_run(&rig, "log", "stat", "--offline", "--data", rig.dir, NULL),
        EXIT_CODE_FAILED);
    assert_non_null(strstr(rig.err, "not a server data directory"));
}

static void what_a_follower_has_is_read_from_its_directory(void **cmocka_state)
{
    (void)cmocka_state;
    reckon_rig_start_cluster(&rig, 3);
    for (int i = 0; i < 5; i++) {
        assert_int_equal(
            reckon_rig_run(&rig, "object", "put", "/a/b/c", "--data", rig.servers[1].data, NULL),
            0);
    }
    for (int i = 1; i <= 3; i++) {
        (void)reckon_rig_stop(&rig, i, SIGKILL);
    }
    for (int i = 1; i <= 3; i++) {
        assert_int_equal(
            reckon_rig_run(&rig, "log", "verify", "--offline", "--data", rig.servers[i].data, NULL),
            0);
        assert_int_equal(reckon_rig_run(&rig, "log", "show", "--offline", "--last", "2", "--data",
                             rig.servers[i].data, NULL),
            0);
        assert_non_null(strstr(rig.out, "put    /a/b/c"));
    }
    assert_int_equal(reckon_rig_run(&rig, "log", "show", "--offline", "--from", "1", "--to", "2",
                         "--json", "--data", rig.servers[1].data, NULL),
        0);
    assert_non_null(strstr(rig.out, "{\"index\":2,"));
    assert_null(strstr(rig.out, "{\"index\":3,"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(an_empty_directory_has_no_log, setup, teardown),
        cmocka_unit_test_setup_teardown(
            what_a_follower_has_is_read_from_its_directory, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
