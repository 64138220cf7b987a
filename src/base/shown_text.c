/* SPDX-License-Identifier: Apache-2.0 */
#include "base/shown_text.h"

#include <stdio.h>

#include "base/auto.h"
#include "base/try.h"
#include "base/utf8.h"

enum { PIECE = 64, CHARACTER_MAX = 4 /* Bytes. */ };

/* Whether a terminal would interpret the character rather than display it. */
static bool needs_escape(uint32_t code, bool has_lines)
{
    return (code < 0x20 && !(has_lines && code == '\n')) || (code >= 0x7f && code <= 0x9f) ||
           code == 0x61c || code == 0x200e || code == 0x200f ||
           (code >= 0x2028 && code <= 0x202e) || (code >= 0x2066 && code <= 0x2069) ||
           code == 0xfeff;
}

/* Returns the length of the prefix that needs no escapes. The next character is `out_code`, with
 * `out_size` bytes; that size is 0 at the end. */
static size_t find_escape(struct bytes text, bool has_lines, uint32_t *out_code, size_t *out_size)
{
    size_t valid = utf8_valid_size(text);
    size_t at = 0;

    while (at < valid) {
        *out_code = utf8_decode(bytes_of(text.base + at, valid - at), out_size);
        if (needs_escape(*out_code, has_lines)) {
            return at;
        }
        at += *out_size;
    }
    *out_code = 0xfffd;
    *out_size = valid < text.size ? 1 : 0;
    return at;
}

enum err shown_text_append(struct bytes text, bool has_lines, struct buffer *out)
{
    while (text.size > 0) {
        /* Small pieces keep this linear, because a piece is validated again after each escape. */
        struct bytes piece = bytes_of(text.base, text.size < PIECE ? text.size : PIECE);
        char escape[SHOWN_TEXT_GROWTH + 1];
        uint32_t code;
        size_t size, shown;

        while (piece.size < text.size && piece.size < PIECE + CHARACTER_MAX &&
               (text.base[piece.size] & 0xc0) == 0x80) {
            piece.size++;
        }
        shown = find_escape(piece, has_lines, &code, &size);
        TRY(buffer_append(out, text.base, shown));
        if (size > 0) {
            (void)snprintf(escape, sizeof escape, "\\u%04x", code & 0xffff);
            TRY(buffer_append(out, escape, SHOWN_TEXT_GROWTH));
        }
        text = bytes_of(text.base + shown + size, text.size - shown - size);
    }
    return ERR_OK;
}

struct bytes shown_text_make(struct arena *arena, struct bytes text, bool has_lines)
{
    AUTO(buffer_deinit) struct buffer shown = {.size_max = SHOWN_TEXT_GROWTH * text.size + 1};
    const struct bytes placeholder = bytes_of_string("(too long to show)");
    const uint8_t *copy;
    uint32_t code;
    size_t size;

    if (find_escape(text, has_lines, &code, &size) == text.size) {
        return text;
    }
    if (shown_text_append(text, has_lines, &shown) != ERR_OK) {
        return placeholder;
    }
    copy = arena_copy(arena, buffer_bytes(&shown));
    return copy == NULL ? placeholder : bytes_of(copy, shown.size);
}
