/* SPDX-License-Identifier: Apache-2.0 */
#include "api/client/http_reply.h"

#include <ctype.h>
#include <stdio.h>

#include "api/http/http_head.h"
#include "base/text.h"
#include "base/timestamp.h"
#include "base/try.h"
#include "base/url_parts.h"
#include "schema/moment.h"

void http_reply_init(struct http_reply *reply, bool is_bodiless)
{
    *reply = (struct http_reply){.is_bodiless = is_bodiless};
}

/* Take a line off with its LF, and the CR that should stand before it (RFC 9112, 2.2). */
static bool next_line(struct bytes *rest, struct bytes *out_line)
{
    const uint8_t *end = rest->size == 0 ? NULL : memchr(rest->base, '\n', rest->size);
    size_t size;

    if (end == NULL) {
        return false;
    }
    size = (size_t)(end - rest->base);
    *out_line = bytes_of(rest->base, size > 0 && end[-1] == '\r' ? size - 1 : size);
    *rest = bytes_of(end + 1, rest->size - size - 1);
    return true;
}

/* How many bytes the head at the start of `input` has, the empty lines before it and the one behind
 * it included; 0 where it is not whole. */
static size_t head_size(struct bytes input)
{
    struct bytes rest = input;
    struct bytes line;
    bool has_begun = false;

    while (next_line(&rest, &line)) {
        if (line.size == 0 && has_begun) {
            return input.size - rest.size;
        }
        has_begun = has_begun || line.size > 0;
    }
    return 0;
}

/* "HTTP/1.1 200 OK" (RFC 9112, 4). */
static enum err read_status_line(struct bytes line, struct http_reply *reply)
{
    unsigned code = 0;

    if (line.size < 12 || !text_begins(line, "HTTP/")) {
        return ERR_MALFORMED;
    }
    if (!text_begins(line, "HTTP/1.") || (line.base[7] != '0' && line.base[7] != '1')) {
        return ERR_VERSION;
    }
    if (line.base[8] != ' ' || (line.size > 12 && line.base[12] != ' ')) {
        return ERR_MALFORMED;
    }
    for (unsigned i = 9; i < 12; i++) {
        if (line.base[i] < '0' || line.base[i] > '9') {
            return ERR_MALFORMED;
        }
        code = code * 10 + (line.base[i] - '0');
    }
    if (code < 100 || code > 599) {
        return ERR_MALFORMED;
    }
    reply->code = code;
    reply->keeps_alive = line.base[7] == '1';
    return ERR_OK;
}

/* "HTTP/2.0   999": ReadResponse in Go's net/http checks only the number of digits. */
static enum err read_lenient_status_line(struct bytes line, struct http_reply *reply)
{
    struct bytes version, code = bytes_of(NULL, 0);
    uint64_t number;

    if (!text_next(&line, ' ', &version) || version.size != 8 || !text_begins(version, "HTTP/") ||
        !isdigit(version.base[5]) || version.base[6] != '.' || !isdigit(version.base[7])) {
        return ERR_MALFORMED;
    }
    while (code.size == 0 && text_next(&line, ' ', &code)) {
    }
    if (code.size != 3 || !text_read_uint(code, &number) || number < 100) {
        return ERR_MALFORMED;
    }
    reply->code = (unsigned)number;
    reply->keeps_alive = memcmp(version.base, "HTTP/1.1", version.size) >= 0;
    return ERR_OK;
}

/* Parse "Fri, 02 Jan 2026 03:04:05 GMT" (RFC 9110, 5.6.7). Returns 0 for any other form. */
static uint64_t parse_date(struct bytes value)
{
    static const char months[][4] = {
        "Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"};
    const char *date = (const char *)value.base;
    char text[MOMENT_TEXT_MAX];
    struct moment moment;
    unsigned month = 0;

    if (value.size != TIMESTAMP_HTTP_SIZE || memcmp(date + 25, " GMT", 4) != 0) {
        return 0;
    }
    while (month < 12 && memcmp(date + 8, months[month], 3) != 0) {
        month++;
    }
    (void)snprintf(
        text, sizeof text, "%.4s-%02u-%.2sT%.8sZ", date + 12, month + 1, date + 5, date + 17);
    return moment_parse(bytes_of_string(text), &moment) == ERR_OK && moment.seconds > 0
               ? (uint64_t)moment.seconds * 1000
               : 0;
}

static enum err read_header(struct bytes name, struct bytes value, struct http_reply *reply)
{
    struct bytes word;
    uint64_t number;

