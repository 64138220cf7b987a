/* SPDX-License-Identifier: Apache-2.0 */
#include "base/protobuf.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/short_text.h"

enum { CAPACITY_MIN = 1024 };

/* -- Reading ----------------------------------------------------------------------------------- */

/* Take `size` bytes off; false where they are not there. */
static bool take(struct bytes *rest, uint64_t size, struct bytes *out_bytes)
{
    if (size > rest->size) {
        return false;
    }
    *out_bytes = bytes_of(rest->base, (size_t)size);
    *rest = bytes_of(rest->base + size, rest->size - (size_t)size);
    return true;
}

enum err protobuf_read(struct bytes *rest, struct protobuf_item *out_item)
{
    uint64_t tag;
    uint64_t size = 0;
    bool is_whole = false;

    *out_item = (struct protobuf_item){0};
    if (!protobuf_read_varint(rest, &tag) || tag >> 3 == 0 || tag >> 3 > PROTOBUF_NUMBER_MAX) {
        return ERR_MALFORMED;
    }
    out_item->number = (unsigned)(tag >> 3);
    out_item->wire = (enum protobuf_wire)(tag & 7);
    switch (out_item->wire) {
    case PROTOBUF_VARINT:
        is_whole = protobuf_read_varint(rest, &out_item->integer);
        break;
    case PROTOBUF_BYTES:
        is_whole = protobuf_read_varint(rest, &size) && take(rest, size, &out_item->bytes);
        break;
    case PROTOBUF_FIXED64:
        is_whole = take(rest, 8, &out_item->bytes);
        break;
    case PROTOBUF_FIXED32:
        is_whole = take(rest, 4, &out_item->bytes);
        break;
    }
    return is_whole ? ERR_OK : ERR_MALFORMED;
}

bool protobuf_read_varint(struct bytes *rest, uint64_t *out_value)
{
    uint64_t value = 0;

    for (size_t i = 0; i < rest->size && i < PROTOBUF_VARINT_MAX; i++) {
        value |= (uint64_t)(rest->base[i] & 0x7f) << (7 * i);
        if (!(rest->base[i] & 0x80)) {
            *rest = bytes_of(rest->base + i + 1, rest->size - i - 1);
            *out_value = value;
            return true;
        }
    }
    return false;
}

/* -- Writing ----------------------------------------------------------------------------------- */

size_t protobuf_write_varint(uint64_t value, uint8_t out_bytes[PROTOBUF_VARINT_MAX])
{
    size_t size = 0;

    while (value > 0x7f) {
        out_bytes[size++] = (uint8_t)(value | 0x80);
        value >>= 7;
    }
    out_bytes[size++] = (uint8_t)value;
    return size;
}

void protobuf_writer_init(struct protobuf_writer *writer, size_t size_max)
{
    *writer = (struct protobuf_writer){.size_max = size_max};
}

void protobuf_writer_deinit(struct protobuf_writer *writer)
{
    free(writer->base);
    *writer = (struct protobuf_writer){0};
}

void protobuf_writer_clear(struct protobuf_writer *writer)
{
    writer->size = 0;
    writer->err = ERR_OK;
}

struct bytes protobuf_writer_bytes(const struct protobuf_writer *writer)
{
    return writer->size == 0
               ? bytes_of(NULL, 0)
               : bytes_of(writer->base + writer->capacity - writer->size, writer->size);
}

/* Room for `size` bytes more; what was written stays at the end. */
static bool grow(struct protobuf_writer *writer, size_t size)
{
    size_t capacity = writer->capacity > CAPACITY_MIN ? writer->capacity : CAPACITY_MIN;
    struct bytes old = protobuf_writer_bytes(writer);
    uint8_t *base;

    if (size > writer->size_max - writer->size) {
        writer->err = ERR_TOO_BIG;
        return false;
    }
    while (capacity < writer->size + size) {
        capacity *= 2;
    }
    base = malloc(capacity);
    if (base == NULL) {
        writer->err = ERR_NO_MEMORY;
        return false;
    }
    if (old.size > 0) {
        memcpy(base + capacity - old.size, old.base, old.size);
    }
    free(writer->base);
    writer->base = base;
    writer->capacity = capacity;
    return true;
}

void protobuf_put_raw(struct protobuf_writer *writer, struct bytes bytes)
{
    if (writer->err != ERR_OK || bytes.size == 0 ||
        (bytes.size > writer->capacity - writer->size && !grow(writer, bytes.size))) {
        return;
    }
    writer->size += bytes.size;
    memcpy(writer->base + writer->capacity - writer->size, bytes.base, bytes.size);
}

NEVER_INLINE void put_any_varint(struct protobuf_writer *writer, uint64_t value)
{
    uint8_t bytes[PROTOBUF_VARINT_MAX];

    protobuf_put_raw(writer, bytes_of(bytes, protobuf_write_varint(value, bytes)));
}

ALWAYS_INLINE void put_varint(struct protobuf_writer *writer, uint64_t value)
{
    if (value < 0x80 && writer->err == ERR_OK && writer->size < writer->capacity) {
        writer->base[writer->capacity - ++writer->size] = (uint8_t)value;
    } else {
        put_any_varint(writer, value);
    }
}

static void put_tag(struct protobuf_writer *writer, unsigned number, enum protobuf_wire wire)
{
    CHECK(number > 0);
    CHECK(number <= PROTOBUF_NUMBER_MAX);
    put_varint(writer, (uint64_t)number << 3 | wire);
}

void protobuf_put_integer(struct protobuf_writer *writer, unsigned number, uint64_t value)
{
    put_varint(writer, value);
    put_tag(writer, number, PROTOBUF_VARINT);
}

void protobuf_put_bytes(struct protobuf_writer *writer, unsigned number, struct bytes bytes)
{
    protobuf_put_raw(writer, bytes);
    protobuf_put_head(writer, number, bytes.size);
}

void protobuf_put_fixed64(struct protobuf_writer *writer, unsigned number, const uint8_t bytes[8])
{
    protobuf_put_raw(writer, bytes_of(bytes, 8));
    put_tag(writer, number, PROTOBUF_FIXED64);
}

void protobuf_put_head(struct protobuf_writer *writer, unsigned number, size_t size)
{
    put_varint(writer, size);
    put_tag(writer, number, PROTOBUF_BYTES);
}
