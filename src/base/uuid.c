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

/* Of a hexadecimal digit in lower case; above 15 for other characters. */
static unsigned digit_value(uint8_t letter)
{
    return letter - (unsigned)'0' < 10  ? letter - (unsigned)'0'
           : letter - (unsigned)'a' < 6 ? letter - (unsigned)'a' + 10
                                        : 16;
}

bool uuid_read(struct bytes text, uint8_t out_uuid[UUID_SIZE])
{
    static const uint8_t places[UUID_SIZE] = {
        0, 2, 4, 6, 9, 11, 14, 16, 19, 21, 24, 26, 28, 30, 32, 34};
    unsigned all = 0;

    if (text.size != UUID_TEXT_SIZE || text.base[8] != '-' || text.base[13] != '-' ||
        text.base[18] != '-' || text.base[23] != '-') {
        return false;
    }
    for (size_t i = 0; i < UUID_SIZE; i++) {
        unsigned high = digit_value(text.base[places[i]]);
        unsigned low = digit_value(text.base[places[i] + 1]);

        out_uuid[i] = (uint8_t)(high << 4 | low);
        all |= high | low;
    }
    return all < 16;
}
