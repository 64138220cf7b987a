/* SPDX-License-Identifier: Apache-2.0 */
#include "security/user_tokens.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/auto.h"
#include "base/text.h"

static void users_are_found_by_their_tokens(void **cmocka_state)
{
    static const char text[] = "secret,alice,u1,\"admins,viewers\"\r\n"
                               "\n"
                               "\"two \"\"words\"\", and more\",bob,u2\n"
                               "third,carol,,one,ignored\n"
                               "fourth,dave,u4,";
    AUTO(user_tokens_destroy) struct user_tokens *tokens = NULL;
    struct error error = {0};
    const struct user_token *user;
    (void)cmocka_state;

    if (user_tokens_parse(bytes_of_string(text), &tokens, &error) != ERR_OK) {
        fail_msg("%s", error.text);
    }
    user = user_tokens_find(tokens, bytes_of_string("secret"));
    assert_non_null(user);
    assert_true(text_is(user->name, "alice"));
    assert_true(text_is(user->uid, "u1"));
    assert_int_equal(user->groups_count, 2);
    assert_true(text_is(user->groups[0], "admins"));
    assert_true(text_is(user->groups[1], "viewers"));
    user = user_tokens_find(tokens, bytes_of_string("two \"words\", and more"));
    assert_non_null(user);
    assert_true(text_is(user->name, "bob"));
    assert_int_equal(user->groups_count, 0);
    assert_int_equal(user->line, 3);
    user = user_tokens_find(tokens, bytes_of_string("third"));
    assert_non_null(user);
    assert_int_equal(user->uid.size, 0);
    assert_int_equal(user->groups_count, 1);
    assert_non_null(user_tokens_find(tokens, bytes_of_string("fourth")));
    assert_null(user_tokens_find(tokens, bytes_of_string("alice")));
    assert_null(user_tokens_find(tokens, bytes_of_string("")));
    assert_null(user_tokens_find(NULL, bytes_of_string("secret")));
}

static void a_wrong_line_is_named(void **cmocka_state)
{
    static const struct {
        const char *text;
        const char *fault;
    } cases[] = {
        {"a,b\n", "line 1: at least three columns are expected: token, user, uid"},
        {"a,b,c\n,b,c\n", "line 2: the token is empty"},
        {"a,,c", "line 1: the user name is empty"},
        {"\"a,b,c\n", "line 2: unterminated quote"},
        {"\"a\"b,b,c\n", "line 1: unexpected text after a quoted column"},
        {"a\"b,b,c\n", "line 1: unexpected quote in an unquoted column"},
        {"a,b,c\nd,e,f\na,g,h\n", "line 3: duplicate of the token in line 1"},
        {"a,b,c,\"1,2,3,4,5,6,7,8,9,0,1,2,3,4,5,6,7,8,9,0,1,2,3,4,5,6,7,8,9,0,1,2\"",
            "line 1: there are too many groups"},
    };
    (void)cmocka_state;

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct user_tokens *tokens = NULL;
        struct error error = {0};

        assert_int_equal(
            user_tokens_parse(bytes_of_string(cases[i].text), &tokens, &error), ERR_MALFORMED);
        assert_string_equal(error.text, cases[i].fault);
        assert_null(tokens);
    }
}

static void an_empty_file_has_nobody(void **cmocka_state)
{
    AUTO(user_tokens_destroy) struct user_tokens *tokens = NULL;
    (void)cmocka_state;

    assert_int_equal(user_tokens_parse(bytes_of_string("\r\n\n"), &tokens, NULL), ERR_OK);
    assert_null(user_tokens_find(tokens, bytes_of_string("a")));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(users_are_found_by_their_tokens),
        cmocka_unit_test(a_wrong_line_is_named),
        cmocka_unit_test(an_empty_file_has_nobody),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
