/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/recovery/member_survey.h"

#include "unit/unit.h"

static const struct status_record whole = {.index_first = 1, .snapshot_first = 1};

static struct status_record fetching_from(uint64_t index)
{
    return (struct status_record){.index_first = index,
        .snapshot_first = index,
        .replica = {.is_fetching_history = true, .repair.lacks_history = true}};
}

TEST(a_server_that_is_fetching_does_not_cover_a_whole_log)
{
    struct status_record holder = fetching_from(500);

    assert_true(member_survey_covers(&whole, &holder));
    assert_false(member_survey_covers(&holder, &whole));
    assert_false(member_survey_covers(&holder, NULL));
    holder.replica.repair.lacks_history = false; /* No server has more. */
    assert_true(member_survey_covers(&holder, NULL));
}

TEST(a_trimmed_log_is_covered_without_its_oldest_entry)
{
    const struct status_record leaving = fetching_from(500);
    struct status_record holder = fetching_from(501);

    assert_false(member_survey_covers(&holder, &leaving)); /* It cannot replay the entries. */
    holder.snapshot_first = 500;
    assert_true(member_survey_covers(&holder, &leaving));
    holder.index_first = 502;
    assert_false(member_survey_covers(&holder, &leaving));
}

TEST(a_damaged_server_covers_nothing)
{
    struct status_record holder = whole;

    holder.replica.repair.is_damaged = true;
    assert_false(member_survey_covers(&holder, &whole));
}
