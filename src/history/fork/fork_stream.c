/* SPDX-License-Identifier: Apache-2.0 */
#include "history/fork/fork_stream.h"

#include "base/try.h"

#define MAGIC "reckonFK"

enum {
    FORMAT = 1,
    FORMAT_AT = 8,
    MARK_SIZE_AT = 12,
    KEYS_SIZE_AT = 16,
    HEADER_SIZE = 20,
};

enum err fork_stream_begin(const struct fork_stream *stream, struct buffer *out)
{
    uint8_t header[HEADER_SIZE];

    if (stream->mark.size + stream->keys.size > FORK_STREAM_HEADER_MAX - HEADER_SIZE) {
        return ERR_TOO_BIG;
    }
    memcpy(header, MAGIC, FORMAT_AT);
    bytes_put_u32(header + FORMAT_AT, FORMAT);
    bytes_put_u32(header + MARK_SIZE_AT, (uint32_t)stream->mark.size);
    bytes_put_u32(header + KEYS_SIZE_AT, (uint32_t)stream->keys.size);
    TRY(buffer_append(out, header, sizeof header));
    TRY(buffer_append(out, stream->mark.base, stream->mark.size));
    return buffer_append(out, stream->keys.base, stream->keys.size);
}

enum err fork_stream_read(struct bytes bytes, struct fork_stream *out_stream, size_t *out_size)
{
    struct fork_stream stream;
    uint64_t mark_size, keys_size;

    if (bytes.size < HEADER_SIZE || memcmp(bytes.base, MAGIC, FORMAT_AT) != 0) {
        return ERR_MALFORMED;
    }
    if (bytes_get_u32(bytes.base + FORMAT_AT) != FORMAT) {
        return ERR_VERSION;
    }
    mark_size = bytes_get_u32(bytes.base + MARK_SIZE_AT);
    keys_size = bytes_get_u32(bytes.base + KEYS_SIZE_AT);
    if (mark_size + keys_size > bytes.size - HEADER_SIZE) {
        return ERR_MALFORMED;
    }
    stream.mark = bytes_of(bytes.base + HEADER_SIZE, (size_t)mark_size);
    stream.keys = bytes_of(stream.mark.base + mark_size, (size_t)keys_size);
    TRY(fork_decode(stream.mark, &stream.origin));
    *out_stream = stream;
    *out_size = HEADER_SIZE + (size_t)(mark_size + keys_size);
    return ERR_OK;
}
