/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/pod/env_file.h"

#include <string.h>

#include "base/auto.h"
#include "base/text.h"
#include "unit/unit.h"

/* Expect `value` for NAME (NULL if unset), or an error that contains `why`. */
static void assert_finds(const char *text, const char *value, const char *why)
{
    AUTO(arena_deinit) struct arena arena = {0};
    struct error error = {0};
    const char *found;

    arena_init(&arena, 1 << 16);
    assert_int_equal(
        env_file_find(bytes_of_string(text), bytes_of_string("NAME"), &arena, &found, &error),
        why == NULL ? ERR_OK : ERR_INVALID);
    if (why != NULL) {
        assert_non_null(strstr(error.text, why));
    } else if (value == NULL) {
        assert_null(found);
    } else {
        assert_string_equal(found, value);
    }
}

TEST(a_value_is_the_text_between_the_quotes)
{
    assert_finds("NAME='a $b \"c\" \\n #'\n", "a $b \"c\" \\n #", NULL);
    assert_finds("# NAME='no'\n\n \t\n  NAME='yes' # why\nNAME='later'", "yes", NULL);
    assert_finds("OTHER='1\nNAME=no\n'\nNAME='two\nlines'", "two\nlines", NULL);
    assert_finds("NAME=", "", NULL);
    assert_finds("NAME= # nothing\n", "", NULL);
    assert_finds("NAME=''\n", "", NULL);
    assert_finds("NAMES='x'\n", NULL, NULL);
    assert_finds("", NULL, NULL);
    assert_finds("NAME='a'\nthis is not looked at", "a", NULL);
}

TEST(syntax_that_a_shell_would_read_differently_is_refused)
{
    assert_finds("NAME=a", NULL, "line 1: the value must be in single quotes");
    assert_finds("NAME=\"a\"", NULL, "single quotes");
    assert_finds("\nNAME = 'a'", NULL, "line 2: a line must begin with NAME=");
    assert_finds("='a'", NULL, "a line must begin with NAME=");
    assert_finds("word", NULL, "a line must begin with NAME=");
    assert_finds("NAME= 'a'", NULL, "only a comment may follow");
    assert_finds("NAME='a'b", NULL, "only a comment may follow");
    assert_finds("NAME='a'#b", NULL, "only a comment may follow");
    assert_finds("X='1\n2'\nNAME='a", NULL, "line 3: unterminated quote");
}

TEST(a_value_with_a_nul_is_refused)
{
    static const char text[] = "NAME='a\0b'";
    AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 16};
    const char *found;

    assert_int_equal(env_file_find(bytes_of(text, sizeof text - 1), bytes_of_string("NAME"), &arena,
                         &found, &(struct error){0}),
        ERR_INVALID);
}
