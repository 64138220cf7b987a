/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A body in HTTP/1.1's chunked coding (RFC 9112, 7.1), decoded piece by piece.
 *
 * Owner    the caller's storage; a zeroed struct is at the beginning.
 * Thread   one at a time: a pure state machine.
 * Limit    HTTP_CHUNKS_LINE_MAX bytes of a size line or trailer, HTTP_CHUNKS_TRAILERS_MAX trailers,
 *          whose content is dropped. The body is bounded by the buffer that takes it.
 */
#ifndef API_HTTP_HTTP_CHUNKS_H
#define API_HTTP_HTTP_CHUNKS_H

#include "base/buffer.h"

#define HTTP_CHUNKS_LINE_MAX 1024
#define HTTP_CHUNKS_TRAILERS_MAX 32

/*
 *   SIZE ──▶ DATA ──▶ DATA_END ──▶ SIZE
 *    └─(size 0)─▶ TRAILER ──▶ DONE
 */
enum http_chunks_phase {
    HTTP_CHUNKS_SIZE,
    HTTP_CHUNKS_DATA,
    HTTP_CHUNKS_DATA_END,
    HTTP_CHUNKS_TRAILER,
    HTTP_CHUNKS_DONE
};

struct http_chunks {
    enum http_chunks_phase phase;
    uint64_t left;       /* Bytes of the present chunk. */
    unsigned trailers;   /* Seen so far. */
    bool allows_padding; /* Blanks may end a size line. */
};

/* Decode what there is of `input`: append the body's bytes to `body` and say how many bytes of
 * input are used up. The body is whole when the phase is HTTP_CHUNKS_DONE; what is left then
 * belongs to the next request. ERR_MALFORMED, ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err http_chunks_decode(
    struct http_chunks *chunks, struct bytes input, struct buffer *body, size_t *out_used);

#endif
