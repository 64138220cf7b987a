/* SPDX-License-Identifier: Apache-2.0 */
#include "state/sequence/list_order.h"

#include "base/auto.h"
#include "base/pack_fast.h"
#include "base/try.h"

struct item {
    size_t offset;
    bool is_placed;
};

bool list_order_is_unchanged(const uint32_t *indexes, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        if (indexes[i] != i) {
            return false;
        }
    }
    return true;
}

static uint32_t range_end(const uint32_t *indexes, uint32_t count, uint32_t start)
{
    uint32_t end = start + 1;

    while (end < count && indexes[end] == indexes[end - 1] + 1) {
        end++;
    }
    return end;
}

void list_order_write(const uint32_t *indexes, uint32_t count, struct pack_writer *writer)
{
    uint32_t ranges = 0;

    for (uint32_t at = 0; at < count; at = range_end(indexes, count, at)) {
        ranges++;
    }
    pack_write_array(writer, ranges);
    for (uint32_t at = 0, end = 0; at < count; at = end) {
        end = range_end(indexes, count, at);
        pack_write_array(writer, 2);
        pack_write_uint(writer, indexes[at]);
        pack_write_uint(writer, end - at);
    }
}

/* Fill `out_items`, whose additional last element marks the end. */
static enum err find_items(struct bytes packed, uint32_t count, struct item *out_items)
{
    struct pack_reader reader;

    pack_reader_init(&reader, packed);
    for (uint32_t i = 0; i < count; i++) {
        out_items[i] = (struct item){.offset = reader.at};
        (void)pack_read_any_depth(&reader);
    }
    out_items[count] = (struct item){.offset = packed.size};
    return pack_reader_end(&reader);
}

static enum err copy_range(struct pack_reader *order, const uint8_t *packed, struct item *items,
    uint32_t count, struct buffer *out)
{
    uint64_t first, end;

    pack_read_array_of(order, 2);
    first = pack_read_uint(order, UINT32_MAX);
    end = first + pack_read_uint(order, UINT32_MAX);
    if (end > count) {
        return ERR_CONFLICT;
    }
    for (uint64_t i = first; i < end; i++) {
        if (items[i].is_placed) {
            return ERR_CONFLICT;
        }
        items[i].is_placed = true;
    }
    return buffer_append(
        out, packed + items[first].offset, items[end].offset - items[first].offset);
}

enum err list_order_apply(struct bytes order, uint8_t *items, size_t size, uint32_t count)
{
    AUTO(buffer_deinit) struct buffer found = {.size_max = SIZE_MAX};
    AUTO(buffer_deinit) struct buffer ordered = {.size_max = size};
    struct item *table = (void *)buffer_reserve(&found, ((size_t)count + 1) * sizeof *table);
    struct pack_reader reader;

    if (table == NULL) {
        return ERR_NO_MEMORY;
    }
    TRY(find_items(bytes_of(items, size), count, table));
    pack_reader_init(&reader, order);
    for (uint32_t left = pack_read_array(&reader, UINT32_MAX); left > 0; left--) {
        TRY(copy_range(&reader, items, table, count, &ordered));
    }
    TRY(pack_reader_end(&reader));
    if (ordered.size != size) {
        return ERR_CONFLICT;
    }
    if (size > 0) {
        memcpy(items, ordered.base, size);
    }
    return ERR_OK;
}
