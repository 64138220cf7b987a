/* SPDX-License-Identifier: Apache-2.0 */
#include "base/memory_user.h"

#include "unit/unit.h"

enum { MIB = 1 << 20, BUDGET_MIB = 128, USERS = 8 };

static struct memory_user *users[USERS];
static size_t held[USERS][MEMORY_USES];

static int set_up(void **cmocka_state)
{
    static const char *const names[USERS] = {
        "ann", "bob", "cy\n\xff", "shop", "shop:a", "shop:b", "shop:c", "shop:d"};

    (void)cmocka_state;
    memory_budget_set((size_t)BUDGET_MIB * MIB);
    for (unsigned i = 0; i < USERS; i++) {
        users[i] =
            memory_user_find(bytes_of_string(names[i]), bytes_of_string(i > 3 ? "shop" : ""));
    }
    return 0;
}

static void hold(unsigned user, enum memory_use use, size_t size_mib)
{
    memory_user_hold(users[user], use, &held[user][use], size_mib * MIB);
}

static int tear_down(void **cmocka_state)
{
    (void)cmocka_state;
    for (unsigned i = 0; i < USERS; i++) {
        for (unsigned use = 0; use < MEMORY_USES; use++) {
            hold(i, use, 0);
        }
        memory_user_release(&users[i]);
    }
    memory_budget_set(SIZE_MAX);
    return memory_budget_used() == 0 ? 0 : -1;
}

TEST_WITH(all_uses_add_up_and_only_the_largest_user_is_limited, set_up, tear_down)
{
    hold(1, MEMORY_CONNECTIONS, 10);
    hold(0, MEMORY_CONNECTIONS, 30);
    hold(0, MEMORY_REQUESTS, 29);
    assert_int_equal(memory_user_pressure(users[0]), MEMORY_AMPLE);
    hold(0, MEMORY_HISTORY, 1);
    assert_int_equal(memory_user_pressure(users[0]), MEMORY_SCARCE);
    hold(0, MEMORY_HISTORY, 20);
    assert_int_equal(memory_user_pressure(users[0]), MEMORY_SPENT);
    assert_int_equal(memory_user_pressure(users[1]), MEMORY_AMPLE);
    assert_false(memory_user_must_disconnect(users[0]));
}

TEST_WITH(a_small_user_is_limited_only_beyond_the_budget, set_up, tear_down)
{
    hold(1, MEMORY_CONNECTIONS, 2);
    hold(0, MEMORY_REQUESTS, BUDGET_MIB + 6);
    assert_int_equal(memory_user_pressure(users[1]), MEMORY_AMPLE);
    hold(0, MEMORY_REQUESTS, BUDGET_MIB + 7);
    assert_int_equal(memory_user_pressure(users[1]), MEMORY_SCARCE);
    assert_true(memory_budget_has_reserve(memory_user_size(users[1])));
    assert_false(memory_budget_has_reserve(memory_user_size(users[0])));
    hold(0, MEMORY_REQUESTS, BUDGET_MIB + 15);
    assert_false(memory_budget_has_reserve(memory_user_size(users[1])));
    hold(0, MEMORY_REQUESTS, BUDGET_MIB + 31);
    assert_int_equal(memory_user_pressure(users[1]), MEMORY_SPENT);
    assert_false(memory_user_must_disconnect(users[1]));
}

TEST_WITH(the_first_to_take_memory_gives_it_back_for_later_ones, set_up, tear_down)
{
    hold(0, MEMORY_CONNECTIONS, 64);
    hold(1, MEMORY_CONNECTIONS, 32);
    assert_false(memory_user_must_disconnect(users[0]));
    hold(2, MEMORY_CONNECTIONS, 8);
    assert_true(memory_user_must_disconnect(users[0]));
    assert_false(memory_user_must_disconnect(users[1]));
}

TEST_WITH(unread_events_stop_watches_before_requests, set_up, tear_down)
{
    hold(0, MEMORY_EVENTS, 15);
    assert_int_equal(memory_user_event_pressure(users[0]), MEMORY_SCARCE);
    hold(0, MEMORY_EVENTS, 26);
    assert_int_equal(memory_user_event_pressure(users[0]), MEMORY_SPENT);
    assert_int_equal(memory_user_pressure(users[0]), MEMORY_AMPLE);
    assert_int_equal(memory_user_event_pressure(users[1]), MEMORY_AMPLE);
}

TEST_WITH(a_group_is_limited_later_than_its_largest_user, set_up, tear_down)
{
    hold(4, MEMORY_CONNECTIONS, 65);
    assert_int_equal(memory_user_pressure(users[4]), MEMORY_SCARCE);
    assert_int_equal(memory_user_pressure(users[5]), MEMORY_AMPLE);
    hold(5, MEMORY_CONNECTIONS, 20);
    hold(6, MEMORY_CONNECTIONS, 20);
    assert_int_equal(memory_user_pressure(users[7]), MEMORY_SCARCE);
    assert_int_equal(memory_user_pressure(users[3]), MEMORY_AMPLE); /* It only has the name. */
    assert_int_equal(memory_user_count_connections(users[4], 1), 1);
    assert_int_equal(memory_user_count_connections(users[5], 0), 1);
    assert_int_equal(memory_user_count_connections(users[0], 0), 0);
}

TEST_WITH(the_report_names_the_largest_user_in_printable_text, set_up, tear_down)
{
    struct memory_user *again = memory_user_find(bytes_of_string("ann"), bytes_of(NULL, 0));
    struct memory_report report;

    assert_ptr_equal(again, users[0]);
    memory_user_release(&again);
    memory_user_report(&report);
    assert_string_equal(report.user, "");
    hold(4, MEMORY_CONNECTIONS, 3);
    memory_user_report(&report);
    assert_string_equal(report.user, "shop:a");
    assert_false(report.is_limited);
    hold(2, MEMORY_HISTORY, 70);
    memory_user_report(&report);
    assert_string_equal(report.user, "cy?");
    assert_int_equal(report.held[MEMORY_HISTORY], 70 * MIB);
    assert_int_equal(report.used, 73 * MIB);
    assert_true(report.is_limited);
}
