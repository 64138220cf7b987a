/* SPDX-License-Identifier: Apache-2.0 */
#include "base/text_match.h"

#include <ctype.h>

#include "unit/unit.h"

TEST(classes_are_those_of_the_c_locale)
{
    for (int byte = -1; byte < 256; byte++) {
        assert_int_equal(text_is_digit(byte), isdigit(byte) != 0);
        assert_int_equal(text_is_letter(byte), isalpha(byte) != 0);
    }
}

TEST(matches_stay_within_the_text)
{
    const struct bytes text = bytes_of("web.svc.local", 7);

    assert_true(text_ends_with(text, ".svc"));
    assert_true(text_ends_with(text, "web.svc"));
    assert_false(text_ends_with(text, ".web.svc"));
    assert_true(text_ends_with(bytes_of(NULL, 0), ""));
    assert_true(text_contains(text, "b.s"));
    assert_false(text_contains(text, "svc."));
    assert_false(text_contains(bytes_of(NULL, 0), ""));
}
