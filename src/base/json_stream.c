/* SPDX-License-Identifier: Apache-2.0 */
#include "base/json_stream.h"

#include "base/try.h"

static void track(struct json_stream *stream, uint8_t byte)
{
    if (stream->is_escaped) {
        stream->is_escaped = false;
    } else if (stream->is_quoted) {
        stream->is_escaped = byte == '\\';
        stream->is_quoted = byte != '"';
    } else {
        stream->is_quoted = byte == '"';
        stream->depth = stream->depth + (byte == '{') - (byte == '}');
    }
}

/* Whether a line that starts with `byte` begins a new entry. It cannot continue the current object,
 * because formatted JSON indents nested values. */
static bool begins_entry(uint8_t byte)
{
    return byte == '{' || (byte >= '0' && byte <= '9');
}

static enum err take(struct json_stream *stream, uint8_t byte)
{
    if (stream->depth > 0 &&
        (stream->is_quoted ? byte == '\n' : stream->is_line_start && begins_entry(byte))) {
        stream->truncated++;
        stream->depth = 0;
        stream->is_quoted = stream->is_escaped = false;
    }
    stream->is_line_start = byte == '\n';
    if (stream->depth == 0) {
        if (byte != '{') {
            return ERR_OK;
        }
        buffer_clear(&stream->object);
    }
    track(stream, byte);
    TRY(buffer_append(&stream->object, &byte, 1));
    return stream->depth == 0 ? stream->on_object(stream->data, buffer_bytes(&stream->object))
                              : ERR_OK;
}

enum err json_stream_parse(struct json_stream *stream, struct bytes part)
{
    for (size_t i = 0; i < part.size; i++) {
        TRY(take(stream, part.base[i]));
    }
    return ERR_OK;
}

void json_stream_deinit(struct json_stream *stream)
{
    buffer_deinit(&stream->object);
}
