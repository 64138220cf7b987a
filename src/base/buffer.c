/* SPDX-License-Identifier: Apache-2.0 */
#include "base/buffer.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/memory_budget.h"
#include "base/short_text.h"

enum { CAPACITY_FIRST = 256 };

void buffer_init(struct buffer *buffer, size_t size_max)
{
    *buffer = (struct buffer){.size_max = size_max};
}

void buffer_deinit(struct buffer *buffer)
{
    memory_account_add(-(ptrdiff_t)buffer->capacity);
    free(buffer->base);
    *buffer = (struct buffer){0};
}

uint8_t *buffer_reserve(struct buffer *buffer, size_t size)
{
    size_t capacity = buffer->capacity;
    uint8_t *base;

    if (size > buffer->size_max - buffer->size) {
        return NULL;
    }
    if (buffer->base != NULL && size <= capacity - buffer->size) {
        return buffer->base + buffer->size;
    }
    if (capacity == 0) {
        capacity = CAPACITY_FIRST;
    }
    while (capacity < buffer->size + size) {
        capacity *= 2;
    }
    if (capacity > buffer->size_max) {
        capacity = buffer->size_max > 0 ? buffer->size_max : 1;
    }
    base = realloc(buffer->base, capacity);
    if (base == NULL) {
        return NULL;
    }
    memory_account_add((ptrdiff_t)capacity - (ptrdiff_t)buffer->capacity);
    buffer->base = base;
    buffer->capacity = capacity;
    return base + buffer->size;
}

void buffer_commit(struct buffer *buffer, size_t size)
{
    CHECK(size <= buffer->capacity - buffer->size);
    buffer->size += size;
}

NEVER_INLINE enum err append_any(struct buffer *buffer, const void *base, size_t size)
{
    uint8_t *at;

    if (size > buffer->size_max - buffer->size) {
        return ERR_TOO_BIG;
    }
    if (size == 0) {
        return ERR_OK;
    }
    at = buffer_reserve(buffer, size);
    if (at == NULL) {
        return ERR_NO_MEMORY;
    }
    buffer->size += size;
    memcpy(at, base, size);
    return ERR_OK;
}

enum err buffer_append(struct buffer *buffer, const void *base, size_t size)
{
    if (size == 0 || size > buffer_room(buffer)) {
        return append_any(buffer, base, size);
    }
    buffer->size += size;
    memcpy(buffer->base + buffer->size - size, base, size);
    return ERR_OK;
}

enum err buffer_append_texts(struct buffer *buffer, const char *const *texts)
{
    enum err err = ERR_OK;

    for (; err == ERR_OK && *texts != NULL; texts++) {
        err = buffer_append(buffer, *texts, strlen(*texts));
    }
    return err;
}

void buffer_consume(struct buffer *buffer, size_t size)
{
    CHECK(size <= buffer->size);
    if (size == 0) {
        return;
    }
    buffer->size -= size;
    memmove(buffer->base, buffer->base + size, buffer->size);
}

void buffer_clear(struct buffer *buffer)
{
    buffer->size = 0;
}

struct bytes buffer_bytes(const struct buffer *buffer)
{
    return bytes_of(buffer->base, buffer->size);
}

struct bytes buffer_rest(const struct buffer *buffer, size_t at, size_t size_max)
{
    size_t size = buffer->size - at < size_max ? buffer->size - at : size_max;

    CHECK(at <= buffer->size);
    return size == 0 ? bytes_of(NULL, 0) : bytes_of(buffer->base + at, size);
}

void buffer_use(struct buffer *buffer, size_t *at, size_t size)
{
    size_t size_max = buffer->size_max;

    CHECK(size <= buffer->size - *at);
    *at += size;
    if (size > 0 && *at == buffer->size) {
        buffer_deinit(buffer);
        buffer_init(buffer, size_max);
        *at = 0;
    }
}

uint8_t *buffer_take(struct buffer *buffer, size_t *out_size)
{
    uint8_t *base = buffer->base;

    memory_account_add(-(ptrdiff_t)buffer->capacity);
    *out_size = buffer->size;
    *buffer = (struct buffer){.size_max = buffer->size_max};
    return base;
}
