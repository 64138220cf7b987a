/* SPDX-License-Identifier: Apache-2.0 */
/* tests/systemd/server_user_test.py switches a running server. */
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

TEST_WITH(a_machine_without_the_service_is_refused, setup, teardown)
{
    assert_int_equal(reckon_rig_run(&rig, "service", "confine", "--config-dir", "/proc/none", NULL),
        EXIT_CODE_FAILED);
    assert_non_null(
        strstr(rig.err, geteuid() == 0 ? "/proc/none/server.yaml is missing" : "as root"));
}
