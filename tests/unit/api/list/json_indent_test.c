/* SPDX-License-Identifier: Apache-2.0 */
#include "api/list/json_indent.h"

#include "base/auto.h"
#include "base/text.h"
#include "unit/unit.h"

/* The expected text is that of Python's json.dumps() with indent=2. */
TEST(pieces_are_indented_like_the_whole_and_strings_stay)
{
    static const char *const pieces[] = {
        "{\"a\":{},\"items\":[", "{\"b\":\"{[,:\\\"]}\\\\\",\"c\":[]}", ",[1,null]", "]}\n"};
    AUTO(buffer_deinit) struct buffer out = {.size_max = 1024};

    for (unsigned i = 0; i < sizeof pieces / sizeof pieces[0]; i++) {
        assert_int_equal(
            json_indent_append(bytes_of_string(pieces[i]), i == 0 ? 0 : 2, &out), ERR_OK);
    }
    assert_true(text_is(buffer_bytes(&out),
        "{\n  \"a\": {},\n  \"items\": [\n    {\n      \"b\": \"{[,:\\\"]}\\\\\",\n"
        "      \"c\": []\n    },\n    [\n      1,\n      null\n    ]\n  ]\n}\n"));
}
