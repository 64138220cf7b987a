/* SPDX-License-Identifier: Apache-2.0 */
#include "base/auto.h"
#include "base/text.h"
#include "history/replay/entries/redacted.h"
#include "support/packed.h"
#include "unit/unit.h"

#define GAP(size) REDACTED_VALUE " (" #size " bytes)\n"

/* `wanted` is NULL if the edit is refused. */
static bool gives(const char *before, const char *edit, const char *wanted)
{
    AUTO(buffer_deinit) struct buffer parts = {.size_max = 1000}, out = {.size_max = 1000};
    const enum err err = redacted_text_edit(bytes_of_string(before), packed(&parts, edit), &out);

    return wanted != NULL ? err == ERR_OK && text_is(buffer_bytes(&out), wanted)
                          : err == ERR_MALFORMED;
}

TEST(known_lines_keep_their_places)
{
    assert_true(gives("", "[[0,20],'one\n',[25,30]]", GAP(20) "one\n" GAP(30)));
    assert_true(gives(GAP(20) "one\n" GAP(30), "[[0,34],'two\n',[40,14]]",
        GAP(20) "one\n" GAP(10) "two\n" GAP(14)));
    assert_true(gives(GAP(20) "one\n" GAP(30), "[[24,30],[0,24]]", GAP(50) "one\n"));
    assert_true(gives("one\ntwo\n", "[[4,4],'three\n']", "two\nthree\n"));
}

TEST(a_redacted_string_has_no_known_place)
{
    assert_true(gives("one " REDACTED_VALUE "\ntwo\n", "[[0,20],'x']", GAP(20) "x"));
    assert_true(gives("one\n" GAP(12345678901), "[[0,20]]", GAP(20)));
}

TEST(a_malformed_edit_is_refused)
{
    assert_true(gives("", "[[0]]", NULL));
    assert_true(gives("\xc3\xa4", "[[1,1]]", NULL));
}
