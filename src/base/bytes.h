/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A run of bytes that somebody else owns.
 *
 * Owner    never this struct: whoever hands one out says how long the bytes live.
 */
#ifndef BASE_BYTES_H
#define BASE_BYTES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

struct bytes {
    const uint8_t *base; /* NULL only where size is 0. */
    size_t size;         /* In bytes. */
};

static inline struct bytes bytes_of(const void *base, size_t size)
{
    return (struct bytes){.base = base, .size = size};
}

static inline struct bytes bytes_of_string(const char *text)
{
    return bytes_of(text, strlen(text));
}

static inline bool bytes_are_equal(struct bytes a, struct bytes b)
{
    return a.size == b.size && (a.size == 0 || (a.base[a.size - 1] == b.base[a.size - 1] &&
                                                   memcmp(a.base, b.base, a.size) == 0));
}

/* Order of the bytes as unsigned numbers, a prefix before what it begins: LMDB's key order. */
static inline int bytes_compare(struct bytes a, struct bytes b)
{
    size_t shorter = a.size < b.size ? a.size : b.size;
    int order = shorter == 0             ? 0
                : a.base[0] != b.base[0] ? a.base[0] - b.base[0]
                                         : memcmp(a.base, b.base, shorter);

    return order != 0 ? order : (a.size > b.size) - (a.size < b.size);
}

/* Fixed-width integers in little-endian order: the order of our own records on disk and wire. */
static inline void bytes_put_u16(uint8_t *at, uint16_t value)
{
    at[0] = (uint8_t)value;
    at[1] = (uint8_t)(value >> 8);
}

static inline void bytes_put_u32(uint8_t *at, uint32_t value)
{
    bytes_put_u16(at, (uint16_t)value);
    bytes_put_u16(at + 2, (uint16_t)(value >> 16));
}

static inline void bytes_put_u64(uint8_t *at, uint64_t value)
{
    bytes_put_u32(at, (uint32_t)value);
    bytes_put_u32(at + 4, (uint32_t)(value >> 32));
}

static inline uint16_t bytes_get_u16(const uint8_t *at)
{
    return (uint16_t)(at[0] | (uint16_t)at[1] << 8);
}

static inline uint32_t bytes_get_u32(const uint8_t *at)
{
    return bytes_get_u16(at) | (uint32_t)bytes_get_u16(at + 2) << 16;
}

static inline uint64_t bytes_get_u64(const uint8_t *at)
{
    return bytes_get_u32(at) | (uint64_t)bytes_get_u32(at + 4) << 32;
}

/* Big-endian, for keys that must sort by number. */
static inline void bytes_put_key_u64(uint8_t *at, uint64_t value)
{
    for (int i = 0; i < 8; i++) {
        at[i] = (uint8_t)(value >> (56 - 8 * i));
    }
}

static inline uint64_t bytes_get_key_u64(const uint8_t *at)
{
    uint64_t value = 0;

    for (int i = 0; i < 8; i++) {
        value = value << 8 | at[i];
    }
    return value;
}

#endif
