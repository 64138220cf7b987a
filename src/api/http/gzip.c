/* SPDX-License-Identifier: Apache-2.0 */
#include "api/http/gzip.h"

#define ZLIB_CONST
#include <stdlib.h>
#include <zlib.h>

#include "base/auto.h"
#include "base/text.h"

enum { GZIP_WINDOW_BITS = MAX_WBITS + 16, MEMORY_LEVEL = 8, CHUNK_SIZE = 16 << 10 };

struct gzip_writer {
    z_stream stream;
};

/* Whether parameters such as "q=0.0" refuse the coding. */
static bool has_zero_weight(struct bytes parameters)
{
    parameters = text_trim(parameters);
    for (size_t i = 2; i < parameters.size; i++) {
        if (parameters.base[i] != '0' && parameters.base[i] != '.') {
            return false;
        }
    }
    return parameters.size > 2;
}

bool gzip_is_accepted(struct bytes encodings)
{
    struct bytes item, name;

    while (text_next(&encodings, ',', &item)) {
        if (text_next(&item, ';', &name) && text_is_alike(text_trim(name), "gzip")) {
            return !has_zero_weight(item);
        }
    }
    return false;
}

struct gzip_writer *gzip_writer_create(void)
{
    struct gzip_writer *writer = calloc(1, sizeof *writer);

    if (writer != NULL && deflateInit2(&writer->stream, Z_BEST_SPEED, Z_DEFLATED, GZIP_WINDOW_BITS,
                              MEMORY_LEVEL, Z_DEFAULT_STRATEGY) != Z_OK) {
        free(writer);
        return NULL;
    }
    return writer;
}

void gzip_writer_destroy(struct gzip_writer **writer)
{
    if (*writer != NULL) {
        (void)deflateEnd(&(*writer)->stream);
        free(*writer);
        *writer = NULL;
    }
}

/* Call deflate() or inflate() until it has no more output; `out_status` is its last result. */
static enum err run(
    z_stream *stream, int (*step)(z_stream *, int), int flush, struct buffer *out, int *out_status)
{
    uint8_t chunk[CHUNK_SIZE];
    enum err err;

    do {
        stream->next_out = chunk;
        stream->avail_out = sizeof chunk;
        *out_status = step(stream, flush);
        err = buffer_append(out, chunk, sizeof chunk - stream->avail_out);
    } while (err == ERR_OK && *out_status == Z_OK && stream->avail_out == 0);
    return err;
}

enum err gzip_writer_compress(struct gzip_writer *writer, struct buffer *buffer, bool is_last)
{
    AUTO(buffer_deinit) struct buffer out = {.size_max = buffer->size_max};
    struct buffer plain = *buffer;
    enum err err;
    int status;

    writer->stream.next_in = plain.base;
    writer->stream.avail_in = (uInt)plain.size;
    err = run(&writer->stream, deflate, is_last ? Z_FINISH : Z_NO_FLUSH, &out, &status);
    if (err == ERR_OK) {
        *buffer = out;
        out = plain;
    }
    return err;
}

enum err gzip_compress(struct buffer *buffer)
{
    AUTO(gzip_writer_destroy) struct gzip_writer *writer = gzip_writer_create();

    return writer == NULL ? ERR_NO_MEMORY : gzip_writer_compress(writer, buffer, true);
}

enum err gzip_decompress(struct bytes compressed, struct buffer *out)
{
    z_stream stream = {.next_in = compressed.base, .avail_in = (uInt)compressed.size};
    enum err err;
    int status;

    if (inflateInit2(&stream, GZIP_WINDOW_BITS) != Z_OK) {
        return ERR_NO_MEMORY;
    }
    err = run(&stream, inflate, Z_NO_FLUSH, out, &status);
    (void)inflateEnd(&stream);
    return err == ERR_OK && (status != Z_STREAM_END || stream.avail_in > 0) ? ERR_MALFORMED : err;
}
