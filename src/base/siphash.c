/* SPDX-License-Identifier: Apache-2.0 */
#include "base/siphash.h"

#include "base/short_text.h"

static uint64_t rotate(uint64_t value, int bits)
{
    return value << bits | value >> (64 - bits);
}

ALWAYS_INLINE void mix(uint64_t v[4])
{
    v[0] += v[1];
    v[2] += v[3];
    v[1] = rotate(v[1], 13) ^ v[0];
    v[3] = rotate(v[3], 16) ^ v[2];
    v[0] = rotate(v[0], 32) + v[3];
    v[2] += v[1];
    v[3] = rotate(v[3], 21) ^ v[0];
    v[1] = rotate(v[1], 17) ^ v[2];
    v[2] = rotate(v[2], 32);
}

ALWAYS_INLINE void absorb(uint64_t v[4], uint64_t word)
{
    v[3] ^= word;
    mix(v);
    mix(v);
    v[0] ^= word;
}

/* The bytes after the last whole word, as a little-endian number. */
static uint64_t tail_of(struct bytes bytes)
{
    size_t size = bytes.size % 8;
    uint64_t tail = 0;

    if (size > 0 && bytes.size > 8) {
        return bytes_get_u64(bytes.base + bytes.size - 8) >> (64 - 8 * size);
    }
    while (size > 0) {
        tail = tail << 8 | bytes.base[--size];
    }
    return tail;
}

uint64_t siphash(const uint8_t key[SIPHASH_KEY_SIZE], struct bytes bytes)
{
    uint64_t k0 = bytes_get_u64(key);
    uint64_t k1 = bytes_get_u64(key + 8);
    uint64_t v[4] = {k0 ^ 0x736f6d6570736575u, k1 ^ 0x646f72616e646f6du, k0 ^ 0x6c7967656e657261u,
        k1 ^ 0x7465646279746573u};

    for (size_t at = 0; bytes.size - at >= 8; at += 8) {
        absorb(v, bytes_get_u64(bytes.base + at));
    }
    absorb(v, (uint64_t)bytes.size << 56 | tail_of(bytes));
    v[2] ^= 0xff;
    mix(v);
    mix(v);
    mix(v);
    mix(v);
    return v[0] ^ v[1] ^ v[2] ^ v[3];
}
