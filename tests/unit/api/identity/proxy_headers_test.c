/* SPDX-License-Identifier: Apache-2.0 */
#include "api/identity/proxy_headers.h"

#include "base/text.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

TEST(the_first_listed_header_names_the_user_and_all_name_groups)
{
    static const char *const lines[][2] = {{"second", "bob"}, {"first", "ann"}, {"first", "eve"},
        {"group", "a"}, {"GROUP", ""}, {"Group", "b,c"}, {"X-A%2Fb", "1"}, {"groups", "no"}};
    const struct proxy_headers headers = {.username = bytes_of_string("None,First,Second"),
        .group = bytes_of_string("Group"),
        .extra_prefix = bytes_of_string("x-")};
    struct http_head head = {.headers_count = sizeof lines / sizeof lines[0]};
    struct doc user;

    for (unsigned i = 0; i < head.headers_count; i++) {
        head.headers[i] =
            (struct http_header){bytes_of_string(lines[i][0]), bytes_of_string(lines[i][1])};
        assert_int_equal(
            proxy_headers_has(&headers, head.headers[i].name), i + 1 < head.headers_count);
    }
    user = proxy_headers_user(&headers, &head, yaml_doc_tree());
    yaml_doc_assert(&user, "{username: ann, groups: [a, 'b,c'], extra: {a/b: ['1']}}");
}

TEST(a_uid_header_describes_the_user)
{
    assert_true(proxy_headers_has(
        &(struct proxy_headers){.uid = bytes_of_string("Uid")}, bytes_of_string("uid")));
}

TEST(only_complete_escapes_of_an_extra_key_are_decoded)
{
    assert_true(text_is(
        proxy_headers_extra_key(yaml_doc_arena(), bytes_of_string("A41-%zz%41")), "a41-%zzA"));
    assert_true(text_is(proxy_headers_extra_key(yaml_doc_arena(), bytes_of("%41", 2)), "%4"));
}
