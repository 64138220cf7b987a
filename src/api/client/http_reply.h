/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What an HTTP/1.1 server answers (RFC 9112), read piece by piece.
 *
 *   HEAD ──▶ BODY ──▶ DONE        informational answers (1xx, but 101) are passed over
 *
 * The body comes chunked, with a length, or until the connection ends. What follows a 101, in
 * another protocol, is taken as a body that ends with the connection.
 *
 * Owner    the caller's storage; nothing to free.
 * Thread   one at a time: a pure state machine.
 * Limit    HTTP_REPLY_HEAD_MAX bytes of a head; the body is bounded by the buffer that takes it.
 */
#ifndef API_CLIENT_HTTP_REPLY_H
#define API_CLIENT_HTTP_REPLY_H

#include "api/http/http_chunks.h"
#include "base/buffer.h"

#define HTTP_REPLY_HEAD_MAX (64u << 10)

enum http_reply_phase { HTTP_REPLY_HEAD, HTTP_REPLY_BODY, HTTP_REPLY_DONE };

struct http_reply {
    enum http_reply_phase phase;
    unsigned code;    /* 0 until the head has been read. */
    bool keeps_alive; /* The connection may be used again. */
    bool is_chunked;
    bool has_length;  /* Else and unless chunked the body ends with the connection. */
    bool is_bodiless; /* Answers HEAD. */
    bool is_connect;  /* Answers CONNECT: a success is reported as 101. Set it after init. */
    /* Accept what Go's net/http does: folded fields, spaces in names, any version and code, and
     * Content-Length beside chunks. Only for a head that is not forwarded. Set it after init. */
    bool is_lenient;
    bool has_body; /* Something may follow the head. */
    uint64_t size; /* Of the body as the head tells it, where has_length. */
    uint64_t left; /* Bytes of it still to come. */
    bool has_retry_after;
    uint64_t retry_after_s; /* Retry-After in seconds; 0: not told. */
    uint64_t date_ms;       /* The Date header as a wall time; 0 if there is none. */
    struct buffer *head;    /* Gets the text of the head; NULL: nobody wants it. */
    struct http_chunks chunks;
};

/* `is_bodiless`: the request was HEAD. */
void http_reply_init(struct http_reply *reply, bool is_bodiless);

/* Read what there is of `input`, append the body's bytes to `body`, and say how much of the input
 * is used up; the rest is to be shown again with what follows it. ERR_MALFORMED, ERR_VERSION,
 * ERR_UNSUPPORTED: a coding but chunked; ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err http_reply_decode(
    struct http_reply *reply, struct bytes input, struct buffer *body, size_t *out_used);

/* Take the next field off a head that was read, whose first line is passed over; false where there
 * is none left. */
bool http_reply_next_field(struct bytes *head, struct bytes *out_name, struct bytes *out_value);

/* Whether client-go would send the request again after `retry_after_s`. */
bool http_reply_is_throttled(const struct http_reply *reply);

/* The target to which a reply with the code 307 or 308 redirects; it points into `head`. Empty for
 * other replies, and unless the target is on the same server, `authority`: credentials must not
 * reach another one. */
struct bytes http_reply_redirect(
    const struct http_reply *reply, struct bytes head, struct bytes authority);

/* The connection has ended: ERR_OK where this is how the body ends (the phase is HTTP_REPLY_DONE
 * then), else ERR_CONNECTION. */
MUST_USE enum err http_reply_end(struct http_reply *reply);

#endif
