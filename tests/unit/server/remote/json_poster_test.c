/* SPDX-License-Identifier: Apache-2.0 */
#include "server/remote/json_poster.h"

#include <unistd.h>

#include "agent/images/folder_linux.h"
#include "base/auto.h"
#include "base/env_posix.h"
#include "base/text.h"
#include "support/audit_rig.h"
#include "unit/unit.h"

static struct reckon_rig rig;
static struct env *env;

static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    reckon_rig_init(&rig, RECKON);
    return env_posix_create(&env) != ERR_OK;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    env_posix_destroy(&env);
    reckon_rig_deinit(&rig);
    return 0;
}

TEST_WITH(the_kubeconfig_is_read_at_first_and_after_a_disconnect, setup, teardown)
{
    AUTO(json_poster_deinit) struct json_poster poster = {0};
    const char *path = audit_rig_write(&rig, "config", "{}");
    struct error error = {0};

    assert_int_equal(json_poster_init(&poster, env, path, 1, &error), ERR_INVALID);
    path = audit_rig_write(&rig, "config", "clusters: [{cluster: {server: 'http://127.0.0.1'}}]");
    assert_int_equal(json_poster_init(&poster, env, path, 1, &error), ERR_OK);
    (void)audit_rig_write(&rig, "config", "{}");
    json_poster_disconnect(&poster);
    assert_int_equal(json_poster_refresh(&poster, &error), ERR_INVALID);
    assert_non_null(strstr(error.text, "expected a kubeconfig"));
}

TEST_WITH(the_last_credentials_stay_while_a_file_cannot_be_read, setup, teardown)
{
    AUTO(json_poster_deinit) struct json_poster poster = {0};
    struct error error = {0};
    char token[PATH_MAX];
    const char *path;

    (void)snprintf(token, sizeof token, "%s", audit_rig_write(&rig, "token", "first"));
    path = audit_rig_write(&rig, "config",
        "{clusters: [{cluster: {server: 'http://127.0.0.1'}}], users: [{user: {tokenFile: "
        "token}}]}");
    assert_int_equal(json_poster_init(&poster, env, path, 1, &error), ERR_OK);
    assert_int_equal(unlink(token), 0);
    json_poster_disconnect(&poster);
    assert_int_equal(json_poster_refresh(&poster, &error), ERR_OK);
    assert_true(text_is(poster.config.token.data, "first"));
    assert_int_equal(folder_write(token, bytes_of_string("second"), 0600, false, NULL), ERR_OK);
    poster.read_ms -= JSON_POSTER_RELOAD_MS;
    assert_int_equal(json_poster_refresh(&poster, &error), ERR_OK);
    assert_true(text_is(poster.config.token.data, "second"));
}
