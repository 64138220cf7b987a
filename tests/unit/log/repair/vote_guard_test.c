/* SPDX-License-Identifier: Apache-2.0 */
#include "log/repair/vote_guard.h"

#include "unit/unit.h"

static const struct members three = {.count = 4,
    .items = {{.id = 1, .is_voter = true}, {.id = 2, .is_voter = true}, {.id = 3, .is_voter = true},
        {.id = 4}}};

static const struct log_position end = {.term = 2, .index = 10};

static enum vote_weight add(struct vote_guard *guard, uint64_t id, enum vote_weight weight)
{
    vote_guard_add(guard, 3, false, (struct vote_grant){.id = id, .weight = weight});
    return vote_guard_tally(guard, &three, 1, end);
}

TEST(a_vote_depends_on_what_may_have_been_lost)
{
    struct vote_guard guard = {.loss = {.least = {2, 8}, .most = {2, 11}}};

    assert_int_equal(vote_guard_weigh(&guard, (struct log_position){1, 99}), VOTE_REFUSED);
    assert_int_equal(vote_guard_weigh(&guard, (struct log_position){2, 7}), VOTE_REFUSED);
    assert_int_equal(vote_guard_weigh(&guard, (struct log_position){2, 8}), VOTE_CONDITIONAL);
    assert_int_equal(vote_guard_weigh(&guard, (struct log_position){2, 11}), VOTE_FULL);
    assert_int_equal(vote_guard_weigh(&guard, (struct log_position){3, 9}), VOTE_FULL);
    guard = (struct vote_guard){.commit = 11};
    assert_int_equal(vote_guard_weigh(&guard, end), VOTE_REFUSED);
}

TEST(a_conditional_vote_counts_only_if_all_voters_agree)
{
    struct vote_guard guard = {0};

    assert_int_equal(add(&guard, 2, VOTE_CONDITIONAL), VOTE_REFUSED);
    assert_int_equal(add(&guard, 2, VOTE_CONDITIONAL), VOTE_REFUSED);
    assert_int_equal(add(&guard, 4, VOTE_FULL), VOTE_REFUSED); /* A learner. */
    assert_int_equal(add(&guard, 3, VOTE_CONDITIONAL), VOTE_CONDITIONAL);
    assert_int_equal(add(&guard, 3, VOTE_FULL), VOTE_FULL);
}

TEST(a_damaged_candidate_needs_a_majority_without_itself)
{
    struct vote_guard guard = {.loss.most = {2, 11}};

    assert_int_equal(add(&guard, 2, VOTE_FULL), VOTE_REFUSED);
    assert_int_equal(add(&guard, 3, VOTE_FULL), VOTE_FULL);
}

TEST(the_votes_of_another_election_are_forgotten)
{
    struct vote_guard guard = {0};

    vote_guard_add(&guard, 3, true, (struct vote_grant){.id = 2, .weight = VOTE_FULL});
    assert_int_equal(add(&guard, 3, VOTE_CONDITIONAL), VOTE_REFUSED);
}

TEST(the_votes_of_an_earlier_term_are_forgotten)
{
    struct vote_guard guard = {0};

    vote_guard_add(&guard, 2, false, (struct vote_grant){.id = 2, .weight = VOTE_FULL});
    assert_int_equal(add(&guard, 3, VOTE_CONDITIONAL), VOTE_REFUSED);
}

TEST(a_candidate_that_lacks_committed_entries_never_wins)
{
    struct vote_guard guard = {.commit = 11};

    assert_int_equal(add(&guard, 2, VOTE_FULL), VOTE_REFUSED);
    assert_int_equal(add(&guard, 3, VOTE_FULL), VOTE_REFUSED);
}

TEST(votes_beyond_the_limit_are_dropped)
{
    struct vote_guard guard = {0};

    for (uint64_t i = 0; i <= PEERS_MAX; i++) {
        assert_int_equal(add(&guard, 100 + i, VOTE_FULL), VOTE_REFUSED);
    }
    assert_int_equal(guard.count, PEERS_MAX);
}
