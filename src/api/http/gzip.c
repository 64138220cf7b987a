/* SPDX-License-Identifier: Apache-2.0 */
#include "api/http/gzip.h"

#include <isa-l/igzip_lib.h>
#include <stdlib.h>

#include "base/auto.h"
#include "base/check.h"
#include "base/text.h"
#include "base/try.h"

enum { CHUNK_SIZE = 16 << 10 };

struct gzip_writer {
    struct isal_zstream stream;
    uint8_t tables[ISAL_DEF_LVL1_SMALL];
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

    if (writer != NULL) {
        isal_deflate_init(&writer->stream);
        writer->stream.gzip_flag = IGZIP_GZIP;
        writer->stream.level = 1;
        writer->stream.level_buf = writer->tables;
        writer->stream.level_buf_size = sizeof writer->tables;
    }
    return writer;
}

void gzip_writer_destroy(struct gzip_writer **writer)
{
    free(*writer);
    *writer = NULL;
}

enum err gzip_writer_compress(struct gzip_writer *writer, struct buffer *buffer, bool is_last)
{
    AUTO(buffer_deinit) struct buffer out = {.size_max = buffer->size_max};
    struct isal_zstream *stream = &writer->stream;
    struct buffer plain = *buffer;
    uint8_t chunk[CHUNK_SIZE];

    stream->next_in = plain.size == 0 ? chunk : plain.base;
    stream->avail_in = (uint32_t)plain.size;
    stream->end_of_stream = is_last;
    do {
        stream->next_out = chunk;
        stream->avail_out = sizeof chunk;
        CHECK(isal_deflate(stream) == COMP_OK); /* Compression fails only on invalid parameters. */
        TRY(buffer_append(&out, chunk, sizeof chunk - stream->avail_out));
    } while (is_last ? stream->internal_state.state != ZSTATE_END
                     : stream->avail_in > 0 || stream->avail_out == 0);
    *buffer = out;
    out = plain;
    return ERR_OK;
}

enum err gzip_compress(struct buffer *buffer)
{
    AUTO(gzip_writer_destroy) struct gzip_writer *writer = gzip_writer_create();

    return writer == NULL ? ERR_NO_MEMORY : gzip_writer_compress(writer, buffer, true);
}
