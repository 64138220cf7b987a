/* SPDX-License-Identifier: Apache-2.0 */
#include "base/utf8.h"

#include "base/check.h"
#include "base/short_text.h"

static bool is_continuation(uint8_t byte)
{
    return (byte & 0xc0) == 0x80;
}

/* Size of the character at `at`, 0 where it is wrong or cut: the table of RFC 3629, section 4. */
static size_t character_size(const uint8_t *at, size_t size)
{
    uint8_t low = 0x80;
    uint8_t high = 0xbf;
    uint8_t first = at[0];

    if (first < 0x80) {
        return 1;
    }
    if (first < 0xc2 || first > 0xf4) {
        return 0;
    }
    if (first < 0xe0) {
        return size >= 2 && is_continuation(at[1]) ? 2 : 0;
    }
    if (first == 0xe0) {
        low = 0xa0;
    } else if (first == 0xed) {
        high = 0x9f;
    } else if (first == 0xf0) {
        low = 0x90;
    } else if (first == 0xf4) {
        high = 0x8f;
    }
    if (size < 2 || at[1] < low || at[1] > high) {
        return 0;
    }
    if (first < 0xf0) {
        return size >= 3 && is_continuation(at[2]) ? 3 : 0;
    }
    return size >= 4 && is_continuation(at[2]) && is_continuation(at[3]) ? 4 : 0;
}

/* Whether the 32 bytes at `at` are ASCII. */
static bool is_ascii_block(const uint8_t *at)
{
    uint64_t bits = short_text_load(at, 8) | short_text_load(at + 8, 8) |
                    short_text_load(at + 16, 8) | short_text_load(at + 24, 8);

    return (bits & 0x8080808080808080u) == 0;
}

size_t utf8_valid_size(struct bytes text)
{
    size_t at = 0;

    while (at < text.size) {
        size_t step;

        /* Nearly every text is ASCII: many bytes at a time while no top bit is set. */
        while (text.size - at >= 32 && is_ascii_block(text.base + at)) {
            at += 32;
        }
        while (text.size - at >= 8 && (bytes_get_u64(text.base + at) & 0x8080808080808080u) == 0) {
            at += 8;
        }
        if (at == text.size) {
            break;
        }
        step = character_size(text.base + at, text.size - at);
        if (step == 0) {
            break;
        }
        at += step;
    }
    return at;
}

bool utf8_is_valid(struct bytes text)
{
    return (text.size < 128 && short_text_is_ascii(text, NULL)) ||
           utf8_valid_size(text) == text.size;
}

size_t utf8_mend(struct bytes text, void *out, size_t size_max)
{
    static const uint8_t replacement[] = {0xef, 0xbf, 0xbd};
    uint8_t *base = out;
    size_t size = 0;
    size_t at = 0;

    while (at < text.size) {
        size_t room = size_max - size;
        size_t valid = text.size - at < room ? text.size - at : room;

        valid = utf8_valid_size(bytes_of(text.base + at, valid));
        memcpy(base + size, text.base + at, valid);
        size += valid;
        at += valid;
        if (at == text.size || character_size(text.base + at, text.size - at) > 0 ||
            size_max - size < sizeof replacement) {
            break; /* The end of one of them. */
        }
        memcpy(base + size, replacement, sizeof replacement);
        size += sizeof replacement;
        at++;
    }
    return size;
}

size_t utf8_encode(uint32_t code, uint8_t out[UTF8_SIZE_MAX])
{
    CHECK(code <= UTF8_CODE_MAX);
    CHECK(code < 0xd800 || code > 0xdfff);
    if (code < 0x80) {
        out[0] = (uint8_t)code;
        return 1;
    }
    if (code < 0x800) {
        out[0] = (uint8_t)(0xc0 | code >> 6);
        out[1] = (uint8_t)(0x80 | (code & 0x3f));
        return 2;
    }
    if (code < 0x10000) {
        out[0] = (uint8_t)(0xe0 | code >> 12);
        out[1] = (uint8_t)(0x80 | (code >> 6 & 0x3f));
        out[2] = (uint8_t)(0x80 | (code & 0x3f));
        return 3;
    }
    out[0] = (uint8_t)(0xf0 | code >> 18);
    out[1] = (uint8_t)(0x80 | (code >> 12 & 0x3f));
    out[2] = (uint8_t)(0x80 | (code >> 6 & 0x3f));
    out[3] = (uint8_t)(0x80 | (code & 0x3f));
    return 4;
}

uint32_t utf8_decode(struct bytes text, size_t *out_size)
{
    static const uint8_t first_mask[] = {0, 0x7f, 0x1f, 0x0f, 0x07};
    size_t size;
    uint32_t code;

    CHECK(text.size > 0);
    size = character_size(text.base, text.size);
    CHECK(size > 0);
    code = text.base[0] & first_mask[size];
    for (size_t i = 1; i < size; i++) {
        code = code << 6 | (text.base[i] & 0x3f);
    }
    *out_size = size;
    return code;
}
