/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Parts of the MessagePack reader for loops over whole objects.
 *
 * Thread   any: pure functions.
 */
#ifndef BASE_PACK_FAST_H
#define BASE_PACK_FAST_H

#include "base/pack.h"
#include "base/short_text.h"

/* First bytes that hold a size, and the largest sizes that they hold. */
enum {
    PACK_FIXMAP = 0x80,
    PACK_FIXMAP_MAX = 15,
    PACK_FIXARRAY = 0x90,
    PACK_FIXSTR = 0xa0,
    PACK_FIXSTR_MAX = 31
};

/* Like pack_read_skip(). Returns the nesting depth, as compared with PACK_DEPTH_MAX. */
int pack_read_depth(struct pack_reader *reader);

/* Like pack_read_value(), but faster, because it does not check PACK_DEPTH_MAX.
 * For parts of a value whose depth was already checked, such as a stored object. */
struct bytes pack_read_any_depth(struct pack_reader *reader);

/* If a short ASCII string starts at `at` and at least one byte follows it before `end`, return its
 * end; its text starts at `at` + 1. Otherwise NULL. `at` is before `end`. */
ALWAYS_INLINE const uint8_t *pack_short_str_end(const uint8_t *at, const uint8_t *end)
{
    size_t size = (size_t)*at - PACK_FIXSTR;

    return size <= PACK_FIXSTR_MAX && size + 1 < (size_t)(end - at) &&
                   short_text_is_ascii(bytes_of(at + 1, size), NULL)
               ? at + 1 + size
               : NULL;
}

#endif
