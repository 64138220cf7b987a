/* SPDX-License-Identifier: Apache-2.0 */
#include "state/command_pack.h"

#include "base/auto.h"
#include "base/compression.h"
#include "base/try.h"

enum err command_pack_make(struct bytes body, struct buffer *out)
{
    struct pack_writer writer;
    uint32_t count;

    TRY(command_operation_count(body, &count));
    pack_writer_init(&writer, out);
    pack_write_array(&writer, count);
    TRY(pack_writer_result(&writer));
    return compression_pack(body, out);
}

enum err command_pack_open(struct bytes packed, struct buffer *out)
{
    size_t before = out->size;
    struct pack_reader reader;
    uint32_t declared, count;

    pack_reader_init(&reader, packed);
    declared = pack_read_array(&reader, COMMAND_OPERATIONS_MAX);
    TRY(pack_reader_result(&reader));
    TRY(compression_unpack(
        bytes_of(packed.base + reader.at, packed.size - reader.at), COMMAND_WHOLE_MAX, out));
    TRY(command_operation_count(bytes_of(out->base + before, out->size - before), &count));
    return count != declared ? ERR_MALFORMED : ERR_OK;
}

uint64_t command_pack_size(struct bytes packed)
{
    struct pack_reader reader;
    uint64_t size;

    pack_reader_init(&reader, packed);
    (void)pack_read_array(&reader, COMMAND_OPERATIONS_MAX);
    if (pack_reader_result(&reader) != ERR_OK) {
        return 0;
    }
    size = compression_size(bytes_of(packed.base + reader.at, packed.size - reader.at));
    return size <= COMMAND_WHOLE_MAX ? size : 0;
}

enum err command_pack_make_stripped(struct bytes operations, struct buffer *out)
{
    AUTO(buffer_deinit) struct buffer packed = {.size_max = COMMAND_WHOLE_MAX};
    struct pack_writer writer;
    enum err err = compression_pack(operations, &packed);

    pack_writer_init(&writer, out);
    pack_write_bin(&writer, buffer_bytes(&packed));
    TRY(err);
    return pack_writer_result(&writer);
}

enum err command_pack_open_stripped(struct bytes packed, struct buffer *out)
{
    struct pack_reader reader;
    struct bytes frame;

    pack_reader_init(&reader, packed);
    frame = pack_read_bin(&reader, packed.size);
    TRY(pack_reader_end(&reader));
    return compression_unpack(frame, COMMAND_WHOLE_MAX, out);
}

bool command_pack_is_stripped(struct bytes operations)
{
    struct pack_reader reader;

    pack_reader_init(&reader, operations);
    return pack_reader_next(&reader) == PACK_BIN;
}
