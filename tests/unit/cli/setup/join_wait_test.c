/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/setup/join_wait.h"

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

/* tests/docs/join_test.py has servers and nodes behind a firewall. */
TEST_WITH(a_new_server_votes_when_the_wait_ends, setup, teardown)
{
    struct error error = {0};

    reckon_rig_start_cluster(&rig, 1);
    assert_int_equal(
        reckon_rig_start(&rig, 2, reckon_rig_token(&rig, 1), NULL), RECKON_RIG_SERVING);
    assert_int_equal(join_wait_server(rig.servers[2].data, &error), ERR_OK);
    assert_int_equal(
        reckon_rig_run(&rig, "member", "list", "--data", rig.servers[1].data, NULL), 0);
    assert_non_null(strstr(rig.out, rig.servers[2].address));
    assert_null(strstr(rig.out, "learner"));
}
