/* SPDX-License-Identifier: Apache-2.0 */
/* tests/systemd/server_user_test.py creates the user and the drop-in. */
#include "cli/service/server_user_linux.h"

#include <stdlib.h>

#include "agent/images/folder_linux.h"
#include "unit/unit.h"

static void count(void *data, const struct doctor_finding *finding)
{
    (void)finding;
    ++*(int *)data;
}

TEST(a_program_that_is_not_installed_advises_no_switch)
{
    struct error error = {0};
    char path[PATH_MAX];
    int findings = 0;

    assert_int_equal(server_user_find_drop_in(path, &error), ERR_NOT_FOUND);
    assert_non_null(strstr(error.text, "install reckon's package"));
    server_user_check(count, &findings);
    assert_int_equal(findings, 0);
}

#define CONFIG "/etc/reckon/server.yaml"

static enum err check_drop_in(const char *name, const char *text)
{
    char dir[] = "/tmp/reckon-drop-ins-XXXXXX", path[FOLDER_PATH_MAX];
    struct error error = {0};
    enum err err;

    assert_non_null(mkdtemp(dir));
    assert_int_equal(folder_path(path, NULL, "%s/%s", dir, name), ERR_OK);
    assert_int_equal(folder_write(path, bytes_of_string(text), 0644, false, NULL), ERR_OK);
    err = server_user_check_drop_ins(dir, &error);
    assert_int_equal(folder_remove(dir, NULL), ERR_OK);
    return err;
}

TEST(flags_outside_server_yaml_are_refused)
{
    assert_int_equal(
        check_drop_in("a.conf", "ExecStart=reckon server --config " CONFIG " --backup-to b"),
        ERR_INVALID);
    assert_int_equal(check_drop_in("a.conf", "ExecStart=reckon server --config a"), ERR_INVALID);
    assert_int_equal(check_drop_in("a.conf", "ExecStart=reckon server --config=a"), ERR_INVALID);
    assert_int_equal(check_drop_in("a.conf", "ExecStart=reckon server $OPTIONS"), ERR_INVALID);
    assert_int_equal(
        check_drop_in("a.conf", "ExecStart=reckon server --config \\\n  " CONFIG), ERR_OK);
    assert_int_equal(
        check_drop_in("a.conf", "ExecStart=reckon server \\\n  --data=b\n"), ERR_INVALID);
    assert_int_equal(check_drop_in("a.conf~", "ExecStart=reckon server --data b\n"), ERR_OK);
    assert_int_equal(
        check_drop_in("a.conf", "ExecStart=reckon server --config=" CONFIG "\nExecStop=b --c\n"),
        ERR_OK);
}
