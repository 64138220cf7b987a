/* SPDX-License-Identifier: Apache-2.0 */
/* Reads any bytes as MessagePack values; what can be read is written and read again. */
#include "base/auto.h"
#include "base/check.h"
#include "base/pack.h"
#include "base/pack_fast.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { VALUES_MAX = 1 << 16 };

/* Read one value or header and write it; returns false where nothing is left. */
static bool copy_one(struct pack_reader *reader, struct pack_writer *writer)
{
    uint64_t natural;
    struct pack_reader ahead;

    switch (pack_reader_next(reader)) {
    case PACK_NIL:
        pack_read_nil(reader);
        pack_write_nil(writer);
        return true;
    case PACK_BOOL:
        pack_write_bool(writer, pack_read_bool(reader));
        return true;
    case PACK_UINT:
    case PACK_INT:
        ahead = *reader;
        natural = pack_read_uint(&ahead, UINT64_MAX);
        if (ahead.err == ERR_OK) {
            *reader = ahead;
            pack_write_uint(writer, natural);
        } else {
            pack_write_int(writer, pack_read_int(reader));
        }
        return true;
    case PACK_FLOAT:
        pack_write_float(writer, pack_read_float(reader));
        return true;
    case PACK_STR:
        pack_write_str(writer, pack_read_str(reader, SIZE_MAX));
        return true;
    case PACK_BIN:
        pack_write_bin(writer, pack_read_bin(reader, SIZE_MAX));
        return true;
    case PACK_ARRAY:
        pack_write_array(writer, pack_read_array(reader, UINT32_MAX));
        return true;
    case PACK_MAP:
        pack_write_map(writer, pack_read_map(reader, UINT32_MAX));
        return true;
    default:
        return false;
    }
}

static void copy(struct bytes bytes, struct buffer *buffer, enum err *out_err)
{
    struct pack_reader reader;
    struct pack_writer writer;

    pack_reader_init(&reader, bytes);
    pack_writer_init(&writer, buffer);
    for (int i = 0; i < VALUES_MAX && copy_one(&reader, &writer); i++) {
        CHECK(reader.at <= bytes.size);
    }
    *out_err = pack_reader_end(&reader);
    CHECK(pack_writer_result(&writer) == ERR_OK);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO(buffer_deinit) struct buffer first = {.size_max = SIZE_MAX / 4};
    AUTO(buffer_deinit) struct buffer second = {.size_max = SIZE_MAX / 4};
    struct pack_reader reader;
    enum err err;

    pack_reader_init(&reader, bytes_of(data, size));
    while (pack_reader_next(&reader) != PACK_NONE) {
        size_t at = reader.at;
        struct pack_reader unlimited = reader;
        struct bytes value = pack_read_value(&reader), same = pack_read_any_depth(&unlimited);

        CHECK(
            reader.err == ERR_TOO_DEEP || (unlimited.err == reader.err && same.size == value.size));
        CHECK(reader.err != ERR_OK || (value.base == data + at && value.size > 0));
    }
    copy(bytes_of(data, size), &first, &err);
    /* Containers that lack elements are noticed by skipping only. */
    if (err == ERR_OK && pack_reader_end(&reader) == ERR_OK) {
        CHECK(first.size <= size);
        copy(buffer_bytes(&first), &second, &err);
        CHECK(err == ERR_OK);
        CHECK(bytes_are_equal(buffer_bytes(&first), buffer_bytes(&second)));
    }
    return 0;
}
