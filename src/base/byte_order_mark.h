/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The byte order mark with which some editors begin a UTF-8 file.
 */
#ifndef BASE_BYTE_ORDER_MARK_H
#define BASE_BYTE_ORDER_MARK_H

#include "base/text.h"

#define BYTE_ORDER_MARK "\xef\xbb\xbf"

/* `text` without the mark at its start, if it has one. */
static inline struct bytes byte_order_mark_skip(struct bytes text)
{
    const size_t size = sizeof BYTE_ORDER_MARK - 1;

    return text_begins(text, BYTE_ORDER_MARK) ? bytes_of(text.base + size, text.size - size) : text;
}

#endif
