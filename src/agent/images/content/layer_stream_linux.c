/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/images/content/layer_stream_linux.h"

#include <errno.h>
#include <isa-l/igzip_lib.h>
#include <stdlib.h>
#include <unistd.h>
#include <zstd.h>

#include "agent/images/folder_linux.h"
#include "base/check.h"
#include "base/try.h"

enum { BLOCK_SIZE = LAYER_STREAM_BLOCK_MAX, HEADER_MAX = 80 << 10, WINDOW_LOG_MAX = 29 };

enum format { FORMAT_UNKNOWN, FORMAT_PLAIN, FORMAT_GZIP, FORMAT_ZSTD };

struct layer_stream {
    int fd;
    enum format format;
    bool is_in_frame;  /* A gzip member or zstd frame is incomplete. */
    size_t start, end; /* The unread part of `input`. */
    ZSTD_DCtx *zstd;
    struct inflate_state gzip;
    uint8_t input[BLOCK_SIZE], output[BLOCK_SIZE];
};

struct layer_stream *layer_stream_create(int fd)
{
    struct layer_stream *stream = calloc(1, sizeof *stream);

    CHECK(stream != NULL);
    stream->fd = fd;
    return stream;
}

void layer_stream_destroy(struct layer_stream **stream)
{
    if (*stream != NULL) {
        (void)ZSTD_freeDCtx((*stream)->zstd);
        free(*stream);
        *stream = NULL;
    }
}

/* Between frames, read ahead so that the next header is in one piece. */
static enum err fill(struct layer_stream *stream, struct error *error)
{
    while (stream->end - stream->start < (stream->is_in_frame ? 1 : HEADER_MAX)) {
        ssize_t size;

        stream->end -= stream->start;
        memmove(stream->input, stream->input + stream->start, stream->end);
        stream->start = 0;
        size = read(stream->fd, stream->input + stream->end, BLOCK_SIZE - stream->end);
        if (size > 0) {
            stream->end += (size_t)size;
        } else if (size == 0) {
            break;
        } else if (errno != EINTR) {
            return folder_fail(error, "read", "the archive");
        }
    }
    return ERR_OK;
}

/* RFC 1952, section 2.3.1, and RFC 8878, section 3.1. */
static enum format detect(const struct layer_stream *stream)
{
    const uint8_t *magic = stream->input + stream->start;

    if (stream->end - stream->start < 4) {
        return FORMAT_PLAIN;
    }
    if (memcmp(magic, "\x28\xb5\x2f\xfd", 4) == 0 ||
        (magic[0] >> 4 == 5 && memcmp(magic + 1, "\x2a\x4d\x18", 3) == 0)) {
        return FORMAT_ZSTD;
    }
    return memcmp(magic, "\x1f\x8b\x08", 3) == 0 ? FORMAT_GZIP : FORMAT_PLAIN;
}

static enum err read_gzip(struct layer_stream *stream, size_t *out_size, struct error *error)
{
    struct inflate_state *gzip = &stream->gzip;

    if (!stream->is_in_frame) {
        if (detect(stream) != FORMAT_GZIP) { /* Like gzip(1), ignore padding after the end. */
            stream->start = stream->end;
            return ERR_OK;
        }
        isal_inflate_init(gzip);
        gzip->crc_flag = ISAL_GZIP;
    }
    gzip->next_in = stream->input + stream->start;
    gzip->avail_in = (uint32_t)(stream->end - stream->start);
    gzip->next_out = stream->output;
    gzip->avail_out = BLOCK_SIZE;
    if (isal_inflate(gzip) != ISAL_DECOMP_OK) {
        return error_set(error, ERR_CORRUPT, "the gzip data is damaged");
    }
    stream->start = stream->end - gzip->avail_in;
    stream->is_in_frame = gzip->block_state != ISAL_BLOCK_FINISH;
    *out_size = BLOCK_SIZE - gzip->avail_out;
    return ERR_OK;
}

static enum err read_zstd(struct layer_stream *stream, size_t *out_size, struct error *error)
{
    ZSTD_inBuffer input = {.src = stream->input, .size = stream->end, .pos = stream->start};
    ZSTD_outBuffer output = {.dst = stream->output, .size = BLOCK_SIZE};
    size_t result;

    if (stream->zstd == NULL) {
        stream->zstd = ZSTD_createDCtx();
        CHECK(stream->zstd != NULL);
        (void)ZSTD_DCtx_setParameter(stream->zstd, ZSTD_d_windowLogMax, WINDOW_LOG_MAX);
    }
    result = ZSTD_decompressStream(stream->zstd, &output, &input);
    if (ZSTD_isError(result)) {
        return error_set(error, ERR_CORRUPT, "zstd: %s", ZSTD_getErrorName(result));
    }
    stream->start = input.pos;
    stream->is_in_frame = result != 0;
    *out_size = output.pos;
    return ERR_OK;
}

enum err layer_stream_read(
    struct layer_stream *stream, struct bytes *out_bytes, struct error *error)
{
    size_t size = 0;

    while (size == 0) {
        size_t start;

        TRY(fill(stream, error));
        start = stream->start;
        if (stream->format == FORMAT_UNKNOWN) {
            stream->format = detect(stream);
        }
        if (stream->format == FORMAT_PLAIN || (start == stream->end && !stream->is_in_frame)) {
            *out_bytes = bytes_of(stream->input + start, stream->end - start);
            stream->start = stream->end;
            return ERR_OK;
        }
        TRY(stream->format == FORMAT_GZIP ? read_gzip(stream, &size, error)
                                          : read_zstd(stream, &size, error));
        if (size == 0 && stream->start == start && stream->is_in_frame) {
            return error_set(error, ERR_CORRUPT, "the compressed data is truncated");
        }
    }
    *out_bytes = bytes_of(stream->output, size);
    return ERR_OK;
}
