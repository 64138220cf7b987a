/* SPDX-License-Identifier: Apache-2.0 */
#include "api/http/http_chunks.h"

/* A line with its CR LF; false where it has not ended yet. */
static enum err find_line(struct bytes input, struct bytes *out_line, size_t *out_size)
{
    size_t window = input.size < HTTP_CHUNKS_LINE_MAX ? input.size : HTTP_CHUNKS_LINE_MAX;
    const uint8_t *end = window == 0 ? NULL : memchr(input.base, '\n', window);

    *out_size = 0;
    if (end == NULL) {
        return input.size >= HTTP_CHUNKS_LINE_MAX ? ERR_TOO_BIG : ERR_OK;
    }
    *out_size = (size_t)(end - input.base) + 1;
    if (*out_size < 2 || input.base[*out_size - 2] != '\r') {
        return ERR_MALFORMED;
    }
    *out_line = bytes_of(input.base, *out_size - 2);
    return ERR_OK;
}

static enum err read_size(struct http_chunks *chunks, struct bytes line)
{
    uint64_t size = 0;
    size_t i;

    while (chunks->allows_padding && line.size > 0 &&
           (line.base[line.size - 1] == ' ' || line.base[line.size - 1] == '\t')) {
        line.size--;
    }
    for (i = 0; i < line.size; i++) {
        uint8_t letter = line.base[i];
        unsigned digit = (unsigned)letter - '0';
        if (digit > 9) {
            letter |= 0x20;
            if (letter < 'a' || letter > 'f') {
                break;
            }
            digit = (unsigned)letter - 'a' + 10;
        }
        if (size >> 56 != 0) {
            return ERR_TOO_BIG;
        }
        size = size << 4 | digit;
    }
    if (i == 0 || (i < line.size && line.base[i] != ';')) {
        return ERR_MALFORMED;
    }
    chunks->left = size;
    chunks->phase = size == 0 ? HTTP_CHUNKS_TRAILER : HTTP_CHUNKS_DATA;
    return ERR_OK;
}

static enum err read_line(struct http_chunks *chunks, struct bytes line)
{
    switch (chunks->phase) {
    case HTTP_CHUNKS_SIZE:
        return read_size(chunks, line);
    case HTTP_CHUNKS_DATA_END:
        chunks->phase = HTTP_CHUNKS_SIZE;
        return line.size == 0 ? ERR_OK : ERR_MALFORMED;
    case HTTP_CHUNKS_TRAILER:
        if (line.size == 0) {
            chunks->phase = HTTP_CHUNKS_DONE;
        } else if (++chunks->trailers > HTTP_CHUNKS_TRAILERS_MAX) {
            return ERR_TOO_BIG;
        }
        return ERR_OK;
    case HTTP_CHUNKS_DATA:
    case HTTP_CHUNKS_DONE:
        break;
    }
    return ERR_MALFORMED;
}

static enum err take_data(
    struct http_chunks *chunks, struct bytes input, struct buffer *body, size_t *out_size)
{
    enum err err;

    *out_size = input.size < chunks->left ? input.size : (size_t)chunks->left;
    err = buffer_append(body, input.base, *out_size);
    if (err != ERR_OK) {
        return err;
    }
    chunks->left -= *out_size;
    if (chunks->left == 0) {
        chunks->phase = HTTP_CHUNKS_DATA_END;
    }
    return ERR_OK;
}

enum err http_chunks_decode(
    struct http_chunks *chunks, struct bytes input, struct buffer *body, size_t *out_used)
{
    size_t used = 0;
    enum err err = ERR_OK;

    while (err == ERR_OK && chunks->phase != HTTP_CHUNKS_DONE && used < input.size) {
        struct bytes rest = bytes_of(input.base + used, input.size - used);
        struct bytes line = bytes_of(NULL, 0);
        size_t size;
        if (chunks->phase == HTTP_CHUNKS_DATA) {
            err = take_data(chunks, rest, body, &size);
        } else {
            err = find_line(rest, &line, &size);
            if (err == ERR_OK && size == 0) {
                break;
            }
            err = err == ERR_OK ? read_line(chunks, line) : err;
        }
        used += size;
    }
    *out_used = used;
    return err;
}
