/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The content coding gzip (RFC 9110, 8.4.1.3). ISA-L compresses, several times as fast as zlib.
 *
 * Owner    create/destroy for a writer.
 * Thread   one at a time.
 */
#ifndef API_HTTP_GZIP_H
#define API_HTTP_GZIP_H

#include "base/buffer.h"

struct gzip_writer;

/* Whether the value of an Accept-Encoding header allows it. */
bool gzip_is_accepted(struct bytes encodings);

/* NULL without memory. */
struct gzip_writer *gzip_writer_create(void);

/* Leaves NULL; accepts NULL inside. */
void gzip_writer_destroy(struct gzip_writer **writer);

/* Replace the bytes of `buffer` by the next part of the compressed stream, which may be empty.
 * ERR_TOO_BIG, ERR_NO_MEMORY: the buffer is unchanged and the stream cannot continue. */
MUST_USE enum err gzip_writer_compress(
    struct gzip_writer *writer, struct buffer *buffer, bool is_last);

/* The same for a whole stream. */
MUST_USE enum err gzip_compress(struct buffer *buffer);

/* Append the decompressed data, up to the limit of `out`. ERR_MALFORMED, ERR_TOO_BIG,
 * ERR_NO_MEMORY. */
MUST_USE enum err gzip_decompress(struct bytes compressed, struct buffer *out);

#endif
