/* SPDX-License-Identifier: Apache-2.0 */
#include "server/config/key_file.h"

#include <stdlib.h>
#include <unistd.h>

#include "base/auto.h"
#include "base/env_posix.h"
#include "unit/unit.h"

typedef enum err (*reader_fn)(struct env *, const char *, struct buffer *, struct error *);

static enum err read_as_file(
    reader_fn reader, struct bytes content, struct buffer *out, struct error *error)
{
    AUTO(env_posix_destroy) struct env *env = NULL;
    char path[] = "/tmp/reckon-test-XXXXXX";
    int file = mkstemp(path);
    enum err err;

    assert_int_equal(write(file, content.base, content.size), content.size);
    assert_int_equal(close(file), 0);
    assert_int_equal(env_posix_create(&env), ERR_OK);
    err = reader(env, path, out, error);
    assert_int_equal(unlink(path), 0);
    return err;
}

static void expect(reader_fn reader, const char *content, const char *plain)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = 256};

    assert_int_equal(buffer_append(&text, " \n", 2), ERR_OK); /* What is there already stays. */
    assert_int_equal(read_as_file(reader, bytes_of_string(content), &text, NULL), ERR_OK);
    assert_int_equal(buffer_append(&text, "", 1), ERR_OK);
    assert_memory_equal(text.base, " \n", 2);
    assert_string_equal(text.base + 2, plain);
}

TEST(saved_forms_give_the_plain_text)
{
    static const char *const forms[] = {"a b\n\nc\n", "a b\r\n\r\nc\r\n", "a b\r\rc\r",
        "a b\r\r\n\r\r\nc\r\r\n", "\ufeffa b\n\nc\n", " a b \t\n \n\tc \n", "\n\na b\n\nc\n\n  \n",
        "a b\u00a0\n\n\u200bc\n  ", "a b\n\nc\n\x1a"};

    for (size_t i = 0; i < sizeof forms / sizeof forms[0]; i++) {
        expect(key_file_read, forms[i], "a b\n\nc\n");
        expect(key_file_read_value, forms[i], "a b\n\nc");
    }
    expect(key_file_read, "a ", "a");
    expect(key_file_read_value, "", "");
    expect(key_file_read_value, "\ufeff \r\n", "");
}

TEST(utf16_is_named)
{
    static const char forms[][6] = {"\xff\xfe"
                                    "a\0b",
        "\xfe\xff\0a\0b", "a\0b\0c", "\0a\0b\0c"};

    for (size_t i = 0; i < sizeof forms / sizeof forms[0]; i++) {
        AUTO(buffer_deinit) struct buffer text = {.size_max = 256};
        struct error error = {0};

        assert_int_equal(
            read_as_file(key_file_read, bytes_of(forms[i], sizeof forms[i]), &text, &error),
            ERR_INVALID);
        assert_non_null(strstr(error.text, "UTF-16"));
    }
}
