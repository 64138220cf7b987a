/* SPDX-License-Identifier: Apache-2.0 */
#include "base/yaml_source.h"

#include <string.h>

#include "base/auto.h"
#include "unit/unit.h"

#define SIZE_LIMIT ((size_t)1 << 20)

static void assert_read(struct bytes text, const char *expected)
{
    AUTO(yaml_source_deinit) struct yaml_source source = {0};
    struct error error = {0};

    assert_int_equal(yaml_source_init(&source, text, SIZE_LIMIT, &error), ERR_OK);
    assert_int_equal(source.text.size, strlen(expected));
    assert_memory_equal(source.text.base, expected, source.text.size);
}

static void assert_not_read(struct bytes text, size_t size_max, enum err expected)
{
    AUTO(yaml_source_deinit) struct yaml_source source = {0};
    struct error error = {0};

    assert_int_equal(yaml_source_init(&source, text, size_max, &error), expected);
    assert_int_equal(error.code, expected);
}

TEST(byte_order_marks_are_removed_and_wide_encodings_become_utf8)
{
    assert_read(bytes_of("a: 1", 4), "a: 1");
    assert_read(bytes_of("\xef\xbb\xbf"
                         "a",
                    4),
        "a");
    assert_read(bytes_of("\xff\xfe"
                         "a\0\xe4\0\x3d\xd8\0\xde",
                    10),
        "a\u00e4\U0001f600");
    assert_read(bytes_of("\xfe\xff\0a\0\xe4\xd8\x3d\xde\0", 10), "a\u00e4\U0001f600");
    assert_read(bytes_of("\xff\xfe", 2), "");
}

TEST(invalid_encodings_are_refused)
{
    assert_not_read(bytes_of("a\xff", 2), SIZE_LIMIT, ERR_MALFORMED);
    assert_not_read(bytes_of("\xff\xfe"
                             "a",
                        3),
        SIZE_LIMIT, ERR_MALFORMED);
    assert_not_read(bytes_of("\xff\xfe\x3d\xd8", 4), SIZE_LIMIT, ERR_MALFORMED);
    assert_not_read(bytes_of("\xff\xfe\0\xde"
                             "a\0",
                        6),
        SIZE_LIMIT, ERR_MALFORMED);
    assert_not_read(bytes_of("\xff\xfe"
                             "a\0a\0a\0",
                        8),
        2, ERR_TOO_BIG);
}

TEST(invalid_escapes_are_repaired_up_to_the_closing_quote)
{
    static const char text[] = "\u00e4: \"a\\'b\\\"\\'\" '\\'";
    AUTO(yaml_source_deinit) struct yaml_source source = {0};

    assert_int_equal(yaml_source_init(&source, bytes_of_string(text), SIZE_LIMIT, NULL), ERR_OK);
    assert_false(yaml_source_mend(&source, 4));
    assert_false(yaml_source_mend(&source, 1000));
    assert_true(yaml_source_mend(&source, 5));
    assert_int_equal(source.text.size, strlen("\u00e4: \"a'b\\\"'\" '\\'"));
    assert_memory_equal(source.text.base, "\u00e4: \"a'b\\\"'\" '\\'", source.text.size);
}

TEST(repairing_escapes_takes_linear_work)
{
    AUTO(yaml_source_deinit) struct yaml_source source = {0};
    AUTO(buffer_deinit) struct buffer text = {.size_max = SIZE_LIMIT};
    size_t size;
    size_t count = 0;

    for (int i = 0; i < 50000; i++) {
        assert_int_equal(buffer_append(&text, "\\'\" ", 4), ERR_OK);
    }
    size = text.size;
    assert_int_equal(yaml_source_init(&source, buffer_bytes(&text), SIZE_LIMIT, NULL), ERR_OK);
    while (yaml_source_mend(&source, 3 * count)) {
        count++;
    }
    assert_in_range(count, 2, 2 + YAML_SOURCE_REREAD);
    assert_int_equal(source.text.size, size - count);
}

TEST(each_joined_file_may_have_a_byte_order_mark)
{
    static const char joined[] = "\ufeffa: 1\r\n---\r\n\ufeffb: '\ufeff'\n\ufeff---\n\ufeff";
    static const char clean[] = "a: 1\r\n---\r\nb: '\ufeff'\n---\n";
    AUTO(yaml_source_deinit) struct yaml_source source = {0};

    assert_int_equal(yaml_source_init(&source, bytes_of_string(joined), SIZE_LIMIT, NULL), ERR_OK);
    assert_true(bytes_are_equal(source.text, bytes_of_string(clean)));
}
