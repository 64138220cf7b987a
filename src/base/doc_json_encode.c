/* SPDX-License-Identifier: Apache-2.0 */
#include "base/doc_json_impl.h"

#include "base/base64.h"
#include "base/check.h"
#include "base/doc_impl.h"
#include "base/doc_json.h"
#include "base/number.h"
#include "base/try.h"
#include "base/utf8.h"

/* -- Any scalar, with a buffer that may have to grow ------------------------------------------- */

static inline enum err append_text(struct buffer *buffer, const char *text)
{
    return buffer_append(buffer, text, strlen(text));
}

/* The escape of a character that cannot stand in a string as it is. */
static size_t write_escape(uint8_t byte, char out_text[6])
{
    static const char letters[] = {
        ['\b'] = 'b', ['\t'] = 't', ['\n'] = 'n', ['\f'] = 'f', ['\r'] = 'r'};
    static const char hex[] = "0123456789abcdef";

    out_text[0] = '\\';
    if (byte == '"' || byte == '\\') {
        out_text[1] = (char)byte;
        return 2;
    }
    if (byte < sizeof letters && letters[byte] != 0) {
        out_text[1] = letters[byte];
        return 2;
    }
    out_text[1] = 'u';
    out_text[2] = out_text[3] = '0';
    out_text[4] = hex[byte >> 4];
    out_text[5] = hex[byte & 0xf];
    return 6;
}

static enum err append_string(struct buffer *buffer, struct bytes text)
{
    size_t at = 0;

    if (!utf8_is_valid(text)) {
        return ERR_INVALID;
    }
    TRY(append_text(buffer, "\""));
    for (;;) {
        size_t end = doc_json_skip_plain(text, at);
        char escape[6];

        if (end > at) {
            TRY(buffer_append(buffer, text.base + at, end - at));
        }
        if (end == text.size) {
            break;
        }
        TRY(buffer_append(buffer, escape, write_escape(text.base[end], escape)));
        at = end + 1;
    }
    return append_text(buffer, "\"");
}

static enum err append_binary(struct buffer *buffer, struct bytes bytes)
{
    TRY(append_text(buffer, "\""));
    TRY(base64_encode(bytes, buffer));
    return append_text(buffer, "\"");
}

static enum err append_scalar(struct buffer *buffer, const struct doc *value)
{
    char text[NUMBER_TEXT_MAX];

    switch (value->type) {
    case DOC_NULL:
        return append_text(buffer, "null");
    case DOC_BOOL:
        return append_text(buffer, value->boolean ? "true" : "false");
    case DOC_INT:
        return buffer_append(buffer, text, number_write_int(value->integer, text));
    case DOC_UINT:
        return buffer_append(buffer, text, number_write_uint(value->natural, text));
    case DOC_FLOAT:
        return buffer_append(buffer, text, number_write_float(value->number, text));
    case DOC_STRING:
        return append_string(buffer, doc_bytes(value));
    default:
        CHECK(value->type == DOC_BINARY);
        return append_binary(buffer, doc_bytes(value));
    }
}

/* -- Writing through a cursor ------------------------------------------------------------------ */

/* Each put function takes the cursor `at` in the buffer's free space, and returns it advanced. The
 * buffer's size is only updated when the functions above are needed. After an error there is no
 * free space, and nothing more is written. */
struct json_writer {
    struct buffer *buffer;
    uint8_t *end; /* Of the free space. */
    int indent;   /* Spaces per level; 0 for a single line. */
    int depth;    /* Open containers. */
    enum err err;
    uint8_t nowhere; /* The cursor points here while there is no free space. */
};

static uint8_t *open_cursor(struct json_writer *writer)
{
    size_t room = writer->err == ERR_OK ? buffer_room(writer->buffer) : 0;
    uint8_t *at = room == 0 ? &writer->nowhere : writer->buffer->base + writer->buffer->size;

    writer->end = at + room;
    return at;
}

/* Returns false after an error. */
static bool close_cursor(struct json_writer *writer, const uint8_t *at)
{
    if (at != &writer->nowhere) {
        writer->buffer->size = (size_t)(at - writer->buffer->base);
    }
    return writer->err == ERR_OK;
}

