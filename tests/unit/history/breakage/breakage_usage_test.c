/* SPDX-License-Identifier: Apache-2.0 */
/* tests/e2e/apply/breakage_test.py reads a real log. */
#include "history/breakage/breakage_usage.h"

#include "base/auto.h"
#include "unit/unit.h"

TEST(one_busy_action_leaves_room_for_others_and_keeps_its_last_time)
{
    AUTO(breakage_usage_deinit) struct breakage_usage usage = {0};
    struct breakage_use use = {
        .verb = bytes_of_string("create"), .key = object_key_of("", "events", "shop", "")};
    uint64_t last_ms = 0;

    for (uint64_t i = 1; i <= 1000; i++) {
        use.key.name = bytes_of(&i, sizeof i);
        use.time_ms = i;
        assert_int_equal(breakage_usage_add(&usage, &use), ERR_OK);
    }
    for (uint32_t i = 0; i < usage.count; i++) {
        last_ms = usage.uses[i].time_ms > last_ms ? usage.uses[i].time_ms : last_ms;
    }
    assert_int_equal(last_ms, 1000);
    assert_in_range(usage.count, 1, 8);
}