    if (text_is_alike(name, "content-length")) {
        if (!text_read_uint(value, &number) || (reply->has_length && number != reply->left)) {
            return ERR_MALFORMED;
        }
        reply->has_length = true;
        reply->size = reply->left = number;
    } else if (text_is_alike(name, "transfer-encoding")) {
        if (reply->is_chunked || !text_is_alike(value, "chunked")) {
            return ERR_UNSUPPORTED;
        }
        reply->is_chunked = true;
    } else if (text_is_alike(name, "connection")) {
        while (text_next(&value, ',', &word)) {
            word = text_trim(word);
            if (text_is_alike(word, "close")) {
                reply->keeps_alive = false;
            }
        }
    } else if (text_is_alike(name, "retry-after") && text_read_uint(value, &number)) {
        reply->has_retry_after = true;
        reply->retry_after_s = number < UINT32_MAX ? number : UINT32_MAX;
    } else if (text_is_alike(name, "date")) {
        reply->date_ms = parse_date(value);
    }
    return ERR_OK;
}

static enum err read_headers(struct bytes rest, struct http_reply *reply)
{
    struct bytes line = bytes_of(NULL, 0);
    enum err err = ERR_OK;

    while (err == ERR_OK) {
        const uint8_t *colon;
        if (!next_line(&rest, &line)) {
            return ERR_MALFORMED;
        }
        if (line.size == 0) {
            break;
        }
        colon = memchr(line.base, ':', line.size);
        if (colon == NULL ||
            !http_name_is_valid(bytes_of(line.base, (size_t)(colon - line.base)))) {
            return ERR_MALFORMED;
        }
        err = read_header(bytes_of(line.base, (size_t)(colon - line.base)),
            text_trim(bytes_of(colon + 1, line.size - (size_t)(colon - line.base) - 1)), reply);
    }
    return err != ERR_OK ? err : reply->is_chunked && reply->has_length ? ERR_MALFORMED : ERR_OK;
}

/* Whether a name is a token apart from its spaces, and a value has no control character. */
static bool is_tolerable(struct bytes name, struct bytes value)
{
    struct bytes word;

    if (name.size == 0) {
        return false;
    }
    while (text_next(&name, ' ', &word)) {
        if (word.size > 0 && !http_name_is_valid(word)) {
            return false;
        }
    }
    for (size_t i = 0; i < value.size; i++) {
        if (iscntrl(value.base[i]) && value.base[i] != '\t') {
            return false;
        }
    }
    return true;
}

static bool is_folded(struct bytes rest)
{
    return text_begins(rest, " ") || text_begins(rest, "\t");
}

/* Of a folded field, the first line with a value counts (RFC 9112, 5.2). HTTP/1.0 has no chunks,
 * and otherwise they override a length (RFC 9112, 6.3). */
static enum err read_lenient_headers(struct bytes rest, struct http_reply *reply)
{
    const bool has_chunks = reply->keeps_alive;
    struct bytes line, name, value;

    if (is_folded(rest)) {
        return ERR_MALFORMED;
    }
    while (next_line(&rest, &line) && line.size > 0) {
        const uint8_t *colon = memchr(line.base, ':', line.size);

        if (colon == NULL) {
            return ERR_MALFORMED;
        }
        name = bytes_of(line.base, (size_t)(colon - line.base));
        value = text_trim(bytes_of(colon + 1, line.size - name.size - 1));
        while (is_folded(rest) && next_line(&rest, &line)) {
            value = value.size > 0 ? value : text_trim(line);
        }
        if (!is_tolerable(name, value)) {
            return ERR_MALFORMED;
        }
        if (has_chunks || !text_is_alike(name, "transfer-encoding")) {
            TRY(read_header(name, value, reply));
        }
    }
    reply->has_length = reply->has_length && !reply->is_chunked;
    reply->chunks.allows_padding = true;
    return ERR_OK;
}

/* Read a whole head; informational ones leave the reply at its beginning. */
static enum err read_head(struct bytes text, struct http_reply *reply)
{
    struct bytes whole = text;
    struct bytes line;

    do {
        if (!next_line(&text, &line)) {
            return ERR_MALFORMED;
        }
    } while (line.size == 0 && !reply->is_lenient);
    if (reply->is_lenient) {
        TRY(read_lenient_status_line(line, reply));
        TRY(read_lenient_headers(text, reply));
    } else {
        TRY(read_status_line(line, reply));
        TRY(read_headers(text, reply));
    }
    if (reply->code < 200 && reply->code != 101) {
        *reply = (struct http_reply){.is_bodiless = reply->is_bodiless,
            .is_connect = reply->is_connect,
            .is_lenient = reply->is_lenient,
            .head = reply->head};
        return ERR_OK;
    }
    reply->phase = HTTP_REPLY_BODY;
    if (reply->code == 101 || (reply->is_connect && reply->code < 300)) {
        reply->code = 101;
        reply->is_chunked = reply->has_length = reply->keeps_alive = false;
    } else if (reply->is_bodiless || reply->code == 204 || reply->code == 304 ||
               (reply->has_length && reply->left == 0)) {
        reply->phase = HTTP_REPLY_DONE;
    } else if (!reply->has_length && !reply->is_chunked) {
        reply->keeps_alive = false;
    }
    reply->has_body = reply->phase == HTTP_REPLY_BODY;
    return reply->head == NULL ? ERR_OK : buffer_append(reply->head, whole.base, whole.size);
}

