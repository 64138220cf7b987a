/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/doctor/node_login_check.h"

#include <string.h>

#include "unit/unit.h"

static void on_finding(void *data, const struct doctor_finding *finding)
{
    *(struct doctor_finding *)data = *finding;
}

/* tests/docs/join_test.py has accepted, revoked and outdated certificates. */
TEST(a_node_without_usable_files_is_locked_out)
{
    struct doctor_finding finding = {0};

    assert_false(node_login_check_run("/nonexistent", on_finding, &finding));
    assert_int_equal(finding.state, DOCTOR_ERROR);
    assert_non_null(strstr(finding.text, "/nonexistent/pki/ca.crt"));
    assert_non_null(strstr(finding.text, "reckon token create --node NAME"));
    assert_string_equal(finding.next, "reckon join TOKEN");
}
