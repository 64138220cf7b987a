/* SPDX-License-Identifier: Apache-2.0 */
/* tests/systemd/server_user_test.py creates the user and the drop-in. */
#include "cli/service/server_user_linux.h"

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
