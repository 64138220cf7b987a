/* SPDX-License-Identifier: Apache-2.0 */
#include "base/shell_quote.h"

#include "base/auto.h"
#include "base/text.h"
#include "unit/unit.h"

TEST(only_words_that_a_shell_interprets_are_quoted)
{
    static const char *const cases[][2] = {
        {"role/a:b", "role/a:b"}, {"role/a;b'c", "'role/a;b'\\''c'"}, {"", "''"}, {"$x", "'$x'"}};
    AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 20};

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        assert_true(text_is(shell_quote(bytes_of_string(cases[i][0]), &arena), cases[i][1]));
    }
}
