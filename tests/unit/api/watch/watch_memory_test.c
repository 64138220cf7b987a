/* SPDX-License-Identifier: Apache-2.0 */
#include "api/watch/watch_memory.h"

#include "base/memory_budget.h"
#include "unit/unit.h"

TEST(watches_have_a_quarter_of_the_memory_budget)
{
    size_t first = 0, second = 0;

    memory_budget_set(400);
    watch_memory_hold(&first, 60);
    assert_true(watch_memory_is_low());
    assert_false(watch_memory_is_spent());
    watch_memory_hold(&second, 40);
    assert_true(watch_memory_is_spent());
    assert_int_equal(memory_budget_used(), 100);
    watch_memory_hold(&first, 0);
    assert_false(watch_memory_is_low());
    assert_int_equal(memory_budget_used(), 40);
}
