/* SPDX-License-Identifier: Apache-2.0 */
#include "log/transfer/sent_range.h"

#include "unit/unit.h"

/* Entries 11 to 15 were sent in term 3, from time 1000 on. */
static struct sent_range example(void)
{
    struct sent_range range = {0};

    sent_range_add(
        &range, &(struct message_append){.term = 3, .prev_index = 10, .count = 2}, 2, 1000);
    sent_range_add(
        &range, &(struct message_append){.term = 3, .prev_index = 12, .count = 3}, 3, 1200);
    return range;
}

static struct message_append trimmed(
    struct sent_range range, uint64_t term, uint64_t prev_index, uint32_t count)
{
    struct message_append append = {.term = term, .prev_index = prev_index, .count = count};

    sent_range_trim(&range, &append);
    return append;
}

TEST(only_new_entries_remain)
{
    struct message_append append = trimmed(example(), 3, 10, 7);

    assert_int_equal(append.prev_index, 15);
    assert_int_equal(append.prev_term, 3);
    assert_int_equal(append.count, 2);
    assert_int_equal(trimmed(example(), 3, 11, 2).count, 0);
}

TEST(earlier_entries_and_other_terms_are_sent_whole)
{
    assert_int_equal(trimmed(example(), 3, 9, 6).count, 6);
    assert_int_equal(trimmed(example(), 4, 10, 5).count, 5);
}

TEST(a_rejection_counts_after_a_round_trip)
{
    struct sent_range range = example();

    sent_range_reject(&range, 1299, 300);
    assert_int_equal(trimmed(range, 3, 10, 5).count, 0);
    sent_range_reject(&range, 1300, 300);
    assert_int_equal(trimmed(range, 3, 10, 5).count, 5);
}
