/* SPDX-License-Identifier: Apache-2.0 */
#include "history/replay/snapshots/snapshot_toc.h"

#include <stdlib.h>

#include "base/try.h"

/* Byte offsets in an encoded section. */
enum { PIECE_AT = 0, KEY_SIZE_AT = 4, KEY_AT = 6 };

void snapshot_toc_deinit(struct snapshot_toc *toc)
{
    buffer_deinit(&toc->encoded);
    free(toc->sections);
    *toc = (struct snapshot_toc){0};
}

enum err snapshot_toc_add(struct buffer *out, const struct snapshot_section *section)
{
    uint8_t head[KEY_AT];

    bytes_put_u32(head + PIECE_AT, section->piece);
    bytes_put_u16(head + KEY_SIZE_AT, (uint16_t)section->key.size);
    TRY(buffer_append(out, head, sizeof head));
    return buffer_append(out, section->key.base, section->key.size);
}

enum err snapshot_toc_decode(struct snapshot_toc *toc, uint32_t pieces)
{
    struct bytes rest = buffer_bytes(&toc->encoded);
    uint32_t count = 1;

    toc->sections = malloc((1 + rest.size / (KEY_AT + 1)) * sizeof *toc->sections);
    if (toc->sections == NULL) {
        return ERR_NO_MEMORY;
    }
    toc->sections[0] = (struct snapshot_section){.key = bytes_of(rest.base, 0)};
    while (rest.size > KEY_AT) {
        const struct snapshot_section *before = &toc->sections[count - 1];
        struct snapshot_section section = {.piece = bytes_get_u32(rest.base + PIECE_AT),
            .key = bytes_of(rest.base + KEY_AT, bytes_get_u16(rest.base + KEY_SIZE_AT))};

        if (section.key.size > rest.size - KEY_AT || section.piece <= before->piece ||
            section.piece >= pieces || bytes_compare(section.key, before->key) <= 0) {
            return ERR_MALFORMED;
        }
        toc->sections[count++] = section;
        rest = bytes_of(section.key.base + section.key.size, rest.size - KEY_AT - section.key.size);
    }
    if (rest.size > 0) {
        return ERR_MALFORMED;
    }
    toc->count = count;
    return ERR_OK;
}

uint32_t snapshot_toc_find(const struct snapshot_toc *toc, struct bytes key)
{
    uint32_t low = 0, high = toc->count;

    while (high - low > 1) {
        uint32_t middle = low + (high - low) / 2;

        if (bytes_compare(toc->sections[middle].key, key) <= 0) {
            low = middle;
        } else {
            high = middle;
        }
    }
    return low;
}
