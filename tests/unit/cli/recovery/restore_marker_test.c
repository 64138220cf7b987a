/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/recovery/restore_marker.h"

#include "unit/unit.h"

TEST(an_older_snapshot_skips_more_revisions)
{
    const uint64_t day_s = 86400;

    assert_in_range(restore_marker_margin(0), 4000000, 5000000);
    assert_true(restore_marker_margin(day_s * 1000) > 1000 * day_s);
    assert_in_range(restore_marker_margin(UINT64_MAX), 1000000000, 2200000000);
}

TEST(a_later_restore_of_an_old_snapshot_skips_more_revisions)
{
    const uint64_t age_ms = UINT64_C(90) * 86400000, hour_ms = 3600000;

    assert_true(restore_marker_margin(age_ms + hour_ms) > restore_marker_margin(age_ms) + 100000);
}
