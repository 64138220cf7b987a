/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Inline operations on the keys and values of documents. Most have under 32 bytes, so a call of the
 * C library would cost more than the work. Any size is allowed, and no byte outside it is read.
 *
 * Thread   any: pure functions.
 */
#ifndef BASE_SHORT_TEXT_H
#define BASE_SHORT_TEXT_H

#include "base/bytes.h"

#define ALWAYS_INLINE static inline __attribute__((always_inline))
/* For the rare branch of a hot function, which then has fewer registers to save. */
#define NEVER_INLINE static __attribute__((noinline))

/* Load `size` bytes, at most 8, in the machine's byte order. */
ALWAYS_INLINE uint64_t short_text_load(const uint8_t *at, size_t size)
{
    uint64_t word = 0;

    memcpy(&word, at, size);
    return word;
}

ALWAYS_INLINE bool short_text_words_are_equal(struct bytes a, struct bytes b)
{
    size_t size = a.size;

    if (size != b.size) {
        return false;
    }
    if (size >= 8) {
        for (size_t at = size - 8; (ptrdiff_t)at > 0; at -= 8) {
            if (short_text_load(a.base + at, 8) != short_text_load(b.base + at, 8)) {
                return false;
            }
        }
        return short_text_load(a.base, 8) == short_text_load(b.base, 8);
    }
    if (size >= 4) {
        return short_text_load(a.base, 4) == short_text_load(b.base, 4) &&
               short_text_load(a.base + size - 4, 4) == short_text_load(b.base + size - 4, 4);
    }
    return size == 0 || (a.base[0] == b.base[0] && a.base[size / 2] == b.base[size / 2] &&
                            a.base[size - 1] == b.base[size - 1]);
}

ALWAYS_INLINE bool short_text_is_equal(struct bytes a, struct bytes b)
{
#ifdef __SANITIZE_ADDRESS__
    /* The tests for quadratic work count the calls of memcmp() (tests/support/work.h). */
    return bytes_are_equal(a, b);
#else
    return short_text_words_are_equal(a, b);
#endif
}

/* Load `size` bytes at the offset `at`, and store them at that offset of `to` unless it is NULL. */
ALWAYS_INLINE uint64_t short_text_move(uint8_t *to, struct bytes text, size_t at, size_t size)
{
    uint64_t word = short_text_load(text.base + at, size);

    if (to != NULL) {
        memcpy(to + at, &word, size);
    }
    return word;
}

/* Whether `text` is ASCII. Also copies it to `to` unless that is NULL. */
ALWAYS_INLINE bool short_text_is_ascii(struct bytes text, uint8_t *to)
{
    uint64_t bits = 0;

    if (text.size >= 8) {
        bits = short_text_move(to, text, 0, 8) | short_text_move(to, text, text.size - 8, 8);
        for (size_t at = 16; at < text.size; at += 8) {
            bits |= short_text_move(to, text, at - 8, 8);
        }
    } else if (text.size >= 4) {
        bits = short_text_move(to, text, 0, 4) | short_text_move(to, text, text.size - 4, 4);
    } else if (text.size > 0) {
        bits = short_text_move(to, text, 0, 1) | short_text_move(to, text, text.size / 2, 1) |
               short_text_move(to, text, text.size - 1, 1);
    }
    return (bits & 0x8080808080808080U) == 0;
}

#endif
