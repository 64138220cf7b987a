/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/node/node_login.h"

#include "base/auto.h"
#include "base/env_posix.h"
#include "server/data_dir.h"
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

static void copy(struct env *env, enum data_file from, enum data_file to)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = DATA_FILE_SIZE_MAX};

    assert_int_equal(data_dir_read(env, rig.servers[1].data, from, &text, NULL), ERR_OK);
    assert_int_equal(
        data_dir_write(env, rig.servers[1].data, to, buffer_bytes(&text), NULL), ERR_OK);
}

TEST_WITH(only_a_node_certificate_is_accepted, setup, teardown)
{
    AUTO(env_posix_destroy) struct env *env = NULL;
    AUTO(node_login_deinit) struct node_login login = {0};
    const char *dir = rig.servers[1].data;
    struct error error = {0};

    reckon_rig_start_cluster(&rig, 1);
    assert_int_equal(env_posix_create(&env), ERR_OK);
    assert_int_equal(node_login_init(&login, env, dir, &error), ERR_NOT_FOUND);
    copy(env, DATA_FILE_ADMIN_CERTIFICATE, DATA_FILE_NODE_CERTIFICATE);
    copy(env, DATA_FILE_ADMIN_KEY, DATA_FILE_NODE_KEY);
    assert_int_equal(node_login_init(&login, env, dir, &error), ERR_INVALID);
}
