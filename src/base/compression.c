/* SPDX-License-Identifier: Apache-2.0 */
#include "base/compression.h"

#define ZLIB_CONST
#include <zlib.h>
#include <zstd.h>

#include "base/auto.h"
#include "base/try.h"

enum { LEVEL = 1, GZIP_WINDOW_BITS = MAX_WBITS + 16, CHUNK_SIZE = 16 << 10 };

static void context_free(ZSTD_DCtx **context)
{
    (void)ZSTD_freeDCtx(*context);
}

enum err compression_pack(struct bytes bytes, struct buffer *out)
{
    size_t room = ZSTD_compressBound(bytes.size);
    uint8_t *target = buffer_reserve(out, room);
    size_t size;

    if (target == NULL) {
        return ERR_NO_MEMORY;
    }
    size = ZSTD_compress(target, room, bytes.base, bytes.size, LEVEL);
    if (ZSTD_isError(size)) {
        return ERR_NO_MEMORY;
    }
    buffer_commit(out, size);
    return ERR_OK;
}

enum err compression_unpack(struct bytes packed, size_t size_max, struct buffer *out)
{
    unsigned long long claimed = ZSTD_getFrameContentSize(packed.base, packed.size);
    AUTO(context_free) ZSTD_DCtx *context = NULL;
    uint8_t *target;
    size_t size;

    if (claimed == ZSTD_CONTENTSIZE_ERROR || claimed == ZSTD_CONTENTSIZE_UNKNOWN) {
        return ERR_MALFORMED;
    }
    if (claimed > size_max) {
        return ERR_TOO_BIG;
    }
    /* The declared size is untrusted, and is verified after decompression. */
    target = buffer_reserve(out, claimed == 0 ? 1 : (size_t)claimed);
    /* This is the last allocation, so any later failure is caused by the input and is the same on
     * every machine. */
    context = ZSTD_createDCtx();
    if (target == NULL || context == NULL) {
        return ERR_NO_MEMORY;
    }
    size = ZSTD_decompressDCtx(context, target, (size_t)claimed, packed.base, packed.size);
    if (ZSTD_isError(size) || size != claimed) {
        return ERR_MALFORMED;
    }
    buffer_commit(out, size);
    return ERR_OK;
}

uint64_t compression_size(struct bytes packed)
{
    unsigned long long claimed = ZSTD_getFrameContentSize(packed.base, packed.size);

    return claimed == ZSTD_CONTENTSIZE_ERROR || claimed == ZSTD_CONTENTSIZE_UNKNOWN ? 0 : claimed;
}

enum err compression_gunzip(struct bytes compressed, struct buffer *out)
{
    z_stream stream = {.next_in = compressed.base, .avail_in = (uInt)compressed.size};
    uint8_t chunk[CHUNK_SIZE];
    enum err err;
    int status;

    if (inflateInit2(&stream, GZIP_WINDOW_BITS) != Z_OK) {
        return ERR_NO_MEMORY;
    }
    do {
        stream.next_out = chunk;
        stream.avail_out = sizeof chunk;
        status = inflate(&stream, Z_NO_FLUSH);
        err = buffer_append(out, chunk, sizeof chunk - stream.avail_out);
    } while (err == ERR_OK && status == Z_OK && stream.avail_out == 0);
    (void)inflateEnd(&stream);
    TRY(err);
    return status != Z_STREAM_END || stream.avail_in > 0 ? ERR_MALFORMED : ERR_OK;
}
