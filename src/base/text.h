/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Texts made in an arena, and small questions about texts.
 *
 * Owner    the arena.
 * Thread   any: pure functions.
 * Promise  nothing here depends on the locale.
 */
#ifndef BASE_TEXT_H
#define BASE_TEXT_H

#include <stdarg.h>

#include "base/arena.h"
#include "base/bytes.h"
#include "base/inline.h"

/* For printf's "%.*s". */
#define TEXT_OF(bytes) (int)(bytes).size, (const char *)(bytes).base

/* A text made like vprintf does, with a zero behind it. ERR_TOO_BIG, ERR_NO_MEMORY. */
__attribute__((format(printf, 3, 0))) MUST_USE enum err text_vformat(
    struct arena *arena, struct bytes *out_text, const char *format, va_list arguments);

/* A text made like printf does; empty where the arena has no room. */
__attribute__((format(printf, 2, 3))) struct bytes text_format(
    struct arena *arena, const char *format, ...);

INLINE bool text_is(struct bytes text, const char *word);

/* The same without regard to the case of ASCII letters. */
bool text_is_alike(struct bytes text, const char *word);

bool text_begins(struct bytes text, const char *prefix);

/* Without blanks and tabs at both ends. */
struct bytes text_trim(struct bytes text);

/* Take what stands before the next `separator` off `rest`, the separator too; false where nothing
 * is left. */
bool text_next(struct bytes *rest, char separator, struct bytes *out_part);

/* Decimal digits only; false for anything else and for what uint64_t does not hold. */
bool text_read_uint(struct bytes text, uint64_t *out_value);

/* Two hexadecimal digits; false for anything else. */
bool text_read_hex(struct bytes text, unsigned *out_value);

/* Two digits for each byte, in lower case, without an end. */
void text_write_hex(struct bytes bytes, char *out_text);

/* As Go's strconv.ParseBool: 1, t, T, true, True, TRUE and their opposites; false for others. */
bool text_read_bool(struct bytes text, bool *out_value);

/* A duration in Go's form, such as "1h30m" or "1.5s", in whole milliseconds; false for anything
 * else, negative ones and those of centuries. */
bool text_read_duration(struct bytes text, uint64_t *out_ms);

/* How long something took, in the form of Go's time.Duration: "293ms", "1m2.5s", "0s". */
#define TEXT_DURATION_SIZE 40
void text_write_duration(uint64_t duration_ms, char out_text[TEXT_DURATION_SIZE]);

#ifdef INLINE_DEFINITIONS
INLINE bool text_is(struct bytes text, const char *word)
{
    if (__builtin_constant_p(strlen(word))) {
        return text.size == strlen(word) &&
               (text.size == 0 || memcmp(text.base, word, strlen(word)) == 0);
    }
    /* Most words that are compared differ in their first letters: no look for their ends. */
    for (size_t i = 0; i < text.size; i++) {
        if (text.base[i] != (uint8_t)word[i] || word[i] == '\0') {
            return false;
        }
    }
    return word[text.size] == '\0';
}
#endif

#endif
