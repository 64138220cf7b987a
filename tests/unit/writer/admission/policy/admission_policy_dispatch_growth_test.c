/* SPDX-License-Identifier: Apache-2.0 */
#include "base/text.h"
#include "support/admission_rig.h"
#include "support/work.h"
#include "unit/unit.h"

/* The work of a write that matches `count` policies, each with one binding. */
static uint64_t write_work(struct admission_rig *rig, unsigned count)
{
    uint64_t before;

    for (unsigned i = 0; i < count; i++) {
        admission_rig_validate(rig,
            (const char *)text_format(&rig->crew.arena, "p%03u-policy", i).base,
            "validations: [{expression: 'true'}],", "");
    }
    assert_int_equal(admission_rig_write(rig, ADMISSION_RIG_MAP), ERR_OK); /* Compiles them. */
    before = work_done();
    assert_int_equal(admission_rig_write(rig, ADMISSION_RIG_MAP), ERR_OK);
    return work_done() - before;
}

TEST_WITH(
    a_policy_does_not_read_the_bindings_of_the_others, admission_rig_setup, admission_rig_teardown)
{
    uint64_t few = write_work(*cmocka_state, 30);

    assert_in_range(write_work(*cmocka_state, 300), 1, 15 * few);
}
