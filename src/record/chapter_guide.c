/* SPDX-License-Identifier: Apache-2.0 */
#include "record/chapter_guide.h"

#include <stdlib.h>

/* Offsets in what is told of a section. */
enum { PIECE_AT = 0, KEY_SIZE_AT = 4, KEY_AT = 6 };

void chapter_guide_deinit(struct chapter_guide *guide)
{
    buffer_deinit(&guide->encoded);
    free(guide->sections);
    *guide = (struct chapter_guide){0};
}

enum err chapter_guide_add(struct buffer *out, const struct chapter_section *section)
{
    uint8_t head[KEY_AT];
    enum err err;

    bytes_put_u32(head + PIECE_AT, section->piece);
    bytes_put_u16(head + KEY_SIZE_AT, (uint16_t)section->key.size);
    err = buffer_append(out, head, sizeof head);
    return err == ERR_OK ? buffer_append(out, section->key.base, section->key.size) : err;
}

enum err chapter_guide_decode(struct chapter_guide *guide, uint32_t pieces)
{
    struct bytes rest = buffer_bytes(&guide->encoded);
    uint32_t count = 1;

    guide->sections = malloc((1 + rest.size / (KEY_AT + 1)) * sizeof *guide->sections);
    if (guide->sections == NULL) {
        return ERR_NO_MEMORY;
    }
    guide->sections[0] = (struct chapter_section){.key = bytes_of(rest.base, 0)};
    while (rest.size > KEY_AT) {
        const struct chapter_section *before = &guide->sections[count - 1];
        struct chapter_section section = {.piece = bytes_get_u32(rest.base + PIECE_AT),
            .key = bytes_of(rest.base + KEY_AT, bytes_get_u16(rest.base + KEY_SIZE_AT))};

        if (section.key.size > rest.size - KEY_AT || section.piece <= before->piece ||
            section.piece >= pieces || bytes_compare(section.key, before->key) <= 0) {
            return ERR_MALFORMED;
        }
        guide->sections[count++] = section;
        rest = bytes_of(section.key.base + section.key.size, rest.size - KEY_AT - section.key.size);
    }
    if (rest.size > 0) {
        return ERR_MALFORMED;
    }
    guide->count = count;
    return ERR_OK;
}

uint32_t chapter_guide_find(const struct chapter_guide *guide, struct bytes key)
{
    uint32_t low = 0, high = guide->count;

    while (high - low > 1) {
        uint32_t middle = low + (high - low) / 2;

        if (bytes_compare(guide->sections[middle].key, key) <= 0) {
            low = middle;
        } else {
            high = middle;
        }
    }
    return low;
}
