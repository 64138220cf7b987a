/* SPDX-License-Identifier: Apache-2.0 */
/* tests/e2e/host/packaged_test.py runs the checks against real pods. */
#include "cli/doctor/pod_checks_linux.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "agent/images/folder_linux.h"
#include "base/env_posix_user.h"
#include "unit/unit.h"

static void on_finding(void *data, const struct doctor_finding *finding)
{
    (*(unsigned *)data)++;
    assert_int_equal(finding->state, DOCTOR_WARNING);
    assert_non_null(strstr(finding->text, "untested: "));
    assert_non_null(strstr(finding->text, "pki/ca.crt"));
}

TEST(no_check_passes_without_credentials)
{
    unsigned count = 0;

    assert_false(pod_checks_is_node(TESTS_DIR));
    pod_checks_run(TESTS_DIR, on_finding, &count);
    assert_int_equal(count, 1);
}

TEST(a_directory_of_the_servers_user_is_no_node)
{
    char dir[] = "/tmp/reckon-doctor-XXXXXX", path[FOLDER_PATH_MAX];
    struct error error = {0};

    if (geteuid() != 0) {
        print_message("not tested: this needs root\n");
        skip();
    }
    assert_non_null(mkdtemp(dir));
    assert_int_equal(folder_path(path, &error, "%s/pki/node.crt", dir), ERR_OK);
    assert_int_equal(folder_make(path, &error), ERR_OK);
    env_posix_user_set(&(struct env_posix_user){.uid = 60742, .gid = 60742});
    assert_true(pod_checks_is_node(dir));
    assert_int_equal(chown(dir, 60742, 60742), 0);
    assert_false(pod_checks_is_node(dir));
    env_posix_user_set(NULL);
    assert_int_equal(folder_remove(dir, &error), ERR_OK);
}
