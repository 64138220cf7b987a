/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/c_string.h"

#include "base/auto.h"
#include "support/wire_vector.h"
#include "unit/unit.h"

TEST(a_string_is_copied_whole_or_not_at_all)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 16};
    struct arena full = {0};
    struct error error = {0};
    const char *string = NULL;
    char fixed[4];

    assert_int_equal(c_string_copy(bytes_of("ab\0", 3), "x", &arena, &string, &error), ERR_INVALID);
    assert_string_equal(error.text, "x contains a NUL byte");
    assert_null(string);
    assert_int_equal(c_string_copy(bytes_of("ab", 2), "x", &full, &string, &error), ERR_TOO_BIG);
    assert_string_equal(c_string_of(&arena, bytes_of("abc", 2)), "ab");
    assert_string_equal(c_string_of(&arena, bytes_of(NULL, 0)), "");
    assert_null(c_string_of(&arena, bytes_of("\0a", 2)));
    assert_false(c_string_fill(bytes_of("abcd", 4), fixed, sizeof fixed));
    assert_true(c_string_fill(bytes_of("abcd", 3), fixed, sizeof fixed));
    assert_string_equal(fixed, "abc");
}

TEST(a_nul_anywhere_in_a_document_is_named)
{
    static const char *const cases[][2] = {{"{\"a\":[1,\"b\",{\"c\":null}]}", ""},
        {"{\"a\":[1,{\"b\":\"c\\u0000\"},2],\"d\":1}", "a[1].b contains a NUL byte"},
        {"{\"a\":{\"b\\u0000\":1}}", "a key of a contains a NUL byte"},
        {"\"\\u0000\"", "a field contains a NUL byte"}};
    AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 20};

    assert_int_equal(c_string_check(NULL, NULL, NULL), ERR_OK);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const struct doc doc = wire_vector_json(cases[i][0], &arena);
        struct error error = {0};

        assert_int_equal(c_string_check(&doc, NULL, &error), i == 0 ? ERR_OK : ERR_INVALID);
        assert_string_equal(error.text, cases[i][1]);
    }
}
