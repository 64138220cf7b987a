/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A request's target taken apart: path segments and query parameters, percent-decoded (RFC 3986).
 *
 * Owner    the arena that it was decoded into.
 * Thread   any: pure functions.
 * Limit    URL_SEGMENTS_MAX segments, URL_PARAMETERS_MAX parameters.
 * Promise  decoded texts are UTF-8 without NUL; no segment is empty, "." or "..", or has a slash
 *          or a control character. A slash at the end of the path is as if it were not there.
 */
#ifndef API_HTTP_URL_H
#define API_HTTP_URL_H

#include "base/arena.h"
#include "base/buffer.h"
#include "base/bytes.h"
#include "base/err.h"

#define URL_SEGMENTS_MAX 16
#define URL_PARAMETERS_MAX 1024 /* Each word of a command is one. */

struct url_parameter {
    struct bytes name;
    struct bytes value;
};

struct url {
    struct bytes path;         /* As it came, without the query. */
    struct bytes decoded_path; /* What the segments spell: the path that is authorized. */
    struct bytes segments[URL_SEGMENTS_MAX];
    unsigned segments_count;
    struct url_parameter *parameters;
    unsigned parameters_count;
};

/* `target` is in origin form (RFC 9112, 3.2.1). ERR_MALFORMED, ERR_TOO_MANY, ERR_NO_MEMORY. */
MUST_USE enum err url_decode(struct bytes target, struct arena *arena, struct url *out_url);

/* Append `text` so that it can stand in a segment or parameter. ERR_TOO_BIG. */
MUST_USE enum err url_escape(struct bytes text, struct buffer *out);

/* The first parameter of that name; empty where there is none. */
struct bytes url_parameter(const struct url *url, const char *name);

bool url_has_parameter(const struct url *url, const char *name);

#endif
