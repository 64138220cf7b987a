/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads a file that is compressed with gzip, zstd or not at all. ISA-L inflates gzip, because it is
 * several times as fast as the zlib that libarchive would use.
 *
 * Owner    create/destroy. The caller keeps the descriptor.
 * Thread   one at a time; blocks.
 * Limit    a zstd window of 512 MiB.
 */
#ifndef AGENT_IMAGES_CONTENT_LAYER_STREAM_LINUX_H
#define AGENT_IMAGES_CONTENT_LAYER_STREAM_LINUX_H

#include "base/bytes.h"
#include "base/error.h"

#define LAYER_STREAM_BLOCK_MAX (256 << 10) /* Bytes that one read returns. */

struct layer_stream;

/* Reads from the descriptor's current position. It may be a pipe. */
struct layer_stream *layer_stream_create(int fd);

/* Frees `*stream` and sets it to NULL. It may already be NULL. */
void layer_stream_destroy(struct layer_stream **stream);

/* The next uncompressed bytes, valid until the next call; empty at the end. Fails with ERR_CORRUPT
 * if the file is damaged or truncated. */
MUST_USE enum err layer_stream_read(
    struct layer_stream *stream, struct bytes *out_bytes, struct error *error);

#endif
