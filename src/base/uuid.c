/* SPDX-License-Identifier: Apache-2.0 */
#include "base/uuid.h"

void uuid_make(struct env *env, uint8_t out_uuid[UUID_SIZE])
{
    env_random(env, out_uuid, UUID_SIZE);
    uuid_stamp(out_uuid);
}

void uuid_stamp(uint8_t uuid[UUID_SIZE])
{
    uuid[6] = (uint8_t)(0x40 | (uuid[6] & 0x0f));
    uuid[8] = (uint8_t)(0x80 | (uuid[8] & 0x3f));
}

void uuid_write(const uint8_t uuid[UUID_SIZE], char out_text[UUID_TEXT_SIZE + 1])
{
    static const char digits[] = "0123456789abcdef";
    size_t at = 0;

    for (size_t i = 0; i < UUID_SIZE; i++) {
        if (i == 4 || i == 6 || i == 8 || i == 10) {
            out_text[at++] = '-';
        }
        out_text[at++] = digits[uuid[i] >> 4];
        out_text[at++] = digits[uuid[i] & 15];
    }
    out_text[at] = '\0';
}

enum { IS_DIGIT = 0x10 };

/* IS_DIGIT and the value of each lower-case hexadecimal digit; 0 for other characters. */
static const uint8_t digit_values[256] = {['0'] = 0x10,
    0x11,
    0x12,
    0x13,
    0x14,
    0x15,
    0x16,
    0x17,
    0x18,
    0x19,
    ['a'] = 0x1a,
    0x1b,
    0x1c,
    0x1d,
    0x1e,
    0x1f};

bool uuid_read(struct bytes text, uint8_t out_uuid[UUID_SIZE])
{
    static const uint8_t places[UUID_SIZE] = {
        0, 2, 4, 6, 9, 11, 14, 16, 19, 21, 24, 26, 28, 30, 32, 34};
    unsigned all = IS_DIGIT;

    if (text.size != UUID_TEXT_SIZE || text.base[8] != '-' || text.base[13] != '-' ||
        text.base[18] != '-' || text.base[23] != '-') {
        return false;
    }
#pragma GCC unroll 16
    for (size_t i = 0; i < UUID_SIZE; i++) {
        unsigned high = digit_values[text.base[places[i]]];
        unsigned low = digit_values[text.base[places[i] + 1]];

        out_uuid[i] = (uint8_t)(high << 4 | (low & 15));
        all &= high & low;
    }
    return all != 0;
}
