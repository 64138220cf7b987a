/* SPDX-License-Identifier: Apache-2.0 */
/* tests/programs/team_ui_test.py signs in with a real provider. */
#include "ui/team/ui_team.h"

#include "base/text.h"
#include "unit/unit.h"

TEST(cookies_are_found_by_their_whole_name)
{
    struct http_head head;

    assert_int_equal(
        http_head_decode(
            bytes_of_string(
                "GET / HTTP/1.1\r\nOther: a=0\r\nCookie: aa=1;; a=2=\r\ncookie: b=3\r\n\r\n"),
            &head),
        ERR_OK);
    assert_true(text_is(ui_team_cookie(&head, "a"), "2="));
    assert_true(text_is(ui_team_cookie(&head, "b"), "3"));
    assert_int_equal(ui_team_cookie(&head, "c").size, 0);
}

TEST(urls_without_tls_or_with_a_path_are_refused)
{
    static const char *const cases[][2] = {{"http://ui.invalid", "--public-url"},
        {"https://ui.invalid/reckon", "--public-url"}, {"ui.invalid", "--public-url"},
        {"https://ui.invalid/", "--server"}, {"http://localhost", "--server"}};

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const struct ui_team_options options = {
            .public_url = cases[i][0], .server = "http://api.invalid"};
        struct ui_team *team = NULL;
        struct error error = {0};

        assert_int_equal(ui_team_create(&options, &team, &error), ERR_INVALID);
        assert_true(text_begins(bytes_of_string(error.text), cases[i][1]));
    }
}
