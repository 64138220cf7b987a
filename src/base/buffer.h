/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A growing run of bytes with a bound.
 *
 * Owner    the caller's storage; the bytes belong to the buffer.
 * Limit    `size_max` bytes, given at init; what would go beyond it fails with ERR_TOO_BIG and
 *          leaves the buffer as it was.
 */
#ifndef BASE_BUFFER_H
#define BASE_BUFFER_H

#include "base/bytes.h"
#include "base/err.h"

struct buffer {
    uint8_t *base;   /* NULL until the first byte. */
    size_t size;     /* Bytes in use. */
    size_t capacity; /* Bytes allocated. */
    size_t size_max; /* Bound of size. */
};

void buffer_init(struct buffer *buffer, size_t size_max);

/* Accepts a zeroed buffer. */
void buffer_deinit(struct buffer *buffer);

/* Make room for `size` more bytes and return where they go; NULL beyond the bound or without
 * memory. The bytes count only once buffer_commit() has been told how many were written. */
uint8_t *buffer_reserve(struct buffer *buffer, size_t size);

/* Count `size` bytes that were written where buffer_reserve() pointed. */
void buffer_commit(struct buffer *buffer, size_t size);

/* ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err buffer_append(struct buffer *buffer, const void *base, size_t size);

/* The same for each of `texts`, a list that NULL ends. After an error some may be there. */
MUST_USE enum err buffer_append_texts(struct buffer *buffer, const char *const *texts);

/* Bytes that can be written behind the last one without buffer_reserve(). */
static inline size_t buffer_room(const struct buffer *buffer)
{
    size_t end = buffer->capacity < buffer->size_max ? buffer->capacity : buffer->size_max;

    return end > buffer->size ? end - buffer->size : 0;
}

/* Drop the first `size` bytes by moving the rest down. */
void buffer_consume(struct buffer *buffer, size_t size);

/* Forget the bytes, keep the memory. */
void buffer_clear(struct buffer *buffer);

/* The bytes in use; valid until the buffer next changes. */
struct bytes buffer_bytes(const struct buffer *buffer);

/* What lies in it from `at` on, at most `size_max` bytes. */
struct bytes buffer_rest(const struct buffer *buffer, size_t at, size_t size_max);

/* `size` bytes more from `*at` on were used: move it. Behind the last one the memory is given back
 * and the buffer is empty. */
void buffer_use(struct buffer *buffer, size_t *at, size_t size);

/* Move the bytes out: the caller frees them with free(), the buffer is empty afterwards. */
uint8_t *buffer_take(struct buffer *buffer, size_t *out_size);

#endif
