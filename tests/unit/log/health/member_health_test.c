/* SPDX-License-Identifier: Apache-2.0 */
#include "log/health/member_health.h"

#include "unit/unit.h"

TEST(the_numbers_on_the_wire_have_their_documented_names)
{
    const char *const names[] = {"healthy", "slow-disk", "lagging", "stalling"};

    for (unsigned i = 0; i < sizeof names / sizeof names[0]; i++) {
        assert_string_equal(member_health_name((enum member_health)i), names[i]);
        assert_non_null(member_health_cause((enum member_health)i));
    }
}
