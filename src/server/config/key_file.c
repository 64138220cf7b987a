/* SPDX-License-Identifier: Apache-2.0 */
#include "server/config/key_file.h"

#include <string.h>

#include "base/text.h"
#include "base/try.h"
#include "server/data_dir.h"

/* The last four are a no-break space, a zero-width space, a byte order mark and DOS's end of file.
 */
static const char *const blanks[] = {" ", "\t", "\r", "\u00a0", "\u200b", "\ufeff", "\x1a"};

static bool trim_once(struct bytes *line)
{
    for (size_t i = 0; i < sizeof blanks / sizeof blanks[0]; i++) {
        const size_t size = strlen(blanks[i]);

        if (text_begins(*line, blanks[i])) {
            *line = bytes_of(line->base + size, line->size - size);
            return true;
        }
        if (line->size >= size && memcmp(line->base + line->size - size, blanks[i], size) == 0) {
            line->size -= size;
            return true;
        }
    }
    return false;
}

/* A CR ends a line, unless only further CRs separate it from an LF. */
static void convert_lone_crs(uint8_t *text, size_t size)
{
    bool precedes_lf = false;

    for (size_t i = size; i-- > 0;) {
        if (text[i] != '\r') {
            precedes_lf = text[i] == '\n';
        } else if (!precedes_lf) {
            text[i] = '\n';
        }
    }
}

void key_file_normalize(struct buffer *text, size_t start)
{
    const size_t former_size = text->size;
    struct bytes rest = buffer_rest(text, start, SIZE_MAX), line;
    bool is_ended;

    if (rest.size == 0) {
        return;
    }
    convert_lone_crs(text->base + start, rest.size);
    is_ended = rest.base[rest.size - 1] == '\n';
    text->size = start;
    while (text_next(&rest, '\n', &line)) {
        while (trim_once(&line)) {
        }
        if (line.size > 0) {
            memmove(text->base + text->size, line.base, line.size);
        }
        text->size += line.size;
        if (text->size > start && (rest.size > 0 || is_ended)) {
            text->base[text->size++] = '\n';
        }
    }
    while (text->size > start + 1 && memcmp(text->base + text->size - 2, "\n\n", 2) == 0) {
        text->size--;
    }
    explicit_bzero(text->base + text->size, former_size - text->size);
}

/* Without a byte order mark, UTF-16 shows by a zero in its first character. */
static bool is_utf16(struct bytes text)
{
    return text_begins(text, "\xff\xfe") || text_begins(text, "\xfe\xff") ||
           (text.size >= 4 && (text.base[0] == 0) != (text.base[1] == 0) &&
               (text.base[0] == 0) == (text.base[2] == 0) &&
               (text.base[1] == 0) == (text.base[3] == 0));
}

enum err key_file_read(struct env *env, const char *path, struct buffer *out, struct error *error)
{
    const size_t start = out->size;

    TRY(data_dir_read_path(env, path, out, error));
    if (is_utf16(buffer_rest(out, start, SIZE_MAX))) {
        return error_set(error, ERR_INVALID, "%s is in UTF-16: save it as UTF-8", path);
    }
    key_file_normalize(out, start);
    return ERR_OK;
}

enum err key_file_read_value(
    struct env *env, const char *path, struct buffer *out, struct error *error)
{
    const size_t start = out->size;

    TRY(key_file_read(env, path, out, error));
    if (out->size > start && out->base[out->size - 1] == '\n') {
        out->size--;
    }
    return ERR_OK;
}
