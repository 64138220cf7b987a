/* SPDX-License-Identifier: Apache-2.0 */
#include "history/redact/value_set.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/auto.h"

static struct value_set set;

static int set_up(void **cmocka_state)
{
    (void)cmocka_state;
    value_set_init(&set, 1 << 24);
    return 0;
}

static int tear_down(void **cmocka_state)
{
    (void)cmocka_state;
    value_set_deinit(&set);
    return 0;
}

static void add(const char *text)
{
    assert_int_equal(value_set_add(&set, bytes_of_string(text)), ERR_OK);
}

static bool has(const char *text)
{
    return value_set_has(&set, bytes_of_string(text));
}

static void short_values_are_found_alone_and_others_inside(void **cmocka_state)
{
    (void)cmocka_state;
    assert_false(has("red") || has("hunter2hunter2"));
    add("red");
    add("");
    add("hunter2hunter2");
    add("password");
    assert_true(has("red"));
    assert_false(has("redder"));
    assert_false(has("a red text of some length"));
    assert_false(has(""));
    assert_true(has("hunter2hunter2"));
    assert_true(has("{\"p\":\"hunter2hunter2\"}"));
    assert_true(has("hunter2hunter2, and more"));
    assert_true(has("more, and hunter2hunter2"));
    assert_true(has("my password"));
    assert_false(has("hunter2hunter"));
    assert_false(has("passwore, hunter2 hunter2"));
}

static void many_values_are_as_quick_as_few(void **cmocka_state)
{
    enum { COUNT = 50000 };
    char text[32];

    (void)cmocka_state;
    for (int i = 0; i < COUNT; i++) {
        (void)snprintf(text, sizeof text, "value-%06d", i);
        add(text);
        add(text);
    }
    assert_int_equal(set.values.count, COUNT);
    assert_int_equal(set.sizes_count, 1);
    for (int i = 0; i < COUNT; i++) {
        (void)snprintf(text, sizeof text, "another-%06d", i);
        assert_false(has(text));
    }
    assert_true(has("a value-049999 at its end"));
}

static void what_has_no_room_is_refused(void **cmocka_state)
{
    static char text[1 << 20];

    (void)cmocka_state;
    value_set_deinit(&set);
    value_set_init(&set, 1 << 16);
    assert_int_equal(value_set_add(&set, bytes_of(text, sizeof text)), ERR_TOO_BIG);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            short_values_are_found_alone_and_others_inside, set_up, tear_down),
        cmocka_unit_test_setup_teardown(many_values_are_as_quick_as_few, set_up, tear_down),
        cmocka_unit_test_setup_teardown(what_has_no_room_is_refused, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