NEVER_INLINE uint8_t *put_scalar(struct json_writer *writer, const uint8_t *at, struct doc value)
{
    if (close_cursor(writer, at)) {
        writer->err = append_scalar(writer->buffer, &value);
    }
    return open_cursor(writer);
}

/* Like put_scalar(). Integers and booleans are written in place if there is room. */
NEVER_INLINE uint8_t *put_number(struct json_writer *writer, uint8_t *at, const struct doc *value)
{
    bool has_room = writer->end - at >= NUMBER_TEXT_MAX;

    if (has_room && value->type == DOC_INT) {
        return at + number_write_int(value->integer, (char *)at);
    }
    if (has_room && value->type == DOC_BOOL) {
        memcpy(at, value->boolean ? "true" : "false", 5);
        return at + (value->boolean ? 4 : 5);
    }
    return put_scalar(writer, at, *value);
}

NEVER_INLINE uint8_t *grow_by_byte(struct json_writer *writer, const uint8_t *at, uint8_t byte)
{
    if (close_cursor(writer, at)) {
        writer->err = buffer_append(writer->buffer, &byte, 1);
    }
    return open_cursor(writer);
}

ALWAYS_INLINE uint8_t *put_byte(struct json_writer *writer, uint8_t *at, uint8_t byte)
{
    if (__builtin_expect(at == writer->end, 0)) {
        return grow_by_byte(writer, at, byte);
    }
    *at = byte;
    return at + 1;
}

/* Whether all 16 bytes are ASCII that needs no escape. */
ALWAYS_INLINE bool are_plain(uint64_t first, uint64_t second)
{
    union json_block block = {.halves = {first, second}};

    /* Flipping bit 1 swaps the quote with the space, which follows the control characters. */
    block.signed_bytes = ((block.signed_bytes ^ 2) <= ' ') | (block.bytes == '\\');
    return (block.halves[0] | block.halves[1]) == 0;
}

static const bool is_plain[256] = {
    [' ' ... '!'] = true, ['#' ... '['] = true, [']' ... 0x7f] = true};

/* Copy `text` if it is ASCII that needs no escape, as nearly all is. */
ALWAYS_INLINE bool copy_plain(uint8_t *to, struct bytes text)
{
    size_t at = 0;

    if (text.size >= 8) {
        for (; at + 16 < text.size; at += 16) {
            if (!are_plain(
                    short_text_move(to, text, at, 8), short_text_move(to, text, at + 8, 8))) {
                return false;
            }
        }
        return are_plain(short_text_move(to, text, at == 0 ? 0 : text.size - 16, 8),
            short_text_move(to, text, text.size - 8, 8));
    }
    if (text.size >= 4) {
        uint64_t word =
            short_text_move(to, text, 0, 4) << 32 | short_text_move(to, text, text.size - 4, 4);

        return are_plain(word, word);
    }
    for (; at < text.size && is_plain[text.base[at]]; at++) {
        to[at] = text.base[at];
    }
    return at == text.size;
}

/* The keys of list elements in managedFields are short, and need no escapes except for quotes. */
NEVER_INLINE uint8_t *put_escaped(struct json_writer *writer, uint8_t *start, struct bytes text)
{
    uint8_t *at = start;

    if (text.size > 64 || (size_t)(writer->end - at) < 2 * text.size + 2) {
        return put_scalar(writer, start, doc_string(text));
    }
    *at++ = '"';
    for (size_t i = 0; i < text.size; i++) {
        uint8_t byte = text.base[i];

        if (!is_plain[byte]) {
            if (byte != '"') {
                return put_scalar(writer, start, doc_string(text));
            }
            *at++ = '\\';
        }
        *at++ = byte;
    }
    *at = '"';
    return at + 1;
}

ALWAYS_INLINE uint8_t *put_string(struct json_writer *writer, uint8_t *at, struct bytes text)
{
    if ((size_t)(writer->end - at) < text.size + 2 || !copy_plain(at + 1, text)) {
        return put_escaped(writer, at, text);
    }
    at[0] = at[text.size + 1] = '"';
    return at + text.size + 2;
}

NEVER_INLINE uint8_t *put_line(struct json_writer *writer, uint8_t *at)
{
    at = put_byte(writer, at, '\n');
    for (int i = 0; i < writer->depth * writer->indent; i++) {
        at = put_byte(writer, at, ' ');
    }
    return at;
}

