/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/setup/service_setup.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/auto.h"
#include "base/env_posix.h"
#include "cli/syntax/settings.h"
#include "server/data_dir.h"
#include "unit/unit.h"

TEST(settings_are_added_to_those_of_the_file)
{
    AUTO(env_posix_destroy) struct env *env = NULL;
    AUTO(service_setup_close) struct service_setup setup = {0};
    char dir[] = "/tmp/reckon-setup-XXXXXX";
    struct arguments read = {0};
    struct error error = {0};

    assert_non_null(mkdtemp(dir));
    assert_int_equal(chdir(dir), 0);
    assert_int_equal(env_posix_create(&env), ERR_OK);
    assert_int_equal(
        service_setup_open(&setup, env, SUBCOMMAND_server, dir, &error), ERR_NOT_FOUND);
    assert_non_null(strstr(error.text, "install reckon's package"));
    assert_int_equal(
        data_dir_write_path(env, setup.path, bytes_of_string("data: /none\n"), NULL), ERR_OK);
    service_setup_close(&setup);
    assert_int_equal(service_setup_open(&setup, env, SUBCOMMAND_server, dir, NULL), ERR_OK);
    assert_false(setup.is_member);
    assert_int_equal(service_setup_set(&setup, FLAG_manifests, "here", NULL), ERR_OK);
    assert_int_equal(service_setup_set(&setup, FLAG_retention_days, "7", NULL), ERR_OK);
    assert_int_equal(service_setup_set(&setup, FLAG_deny_external_ips, "true", NULL), ERR_OK);
    assert_int_equal(
        settings_apply(buffer_bytes(&setup.text), setup.subcommand, &read, &setup.arena, NULL),
        ERR_OK);
    assert_string_equal(read.data, "/none");
    assert_memory_equal(read.manifests, dir, strlen(dir));
    assert_true(read.retention_days == 7 && read.deny_external_ips);
    assert_int_equal(service_setup_set_data(&setup, "/disk/", NULL), ERR_OK);
    assert_string_equal(setup.settings.data, "/disk/server");
    setup.is_member = true;
    assert_int_equal(service_setup_set_data(&setup, "/other", NULL), ERR_EXISTS);
    assert_int_equal(data_dir_remove(env, dir, NULL), ERR_OK);
}
