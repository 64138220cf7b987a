/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/pod/event_limit.h"

#include "unit/unit.h"

TEST(a_series_gets_25_writes_and_then_one_in_5_minutes)
{
    static struct event_limit limit;

    for (uint64_t second = 0; second < 700; second++) {
        struct event_limit_verdict verdict = event_limit_count(&limit, 1, true, 1 + second * 1000);

        assert_int_equal(verdict.is_written, second < 25 || second % 300 == 0);
        assert_int_equal(verdict.is_combined, second >= 9);
    }
    assert_true(event_limit_count(&limit, 2, true, 700000).is_written);
    assert_false(event_limit_count(&limit, 1, true, 1400000).is_combined);
}
