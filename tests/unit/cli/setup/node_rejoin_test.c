/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/setup/node_rejoin.h"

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

/* tests/docs/join_test.py has nodes that rejoin. A server's directory has the same CA file. */
TEST_WITH(a_node_without_a_readable_certificate_keeps_its_directory, setup, teardown)
{
    AUTO(env_posix_destroy) struct env *env = NULL;
    struct service_setup agent = {0};
    struct error error = {0};
    const char *token;

    assert_int_equal(env_posix_create(&env), ERR_OK);
    reckon_rig_start_cluster(&rig, 1);
    token = reckon_rig_token(&rig, 1);
    agent.env = env;
    agent.settings.data = rig.servers[1].data;
    assert_true(node_rejoin_trusts(&agent, token));
    assert_int_equal(node_rejoin_run(&agent, &agent.settings, token, &error), ERR_NOT_FOUND);
    assert_non_null(strstr(error.text, "delete only "));
    agent.settings.data = "/nonexistent";
    assert_false(node_rejoin_trusts(&agent, token));
    assert_int_equal(node_rejoin_check_cluster(&agent, token, &error), ERR_NOT_FOUND);
    assert_non_null(strstr(error.text, "delete only /nonexistent/pki/node.crt"));
}
