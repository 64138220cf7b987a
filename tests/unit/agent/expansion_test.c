/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/expansion.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static const char *const env[] = {"A=one", "B=", "A=two", "LONG=x y"};

static void assert_expands(const char *text, const char *expected)
{
    struct arena arena;

    arena_init(&arena, 1 << 16);
    assert_string_equal(expansion_make(&arena, bytes_of_string(text), env, 4), expected);
    arena_deinit(&arena);
}

static void references_become_values(void **cmocka_state)
{
    (void)cmocka_state;
    assert_expands("$(A)", "two");
    assert_expands("<$(B)>", "<>");
    assert_expands("$(A)$(LONG)", "twox y");
    assert_expands("", "");
}

static void what_is_no_reference_stays(void **cmocka_state)
{
    (void)cmocka_state;
    assert_expands("$(C)", "$(C)");
    assert_expands("$$(A)", "$(A)");
    assert_expands("$A $", "$A $");
    assert_expands("$(A", "$(A");
    assert_expands("$$$(A)", "$two");
    assert_expands("$(A)$(A$$", "two$(A$");
}

static void the_last_value_of_a_name_counts(void **cmocka_state)
{
    (void)cmocka_state;
    assert_string_equal(expansion_find(bytes_of_string("A"), env, 4), "two");
    assert_string_equal(expansion_find(bytes_of_string("A"), env, 2), "one");
    assert_null(expansion_find(bytes_of_string("LON"), env, 4));
    assert_null(expansion_find(bytes_of("A=two\0past the end", 18), env, 4));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(references_become_values),
        cmocka_unit_test(what_is_no_reference_stays),
        cmocka_unit_test(the_last_value_of_a_name_counts),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
