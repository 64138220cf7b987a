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

/* The offset of the first quote, backslash or control character in the block at `at`, or its size.
 */
ALWAYS_INLINE size_t doc_json_plain_in_block(const uint8_t *at)
{
    union json_block block;

    memcpy(&block, at, sizeof block);
    block.signed_bytes = (block.bytes < 0x20) | (block.bytes == '"') | (block.bytes == '\\');
    if (block.halves[0] != 0) {
        return (size_t)__builtin_ctzll(le64toh(block.halves[0])) / 8;
    }
    return block.halves[1] != 0 ? 8 + (size_t)__builtin_ctzll(le64toh(block.halves[1])) / 8
                                : sizeof block;
}

/* The same in `text` from `at` on. */
ALWAYS_INLINE size_t doc_json_skip_plain(struct bytes text, size_t at)
{
    for (; text.size - at >= sizeof(union json_block); at += sizeof(union json_block)) {
        size_t plain = doc_json_plain_in_block(text.base + at);

        if (plain < sizeof(union json_block)) {
            return at + plain;
        }
    }
    while (
        at < text.size && text.base[at] >= 0x20 && text.base[at] != '"' && text.base[at] != '\\') {
        at++;
    }
    return at;
}

#endif
