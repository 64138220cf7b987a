/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Substring and suffix tests, and ASCII character classes. None depends on the locale.
 */
#ifndef BASE_TEXT_MATCH_H
#define BASE_TEXT_MATCH_H

#include "base/bytes.h"

bool text_ends_with(struct bytes text, const char *suffix);

/* An empty text contains nothing, not even "". */
bool text_contains(struct bytes text, const char *part);

static inline bool text_is_digit(int byte)
{
    return byte >= '0' && byte <= '9';
}

static inline bool text_is_letter(int byte)
{
    return (byte >= 'a' && byte <= 'z') || (byte >= 'A' && byte <= 'Z');
}

#endif
