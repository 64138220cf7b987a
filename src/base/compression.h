/* SPDX-License-Identifier: Apache-2.0 */
/*
 * zstd compression, as a single frame that records the uncompressed size, and reading of gzip.
 *
 * Thread   any: pure functions.
 * Format   https://www.rfc-editor.org/rfc/rfc8878
 */
#ifndef BASE_COMPRESSION_H
#define BASE_COMPRESSION_H

#include "base/buffer.h"

/* Append `bytes`, compressed. ERR_NO_MEMORY, also if `out` is full; `out` is then unchanged. */
MUST_USE enum err compression_pack(struct bytes bytes, struct buffer *out);

/*
 * Append the decompressed data, at most `size_max` bytes. ERR_MALFORMED, ERR_TOO_BIG,
 * ERR_NO_MEMORY; `out` is then unchanged.
 */
MUST_USE enum err compression_unpack(struct bytes packed, size_t size_max, struct buffer *out);

/* The unpacked size that `packed` declares; 0 if it declares none. */
uint64_t compression_size(struct bytes packed);

/* Append the data of a gzip stream (RFC 1952). ERR_MALFORMED, ERR_NO_MEMORY; ERR_TOO_BIG at the
 * limit of `out`, which then has the start of the data. */
MUST_USE enum err compression_gunzip(struct bytes compressed, struct buffer *out);

#endif
