/* SPDX-License-Identifier: Apache-2.0 */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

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

/* tests/docs/drill_test.py reconnects real nodes. */
TEST_WITH(an_unchecked_address_is_not_saved, setup, teardown)
{
    char path[128];

    assert_int_equal(
        reckon_rig_run(&rig, "reconnect", "localhost", "--data", rig.dir, NULL), EXIT_CODE_USAGE);
    reckon_rig_start_cluster(&rig, 1);
    assert_int_equal(
        reckon_rig_run(&rig, "reconnect", rig.servers[1].address, "--data", rig.dir, NULL),
        EXIT_CODE_FAILED);
    assert_non_null(strstr(rig.err, "nothing was changed"));
    (void)snprintf(path, sizeof path, "%s/api-servers", rig.dir);
    assert_int_not_equal(access(path, F_OK), 0);
}
