/* SPDX-License-Identifier: Apache-2.0 */
#include "support/admission_rig.h"
#include "support/case_text.h"
#include "unit/unit.h"
#include "writer/admission/dynamic/admission_conditions.h"

#define WHEN(first, second)                                                                        \
    "validations: [{expression: 'false', message: matched}], matchConditions: [{name: a, "         \
    "expression: '" first "'}, {name: b, expression: '" second "'}],"

TEST_WITH(all_conditions_must_be_true, admission_rig_setup, admission_rig_teardown)
{
    struct admission_rig *rig = *cmocka_state;

    admission_rig_validate(rig, "p", WHEN("true", "oldObject == null"), "");
    admission_rig_assert_refused(rig, ADMISSION_RIG_MAP, "matched");
    admission_rig_validate(rig, "p", WHEN("true", "request.dryRun"), "");
    assert_int_equal(admission_rig_write(rig, ADMISSION_RIG_MAP), ERR_OK);
}

TEST_WITH(a_false_condition_outweighs_errors, admission_rig_setup, admission_rig_teardown)
{
    struct admission_rig *rig = *cmocka_state;

    admission_rig_validate(rig, "p", WHEN("object.x == 1", "false"), "");
    assert_int_equal(admission_rig_write(rig, ADMISSION_RIG_MAP), ERR_OK);
    admission_rig_validate(rig, "p", WHEN("object.x == 1", "object.y == 1"), "");
    admission_rig_assert_refused(rig, ADMISSION_RIG_MAP,
        "no such key: x, expression 'object.y == 1' resulted in error: no such key: y]");
}

TEST(too_many_conditions_are_not_compiled)
{
    const struct location at = location_field(NULL, "matchConditions");
    struct issues issues;

    issues_init(&issues, yaml_doc_arena());
    admission_conditions_check(
        yaml_doc("%s", REPEAT("[<65:{expression: '+'}>]")), false, &at, &issues);
    assert_int_equal(issues.count, 0);
    admission_conditions_check(
        yaml_doc("%s", REPEAT("[<64:{expression: '+'}>]")), false, &at, &issues);
    assert_true(issues.count > 0);
}
