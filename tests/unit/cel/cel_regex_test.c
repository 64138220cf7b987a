/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/auto.h"
#include "cel/cel_regex.h"

static void a_search_sees_the_text_before_its_start(void **state)
{
    AUTO(cel_regex_destroy) struct cel_regex *regex = NULL;
    struct cel_match match;

    (void)state;
    assert_int_equal(cel_regex_create("\\ba+", 4, &regex, NULL), ERR_OK);
    assert_true(cel_regex_size(regex) > 0);
    assert_true(cel_regex_find(regex, "aa aaa", 6, 1, &match));
    assert_int_equal(match.start, 3);
    assert_int_equal(match.end, 6);
    assert_false(cel_regex_find(regex, NULL, 0, 0, NULL));
}

static void invalid_and_huge_patterns_are_rejected(void **state)
{
    struct cel_regex *regex = NULL;
    struct error error;

    (void)state;
    assert_int_equal(cel_regex_create("(a", 2, &regex, &error), ERR_MALFORMED);
    assert_string_equal(error.text, "missing ): (a");
    assert_int_equal(cel_regex_create("\\pL{1000}", 9, &regex, &error), ERR_TOO_BIG);
    assert_null(regex);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_search_sees_the_text_before_its_start),
        cmocka_unit_test(invalid_and_huge_patterns_are_rejected),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
