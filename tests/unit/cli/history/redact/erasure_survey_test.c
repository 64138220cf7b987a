/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/history/redact/erasure_survey.h"

#include "unit/unit.h"

TEST(the_longest_history_is_searched_and_then_an_intact_one)
{
    const struct status_record whole = {.index_first = 1}, trimmed = {.index_first = 500};
    const struct status_record damaged = {.index_first = 1, .replica.repair.is_damaged = true};
    const struct status_record fetching = {
        .index_first = 500, .replica.repair.lacks_history = true};

    assert_true(erasure_survey_prefers(&whole, &fetching));
    assert_true(erasure_survey_prefers(&whole, &damaged));
    assert_true(erasure_survey_prefers(&trimmed, &fetching));
    assert_false(erasure_survey_prefers(&trimmed, &damaged));
    assert_false(erasure_survey_prefers(&whole, &whole));
}

TEST(older_entries_count_before_an_older_snapshot)
{
    const struct status_record early = {.index_first = 500, .snapshot_first = 510};
    const struct status_record late = {.index_first = 500, .snapshot_first = 600};
    const struct status_record longer = {.index_first = 490, .snapshot_first = 600};
    const struct status_record whole = {.index_first = 1, .snapshot_first = 600};

    assert_true(erasure_survey_prefers(&early, &late));
    assert_true(erasure_survey_prefers(&whole, &early));
    assert_false(erasure_survey_prefers(&late, &early));
    assert_true(erasure_survey_prefers(&longer, &early));
    assert_false(erasure_survey_prefers(&early, &longer));
}
