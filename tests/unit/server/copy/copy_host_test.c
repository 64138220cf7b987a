/* SPDX-License-Identifier: Apache-2.0 */
/* tests/e2e/copy/copy_test.py has the requests. */
#include "server/copy/copy_host.h"

#include "unit/server/copy/copy_rig.h"

static struct copy_rig rig;

static int setup(void **state)
{
    (void)state;
    return copy_rig_init(&rig, TESTS_DIR "/golden/copy-1");
}

static int teardown(void **state)
{
    (void)state;
    return copy_rig_deinit(&rig);
}

static void on_stopped(void *data)
{
    env_posix_stop(data);
}

TEST_WITH(it_listens_until_it_is_stopped, setup, teardown)
{
    AUTO(authority_deinit) struct authority authority = {0};
    AUTO(copy_host_destroy) struct copy_host *host = NULL;
    struct copy_host *second = NULL;
    struct copy_host_options options = {
        .env = rig.env, .copy = rig.copy, .authority = &authority, .listen = "127.0.0.1:0"};

    authority_init(&authority, (const uint8_t[16]){1});
    assert_int_equal(authority_make(rig.env, &authority, &rig.error), ERR_OK);
    assert_int_equal(copy_host_create(&options, &host, &rig.error), ERR_OK);
    options.listen = copy_host_address(host);
    assert_int_not_equal(copy_host_create(&options, &second, &rig.error), ERR_OK);
    assert_non_null(strstr(rig.error.text, options.listen));
    copy_host_stop(host, on_stopped, rig.env);
    env_posix_run(rig.env);
}
