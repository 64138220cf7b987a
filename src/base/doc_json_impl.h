/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Scans the text of JSON strings, 16 bytes at a time, for the decoder and the encoder.
 *
 * Thread   any: pure functions.
 */
#ifndef BASE_DOC_JSON_IMPL_H
#define BASE_DOC_JSON_IMPL_H

#include <endian.h>

#include "base/short_text.h"

/* A comparison of vectors gives 0xff in each byte for which it holds. */
union json_block {
    uint8_t bytes __attribute__((vector_size(16)));
    int8_t signed_bytes __attribute__((vector_size(16)));
    uint64_t halves __attribute__((vector_size(16)));
};

/* The offset of the first quote, backslash or control character from `at` on, or the size. */
ALWAYS_INLINE size_t doc_json_skip_plain(struct bytes text, size_t at)
{
    for (; text.size - at >= sizeof(union json_block); at += sizeof(union json_block)) {
        union json_block block;

        memcpy(&block, text.base + at, sizeof block);
        block.signed_bytes = (block.bytes < 0x20) | (block.bytes == '"') | (block.bytes == '\\');
        if (block.halves[0] != 0) {
            return at + (size_t)__builtin_ctzll(le64toh(block.halves[0])) / 8;
        }
        if (block.halves[1] != 0) {
            return at + 8 + (size_t)__builtin_ctzll(le64toh(block.halves[1])) / 8;
        }
    }
    while (
        at < text.size && text.base[at] >= 0x20 && text.base[at] != '"' && text.base[at] != '\\') {
        at++;
    }
    return at;
}

#endif
