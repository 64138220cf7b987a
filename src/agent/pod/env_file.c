/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/pod/env_file.h"

#include <string.h>

#include "agent/c_string.h"
#include "base/text.h"
#include "base/try.h"

struct reader {
    struct bytes rest;
    unsigned line; /* The line number of `rest`. */
    struct error *error;
};

static enum err fail(const struct reader *reader, const char *why)
{
    return error_set(reader->error, ERR_INVALID,
        "invalid environment variable format at line %u: %s", reader->line, why);
}

static void skip(struct reader *reader, size_t size)
{
    reader->rest = bytes_of(reader->rest.base + size, reader->rest.size - size);
}

static size_t count_blanks(struct bytes text)
{
    size_t count = 0;

    while (count < text.size && (text.base[count] == ' ' || text.base[count] == '\t')) {
        count++;
    }
    return count;
}

/* The length of the first line, without the newline. */
static size_t find_end(struct bytes text)
{
    const uint8_t *end = text.size == 0 ? NULL : memchr(text.base, '\n', text.size);

    return end == NULL ? text.size : (size_t)(end - text.base);
}

/* Skip the rest of the line, which may contain only a comment. */
static enum err end_line(struct reader *reader)
{
    size_t blanks = count_blanks(reader->rest), end = find_end(reader->rest);

    if (blanks < end && (blanks == 0 || reader->rest.base[blanks] != '#')) {
        return fail(reader, "only a comment may follow the value");
    }
    skip(reader, end < reader->rest.size ? end + 1 : end);
    reader->line++;
    return ERR_OK;
}

/* Read a value: literal text in single quotes, or nothing for an empty value. */
static enum err read_value(struct reader *reader, struct bytes *out_value)
{
    const uint8_t *end;

    *out_value = bytes_of(NULL, 0);
    if (count_blanks(reader->rest) > 0 || find_end(reader->rest) == 0) {
        return end_line(reader);
    }
    if (reader->rest.base[0] != '\'') {
        return fail(reader, "the value must be in single quotes");
    }
    skip(reader, 1);
    end = reader->rest.size == 0 ? NULL : memchr(reader->rest.base, '\'', reader->rest.size);
    if (end == NULL) {
        return fail(reader, "unterminated quote");
    }
    *out_value = bytes_of(reader->rest.base, (size_t)(end - reader->rest.base));
    for (size_t i = 0; i < out_value->size; i++) {
        reader->line += out_value->base[i] == '\n';
    }
    skip(reader, out_value->size + 1);
    return end_line(reader);
}

enum err env_file_find(struct bytes text, struct bytes name, struct arena *arena,
    const char **out_value, struct error *error)
{
    struct reader reader = {.rest = text, .line = 1, .error = error};

    *out_value = NULL;
    while (reader.rest.size > 0) {
        struct bytes found, value;
        const uint8_t *equals;
        size_t end;

        skip(&reader, count_blanks(reader.rest));
        end = find_end(reader.rest);
        if (end == 0 || reader.rest.base[0] == '#') {
            skip(&reader, end < reader.rest.size ? end + 1 : end);
            reader.line++;
            continue;
        }
        equals = memchr(reader.rest.base, '=', end);
        if (equals == NULL || equals == reader.rest.base || equals[-1] == ' ' ||
            equals[-1] == '\t') {
            return fail(&reader, "a line must begin with NAME=");
        }
        found = bytes_of(reader.rest.base, (size_t)(equals - reader.rest.base));
        skip(&reader, found.size + 1);
        TRY(read_value(&reader, &value));
        if (bytes_are_equal(found, name)) {
            return c_string_copy(value, "a value in the env file", arena, out_value, error);
        }
    }
    return ERR_OK;
}
