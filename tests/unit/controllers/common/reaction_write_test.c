/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/common/reaction_write.h"

#include "base/auto.h"
#include "unit/unit.h"

TEST(a_failed_tree_adds_no_decision)
{
    static struct reaction reaction;
    const struct tree tree = {.err = ERR_TOO_BIG};

    assert_int_equal(reaction_create(&reaction, &tree, KIND_POD, doc_object()), ERR_TOO_BIG);
    assert_int_equal(reaction.decisions_count, 0);
}

TEST(a_status_update_is_a_fence_only_after_other_decisions)
{
    static struct reaction reaction;
    AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 20};
    struct tree tree = {.arena = &arena};
    const struct doc job = doc_object();

    for (int i = 0; i < 2; i++) {
        assert_int_equal(
            reaction_update_status(&reaction, &tree, KIND_JOB, &job, doc_object()), ERR_OK);
    }
    assert_false(reaction.decisions[0].is_fence);
    assert_true(reaction.decisions[1].is_fence);
}

TEST(the_earliest_requeue_wins)
{
    static struct reaction reaction;

    reaction_requeue_at(&reaction, 20);
    reaction_requeue_at(&reaction, 10);
    reaction_requeue_at(&reaction, 30);
    assert_int_equal(reaction.again_ms, 10);
}
