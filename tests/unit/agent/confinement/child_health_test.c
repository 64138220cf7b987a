/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/confinement/child_health.h"

#include "unit/unit.h"

TEST(a_child_is_down_until_another_answers_and_is_then_forgotten)
{
    struct child_health health = {0};
    char text[CHILD_HEALTH_TEXT_SIZE];

    child_health_write(&health, 0, text);
    assert_string_equal(text, "");
    child_health_note_failure(&health, "reckon-dns", 5);
    child_health_note_failure(&health, "reckon-pull", 5);
    child_health_note_failure(&health, "other", 5);
    child_health_note_alive(&health, "reckon-pull");
    child_health_write(&health, 4 + CHILD_HEALTH_RECENT_MS, text);
    assert_string_equal(text, "reckon-dns=down,reckon-pull=replaced");
    child_health_write(&health, 5 + CHILD_HEALTH_RECENT_MS, text);
    assert_string_equal(text, "reckon-dns=down");
}

TEST(all_kinds_fit_and_are_read_back)
{
    struct child_health health = {.slow_pulls = 8, .waiting_pulls = UINT32_MAX};
    char text[CHILD_HEALTH_TEXT_SIZE];

    for (size_t i = 0; i < CHILD_HEALTH_KINDS; i++) {
        assert_int_equal(child_health_read(bytes_of_string("=,x,,y=down"), i), CHILD_WORKING);
        child_health_note_failure(&health, child_health_name(i), 0);
        child_health_note_alive(&health, child_health_name(i));
    }
    child_health_write(&health, 0, text);
    for (size_t i = 0; i < CHILD_HEALTH_KINDS; i++) {
        assert_int_equal(child_health_read(bytes_of_string(text), i), CHILD_REPLACED);
    }
    assert_int_equal(child_health_read_count(bytes_of_string(text), "slow-pulls"), 8);
    assert_int_equal(child_health_read_count(bytes_of_string(text), "waiting-pulls"), UINT32_MAX);
    assert_int_equal(child_health_read_count(bytes_of_string("a=x"), "a"), 0);
    assert_int_equal(child_health_read_count(bytes_of_string("a=4294967297"), "a"), 0);
    assert_int_equal(child_health_read(bytes_of_string("reckon-dns=new"), 0), CHILD_DOWN);
}
