/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/syntax/completion.h"

#include <string.h>

#include "base/auto.h"
#include "unit/unit.h"

static const char *candidates(const char *line)
{
    static char text[1 << 16];
    char copy[256], *rest = copy, *words[16];
    FILE *out = fmemopen(memset(text, 0, sizeof text), sizeof text, "w");
    int count = 0;

    (void)snprintf(copy, sizeof copy, "%s", line);
    while (rest != NULL) {
        words[count++] = strsep(&rest, " ");
    }
    completion_print(count, words, out);
    assert_int_equal(fclose(out), 0);
    return text;
}

TEST(a_subcommand_does_not_hide_those_that_begin_with_its_name)
{
    assert_non_null(strstr(candidates("mirror st"), "status\t"));
    assert_non_null(strstr(candidates("snapshot "), "restore\t"));
    assert_non_null(strstr(candidates("-n a hist"), "history\t"));
    assert_non_null(strstr(candidates("backup verify --"), "--backup-key\t"));
    assert_string_equal(candidates("up no"), "");
}

TEST(values_are_not_completed_as_flags)
{
    assert_string_equal(candidates("apply -f "), "");
    assert_string_equal(candidates("restore "), "");
    assert_string_equal(candidates("server --log-format "), "text\njson\n");
    assert_string_equal(candidates("server --log-format = j"), "json\n");
}

TEST(other_shells_are_refused_by_name)
{
    AUTO(buffer_deinit) struct buffer out = {.size_max = 1 << 20};
    struct error error = {0};

    assert_int_equal(completion_write("csh", &out, &error), ERR_INVALID);
    assert_non_null(strstr(error.text, "csh"));
}
