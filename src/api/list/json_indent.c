/* SPDX-License-Identifier: Apache-2.0 */
#include "api/list/json_indent.h"

#include <string.h>

#include "base/try.h"

static enum err begin_line(unsigned depth, struct buffer *out)
{
    TRY(buffer_append(out, "\n", 1));
    for (unsigned i = 0; i < depth; i++) {
        TRY(buffer_append(out, "  ", 2));
    }
    return ERR_OK;
}

/* The size of the string or empty container at `at`; else 1. */
static size_t token_size(struct bytes text, size_t at)
{
    size_t end = at + 1;

    if (text.base[at] != '"') {
        return end < text.size && (memcmp(text.base + at, "{}", 2) == 0 ||
                                      memcmp(text.base + at, "[]", 2) == 0)
                   ? 2
                   : 1;
    }
    while (end + 1 < text.size && text.base[end] != '"') {
        end += text.base[end] == '\\' ? 2 : 1;
    }
    return (end < text.size ? end + 1 : text.size) - at;
}

enum err json_indent_append(struct bytes text, unsigned depth, struct buffer *out)
{
    for (size_t at = 0, size; at < text.size; at += size) {
        uint8_t first = text.base[at];

        size = token_size(text, at);
        if ((first == '}' || first == ']') && depth > 0) {
            TRY(begin_line(--depth, out));
        }
        TRY(buffer_append(out, text.base + at, size));
        if (first == ':') {
            TRY(buffer_append(out, " ", 1));
        } else if (first == ',' || ((first == '{' || first == '[') && size == 1)) {
            depth += first != ',';
            TRY(begin_line(depth, out));
        }
    }
    return ERR_OK;
}