/* Take bytes of the body. */
static enum err read_body(
    struct http_reply *reply, struct bytes input, struct buffer *body, size_t *out_used)
{
    size_t size = input.size;
    enum err err;

    if (reply->is_chunked) {
        err = http_chunks_decode(&reply->chunks, input, body, out_used);
        if (err == ERR_OK && reply->chunks.phase == HTTP_CHUNKS_DONE) {
            reply->phase = HTTP_REPLY_DONE;
        }
        return err;
    }
    if (reply->has_length && size > reply->left) {
        size = (size_t)reply->left;
    }
    err = size > 0 ? buffer_append(body, input.base, size) : ERR_OK;
    if (err != ERR_OK) {
        return err;
    }
    *out_used = size;
    if (reply->has_length) {
        reply->left -= size;
        reply->phase = reply->left == 0 ? HTTP_REPLY_DONE : HTTP_REPLY_BODY;
    }
    return ERR_OK;
}

enum err http_reply_decode(
    struct http_reply *reply, struct bytes input, struct buffer *body, size_t *out_used)
{
    size_t used = 0;
    enum err err = ERR_OK;

    while (err == ERR_OK && reply->phase == HTTP_REPLY_HEAD && used < input.size) {
        struct bytes rest = bytes_of(input.base + used, input.size - used);
        size_t size = head_size(rest);

        if (size > HTTP_REPLY_HEAD_MAX || (size == 0 && rest.size > HTTP_REPLY_HEAD_MAX)) {
            return ERR_TOO_BIG;
        }
        if (size == 0) {
            break;
        }
        err = read_head(bytes_of(rest.base, size), reply);
        used += size;
    }
    if (err == ERR_OK && reply->phase == HTTP_REPLY_BODY && used < input.size) {
        size_t size = 0;
        err = read_body(reply, bytes_of(input.base + used, input.size - used), body, &size);
        used += size;
    }
    if (err == ERR_OK) {
        *out_used = used;
    }
    return err;
}

bool http_reply_next_field(struct bytes *head, struct bytes *out_name, struct bytes *out_value)
{
    struct bytes line;

    while (text_next(head, '\n', &line)) {
        const uint8_t *colon = line.size == 0 ? NULL : memchr(line.base, ':', line.size);
        if (colon != NULL && !text_begins(line, "HTTP/1.")) {
            size_t size = (size_t)(colon - line.base);
            line.size -= line.base[line.size - 1] == '\r';
            *out_name = bytes_of(line.base, size);
            *out_value = text_trim(bytes_of(colon + 1, line.size - size - 1));
            return true;
        }
    }
    return false;
}

bool http_reply_is_throttled(const struct http_reply *reply)
{
    return reply->has_retry_after && (reply->code == 429 || reply->code >= 500);
}

static struct bytes target_on(struct bytes authority, struct bytes location)
{
    struct url_parts url, own;

    if (text_begins(location, "https://")) {
        if (url_parts_split(location, &url) != NULL ||
            url_parts_split_address(authority, &own) != NULL || url.has_user ||
            url.path.size == 0 || !bytes_are_equal(url.host, own.host) || url.port != own.port) {
            return (struct bytes){0};
        }
        location = bytes_of(url.path.base, location.size - (size_t)(url.path.base - location.base));
    }
    for (size_t i = 0; i < location.size; i++) {
        if (location.base[i] <= ' ' || location.base[i] > '~') {
            return (struct bytes){0};
        }
    }
    return text_begins(location, "/") && !text_begins(location, "//") ? location
                                                                      : (struct bytes){0};
}

struct bytes http_reply_redirect(
    const struct http_reply *reply, struct bytes head, struct bytes authority)
{
    struct bytes name, value;

    while (
        (reply->code == 307 || reply->code == 308) && http_reply_next_field(&head, &name, &value)) {
        if (text_is_alike(name, "location")) {
            return target_on(authority, value);
        }
    }
    return (struct bytes){0};
}

enum err http_reply_end(struct http_reply *reply)
{
    if (reply->phase == HTTP_REPLY_BODY && !reply->has_length && !reply->is_chunked) {
        reply->phase = HTTP_REPLY_DONE;
    }
    return reply->phase == HTTP_REPLY_DONE ? ERR_OK : ERR_CONNECTION;
}
