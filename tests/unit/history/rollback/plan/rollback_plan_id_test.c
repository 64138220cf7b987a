/* SPDX-License-Identifier: Apache-2.0 */
#include "support/plan_script.h"
#include "unit/unit.h"

#define SAME_ID(one, other, is_same) assert_int_equal(id_of(one) == id_of(other), is_same)

static uint64_t id_of(const char *commands)
{
    struct bytes id;
    uint64_t digits;

    script_run(commands);
    assert_int_equal(script_plan(), ERR_OK);
    assert_int_equal(rollback_plan_id(&script.plan, 1, &id), ERR_OK);
    assert_int_equal(id.size, strlen("1-") + sizeof digits);
    memcpy(&digits, id.base + strlen("1-"), sizeof digits);
    return digits;
}

TEST_WITH(the_id_covers_what_is_written_and_what_is_overwritten, NULL, script_teardown)
{
    SAME_ID("now; cm/a data.k: one; then", "now; cm/a data.k: two; then", false);
    SAME_ID("then; cm/a data.k: one", "then; cm/a data.k: two", false);
    SAME_ID("then; cm/a", "then; cm/a; pvc/kept", true);
}
