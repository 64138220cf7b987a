/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Conversion between the header fields of HTTP/2 and those of an exchange, for front_streams.c.
 *
 * Thread   the API I/O thread.
 */
#ifndef API_FRONT_STREAMS_IMPL_H
#define API_FRONT_STREAMS_IMPL_H

#include <nghttp2/nghttp2.h>

#include "api/exchange.h"

enum { REPLY_HEADERS_MAX = 64 };

/* Add a request's field to `head`, which must have room, and which borrows both texts. */
void front_streams_read_field(struct http_head *head, struct bytes name, struct bytes value);

/* Write the fields of the exchange's response, and return their number. Their texts are in the
 * exchange's arena. `length` is that of the body, or negative if it is not known. */
size_t front_streams_make_fields(struct exchange *exchange, int64_t length, uint64_t wall_ms,
    nghttp2_nv fields[REPLY_HEADERS_MAX]);

#endif
