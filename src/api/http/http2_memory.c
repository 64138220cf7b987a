/* SPDX-License-Identifier: Apache-2.0 */
#include "api/http/http2_memory.h"

#include <stdlib.h>

#include "base/thrift.h"

enum { FRAME_SIZE = 16 << 10 };

static void *allocate(size_t size, void *data)
{
    (void)data;
    return malloc(size);
}

static void *allocate_zeroed(size_t count, size_t size, void *data)
{
    (void)data;
    return calloc(count, size);
}

/* Like realloc(), but keeps a new frame buffer out of resident memory until it is used. nghttp2
 * allocates such buffers by resizing NULL. */
static void *resize(void *base, size_t size, void *data)
{
    void *fresh;

    (void)data;
    if (base != NULL || size < FRAME_SIZE) {
        return realloc(base, size);
    }
    fresh = malloc(size);
    if (fresh != NULL) {
        thrift_discard(fresh, size);
    }
    return fresh;
}

static void release(void *base, void *data)
{
    (void)data;
    free(base);
}

nghttp2_mem http2_memory(void)
{
    return (nghttp2_mem){
        .malloc = allocate, .free = release, .calloc = allocate_zeroed, .realloc = resize};
}
