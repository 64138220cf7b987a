/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The allocator of nghttp2's sessions.
 *
 * Each session allocates a buffer for one frame of 16 KiB. DATA frames bypass it and other frames
 * are short, so this allocator keeps the rest of the buffer out of resident memory.
 *
 * Thread   any.
 */
#ifndef API_HTTP_HTTP2_MEMORY_H
#define API_HTTP_HTTP2_MEMORY_H

#include <nghttp2/nghttp2.h>

nghttp2_mem http2_memory(void);

#endif
