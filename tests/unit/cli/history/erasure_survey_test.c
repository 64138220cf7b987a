/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/history/erasure_survey.h"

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
