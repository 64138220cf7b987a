/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "support/admission_rig.h"

#define WHEN(first, second)                                                                        \
    "validations: [{expression: 'false', message: matched}], matchConditions: [{name: a, "         \
    "expression: '" first "'}, {name: b, expression: '" second "'}],"

static void all_conditions_must_be_true(void **state)
{
    struct admission_rig *rig = *state;

    admission_rig_validate(rig, "p", WHEN("true", "oldObject == null"), "");
    admission_rig_assert_refused(rig, ADMISSION_RIG_MAP, "matched");
    admission_rig_validate(rig, "p", WHEN("true", "request.dryRun"), "");
    assert_int_equal(admission_rig_write(rig, ADMISSION_RIG_MAP), ERR_OK);
}

static void a_false_condition_outweighs_errors(void **state)
{
    struct admission_rig *rig = *state;

    admission_rig_validate(rig, "p", WHEN("object.x == 1", "false"), "");
    assert_int_equal(admission_rig_write(rig, ADMISSION_RIG_MAP), ERR_OK);
    admission_rig_validate(rig, "p", WHEN("object.x == 1", "object.y == 1"), "");
    admission_rig_assert_refused(rig, ADMISSION_RIG_MAP,
        "no such key: x, expression 'object.y == 1' resulted in error: no such key: y]");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            all_conditions_must_be_true, admission_rig_setup, admission_rig_teardown),
        cmocka_unit_test_setup_teardown(
            a_false_condition_outweighs_errors, admission_rig_setup, admission_rig_teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