/* -- Containers -------------------------------------------------------------------------------- */

static uint8_t *put_container(
    struct json_writer *writer, uint8_t *at, const struct doc *container, bool is_sorted);

ALWAYS_INLINE uint8_t *put_value(
    struct json_writer *writer, uint8_t *at, const struct doc *value, bool is_sorted)
{
    if (value->type == DOC_STRING) {
        return put_string(writer, at, bytes_of(value->text, value->count));
    }
    if (value->count == 0 && value->type == DOC_OBJECT && writer->depth < DOC_DEPTH_MAX &&
        writer->end - at >= 2) {
        at[0] = '{';
        at[1] = '}';
        return at + 2;
    }
    return value->type < DOC_ARRAY ? put_number(writer, at, value)
                                   : put_container(writer, at, value, is_sorted);
}

ALWAYS_INLINE uint8_t *put_separator(struct json_writer *writer, uint8_t *at, size_t index)
{
    at = index > 0 ? put_byte(writer, at, ',') : at;
    return writer->indent > 0 ? put_line(writer, at) : at;
}

/* Write the separator, the key and the colon. */
ALWAYS_INLINE uint8_t *put_key(
    struct json_writer *writer, uint8_t *at, struct bytes key, size_t index)
{
    uint8_t *quote = at + (index > 0);

    if (writer->indent == 0 && (size_t)(writer->end - at) >= key.size + 4 &&
        copy_plain(quote + 1, key)) {
        *at = ',';
        *quote = '"';
        quote[key.size + 1] = '"';
        quote[key.size + 2] = ':';
        return quote + key.size + 3;
    }
    at = put_byte(writer, put_escaped(writer, put_separator(writer, at, index), key), ':');
    return writer->indent > 0 ? put_byte(writer, at, ' ') : at;
}

static uint8_t *put_members(
    struct json_writer *writer, uint8_t *at, const struct doc *object, bool is_sorted)
{
    uint32_t scratch[DOC_SMALL_MAX];
    size_t count = object->count;
    const uint32_t *order = is_sorted && count > 1 ? doc_canonical_order(object, scratch) : NULL;

    for (size_t i = 0; i < count; i++) {
        const struct doc_member *member = &object->members[order == NULL ? i : order[i]];

        at = put_key(writer, at, doc_key(member), i);
        /* Go clients keep managedFields[].fieldsV1 as raw bytes, so its key order is part of its
         * value. It is sorted here because a stored delta appends new keys. */
        at = put_value(writer, at, &member->value,
            member->value.type >= DOC_ARRAY &&
                (is_sorted || short_text_is_equal(bytes_of_string("fieldsV1"), doc_key(member))));
    }
    return at;
}

/* Recurses at most DOC_DEPTH_MAX times. */
static uint8_t *put_container(
    struct json_writer *writer, uint8_t *at, const struct doc *container, bool is_sorted)
{
    if (writer->err != ERR_OK || writer->depth == DOC_DEPTH_MAX) {
        writer->err = close_cursor(writer, at) ? ERR_TOO_DEEP : writer->err;
        return open_cursor(writer);
    }
    writer->depth++;
    if (container->type == DOC_OBJECT) {
        at = put_members(writer, put_byte(writer, at, '{'), container, is_sorted);
    } else {
        at = put_byte(writer, at, '[');
        for (size_t i = 0; i < container->count; i++) {
            at =
                put_value(writer, put_separator(writer, at, i), &container->elements[i], is_sorted);
        }
    }
    writer->depth--;
    at = writer->indent > 0 && container->count > 0 ? put_line(writer, at) : at;
    return put_byte(writer, at, container->type == DOC_OBJECT ? '}' : ']');
}

static unsigned indent_of(enum doc_json_form form)
{
    switch (form) {
    case DOC_JSON_PRETTY:
        return 2;
    case DOC_JSON_NARROW:
        return 1;
    default:
        return 0;
    }
}

enum err doc_json_encode(const struct doc *doc, enum doc_json_form form, struct buffer *buffer)
{
    struct json_writer writer = {.buffer = buffer, .indent = indent_of(form)};

    (void)close_cursor(
        &writer, put_value(&writer, open_cursor(&writer), doc, form == DOC_JSON_CANONICAL));
    return writer.err;
}
