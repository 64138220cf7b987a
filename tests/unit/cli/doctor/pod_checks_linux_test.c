/* SPDX-License-Identifier: Apache-2.0 */
/* tests/e2e/host/packaged_test.py runs the checks against real pods. */
#include "cli/doctor/pod_checks_linux.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

static void on_finding(void *data, const struct doctor_finding *finding)
{
    (*(unsigned *)data)++;
    assert_int_equal(finding->state, DOCTOR_WARNING);
    assert_non_null(strstr(finding->text, "untested: "));
    assert_non_null(strstr(finding->text, "pki/ca.crt"));
}

static void without_credentials_nothing_is_called_fine(void **cmocka_state)
{
    unsigned count = 0;

    (void)cmocka_state;
    assert_false(pod_checks_is_node(TESTS_DIR));
    pod_checks_run(TESTS_DIR, on_finding, &count);
    assert_int_equal(count, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(without_credentials_nothing_is_called_fine),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
