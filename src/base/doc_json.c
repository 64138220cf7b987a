/* SPDX-License-Identifier: Apache-2.0 */
#include "base/doc_json.h"

#include "base/auto.h"
#include "base/base64.h"
#include "base/check.h"
#include "base/doc_builder.h"
#include "base/doc_walk.h"
#include "base/number.h"
#include "base/utf8.h"

/* -- Decoding ---------------------------------------------------------------------------------- */

/* What may come next. */
enum phase {
    PHASE_VALUE,         /* A value. */
    PHASE_FIRST_ELEMENT, /* A value, or the end of an array that has none. */
    PHASE_FIRST_KEY,     /* A key, or the end of an object that has none. */
    PHASE_KEY,           /* A key. */
    PHASE_AFTER          /* A value has ended: a comma, the end of its container, or of the text. */
};

struct json_reader {
    struct bytes text;
    size_t at; /* Offset of the next byte. */
    enum phase phase;
    struct arena *arena;
    struct error *error; /* May be NULL. */
    struct doc_builder builder;
};

/* Report `err` at the byte `at`. */
static enum err fail_at(const struct json_reader *reader, size_t at, enum err err, const char *text)
{
    char path[256];
    size_t line = 1;
    size_t start = 0;

    if (reader->error == NULL) {
        return err;
    }
    for (size_t i = 0; i < at && i < reader->text.size; i++) {
        if (reader->text.base[i] == '\n') {
            line++;
            start = i + 1;
        }
    }
    doc_builder_path(&reader->builder, path, sizeof path);
    return error_set(reader->error, err, "line %zu column %zu: %s%s%s", line, at - start + 1, text,
        path[0] == '\0' ? "" : " at ", path);
}

static enum err fail(const struct json_reader *reader, enum err err, const char *text)
{
    return fail_at(reader, reader->at, err, text);
}

_Static_assert(DOC_DEPTH_MAX == 128, "check_built() names it");

/* Give an error of the builder or arena its place and text. */
static enum err check_built(const struct json_reader *reader, enum err err)
{
    switch (err) {
    case ERR_OK:
        return ERR_OK;
    case ERR_DUPLICATE:
        return fail_at(reader, doc_builder_duplicate_mark(&reader->builder), err, "duplicate key");
    case ERR_TOO_DEEP:
        return fail(reader, err, "nested too deeply (limit: 128 levels)");
    case ERR_TOO_BIG:
        return fail(reader, err, "document too large");
    default:
        return fail(reader, err, err_text(err));
    }
}

static void skip_space(struct json_reader *reader)
{
    while (reader->at < reader->text.size) {
        uint8_t byte = reader->text.base[reader->at];

        if (byte != ' ' && byte != '\n' && byte != '\t' && byte != '\r') {
            return;
        }
        reader->at++;
    }
}

/* The next byte, 0 at the end: no token begins with that. */
static uint8_t peek(const struct json_reader *reader)
{
    return reader->at < reader->text.size ? reader->text.base[reader->at] : 0;
}

/* Whether any of eight bytes ends a run of plain characters: a quote, a backslash or a control
 * character. The bit tricks are those of "Bit Twiddling Hacks" (hasless, haszero). */
static inline bool has_special(uint64_t word)
{
    const uint64_t ones = 0x0101010101010101u;
    const uint64_t tops = 0x8080808080808080u;
    uint64_t quote = word ^ (ones * '"');
    uint64_t backslash = word ^ (ones * '\\');
    uint64_t control = (word - ones * 0x20) & ~word;

    return ((control | ((quote - ones) & ~quote) | ((backslash - ones) & ~backslash)) & tops) != 0;
}

/* Offset of the first byte from `at` on that is no plain character of a string. */
static size_t skip_plain(struct bytes text, size_t at)
{
    while (text.size - at >= 8 && !has_special(bytes_get_u64(text.base + at))) {
        at += 8;
    }
    while (at < text.size) {
        uint8_t byte = text.base[at];

        if (byte == '"' || byte == '\\' || byte < 0x20) {
            break;
        }
        at++;
    }
    return at;
}

/* The value of four hexadecimal digits at `at`; -1 where there are none. */
static int32_t read_hex(struct bytes text, size_t at)
{
    int32_t value = 0;

    if (text.size - at < 4) {
        return -1;
    }
    for (size_t i = 0; i < 4; i++) {
        uint8_t byte = text.base[at + i];

        if (byte >= '0' && byte <= '9') {
            value = value * 16 + (byte - '0');
        } else if ((byte | 0x20) >= 'a' && (byte | 0x20) <= 'f') {
            value = value * 16 + ((byte | 0x20) - 'a' + 10);
        } else {
            return -1;
        }
    }
    return value;
}

/* The character that the escape at `*at` (behind its backslash and "u") stands for; steps behind
 * it. -1 where it is wrong. As in Go, half a surrogate pair stands for U+FFFD. */
static int32_t read_unicode_escape(struct bytes text, size_t *at)
{
    int32_t code = read_hex(text, *at);
    int32_t low;

    *at += code < 0 ? 0 : 4;
    if (code < 0xd800 || code > 0xdfff) {
        return code;
    }
    if (code > 0xdbff || text.size - *at < 6 || text.base[*at] != '\\' ||
        text.base[*at + 1] != 'u') {
        return 0xfffd;
    }
    low = read_hex(text, *at + 2);
    if (low < 0xdc00 || low > 0xdfff) {
        return 0xfffd;
    }
    *at += 6;
    return 0x10000 + ((code - 0xd800) << 10) + (low - 0xdc00);
}

/* The character of an escape with one letter; 0 where there is no such escape. */
static uint8_t short_escape(uint8_t letter)
{
    switch (letter) {
    case '"':
    case '\\':
    case '/':
        return letter;
    case 'b':
        return '\b';
    case 'f':
        return '\f';
    case 'n':
        return '\n';
    case 'r':
        return '\r';
    case 't':
        return '\t';
    default:
        return 0;
    }
}

/* Decode the string from `start` to its closing quote at `end` into `out`, which has room for
 * end - start bytes: no escape is shorter than what it stands for. */
static enum err unescape(
    struct json_reader *reader, size_t start, size_t end, uint8_t *out, size_t *out_size)
{
    struct bytes text = bytes_of(reader->text.base, end);
    size_t at = start;
    size_t size = 0;

    while (at < end) {
        size_t plain = skip_plain(text, at) - at;
        size_t escape = at + plain;
        int32_t code;

        memcpy(out + size, text.base + at, plain);
        size += plain;
        at = escape;
        if (at == end) {
            break;
        }
        at += 2;
        if (text.base[at - 1] != 'u') {
            out[size++] = short_escape(text.base[at - 1]);
            if (out[size - 1] == 0) {
                return fail_at(reader, escape, ERR_MALFORMED, "unknown escape in a string");
            }
            continue;
        }
        code = read_unicode_escape(text, &at);
        if (code < 0) {
            return fail_at(reader, escape, ERR_MALFORMED, "bad \\u escape in a string");
        }
        size += utf8_encode((uint32_t)code, out + size);
    }
    *out_size = size;
    return ERR_OK;
}

/* Read the string whose opening quote is next. Its UTF-8 has been checked with the whole text. */
static enum err read_string(struct json_reader *reader, struct bytes *out_text)
{
    size_t start = reader->at + 1;
    size_t end = skip_plain(reader->text, start);
    bool has_escape = false;
    uint8_t *copy;
    size_t size;
    enum err err;

    while (end < reader->text.size && reader->text.base[end] == '\\') {
        has_escape = true;
        end = reader->text.size - end < 2 ? reader->text.size : skip_plain(reader->text, end + 2);
    }
    if (end == reader->text.size) {
        return fail(reader, ERR_MALFORMED, "unterminated string");
    }
    if (reader->text.base[end] != '"') {
        return fail_at(reader, end, ERR_MALFORMED, "control character in a string");
    }
    size = end - start;
    copy = arena_alloc_text(reader->arena, size);
    if (copy == NULL) {
        return check_built(reader, arena_refusal(reader->arena, size));
    }
    if (!has_escape) {
        memcpy(copy, reader->text.base + start, size);
    } else {
        err = unescape(reader, start, end, copy, &size);
        if (err != ERR_OK) {
            return err;
        }
    }
    reader->at = end + 1;
    *out_text = bytes_of(copy, size);
    return ERR_OK;
}

static bool is_digit(uint8_t byte)
{
    return byte >= '0' && byte <= '9';
}

/* Step over digits; true where there was one. */
static bool skip_digits(struct json_reader *reader)
{
    size_t start = reader->at;

    while (is_digit(peek(reader))) {
        reader->at++;
    }
    return reader->at > start;
}

/* Step over a fraction and an exponent; false where they are wrong. */
static bool skip_fraction(struct json_reader *reader, bool *out_is_float)
{
    if (peek(reader) == '.') {
        reader->at++;
        *out_is_float = true;
        if (!skip_digits(reader)) {
            return false;
        }
    }
    if (peek(reader) == 'e' || peek(reader) == 'E') {
        reader->at++;
        *out_is_float = true;
        if (peek(reader) == '+' || peek(reader) == '-') {
            reader->at++;
        }
        return skip_digits(reader);
    }
    return true;
}

/* The integer of these digits; false where no 64 bits hold it. */
static bool make_integer(struct bytes digits, bool is_negative, struct doc *out_value)
{
    uint64_t value = 0;

    for (size_t i = 0; i < digits.size; i++) {
        if (__builtin_mul_overflow(value, 10, &value) ||
            __builtin_add_overflow(value, (uint64_t)(digits.base[i] - '0'), &value)) {
            return false;
        }
    }
    if (!is_negative) {
        *out_value = doc_uint(value);
        return true;
    }
    if (value > (uint64_t)INT64_MAX + 1) {
        return false;
    }
    *out_value = doc_int((int64_t)-value);
    return true;
}

static enum err read_number(struct json_reader *reader, struct doc *out_value)
{
    size_t start = reader->at;
    bool is_negative = peek(reader) == '-';
    bool is_float = false;
    struct bytes digits;
    double number;
    enum err err;

    reader->at += is_negative;
    digits.base = reader->text.base + reader->at;
    if (peek(reader) == '0') {
        reader->at++;
    } else if (!skip_digits(reader)) {
        return fail(reader, ERR_MALFORMED, "bad number");
    }
    digits.size = (size_t)(reader->text.base + reader->at - digits.base);
    if (!skip_fraction(reader, &is_float) || is_digit(peek(reader))) {
        return fail(reader, ERR_MALFORMED, "bad number");
    }
    if (!is_float && make_integer(digits, is_negative, out_value)) {
        return ERR_OK;
    }
    err = number_read_float(bytes_of(reader->text.base + start, reader->at - start), &number);
    if (err != ERR_OK) {
        return fail_at(reader, start, ERR_MALFORMED, "number out of range");
    }
    *out_value = doc_float(number);
    return ERR_OK;
}

static enum err read_word(
    struct json_reader *reader, const char *word, struct doc value, struct doc *out_value)
{
    size_t size = strlen(word);

    if (size > reader->text.size - reader->at ||
        memcmp(reader->text.base + reader->at, word, size) != 0) {
        return fail(reader, ERR_MALFORMED, "unknown word");
    }
    reader->at += size;
    *out_value = value;
    return ERR_OK;
}

static enum err read_scalar(struct json_reader *reader, struct doc *out_value)
{
    struct bytes text;
    enum err err;

    switch (peek(reader)) {
    case '"':
        err = read_string(reader, &text);
        if (err == ERR_OK) {
            *out_value = doc_string(text);
        }
        return err;
    case 't':
        return read_word(reader, "true", doc_bool(true), out_value);
    case 'f':
        return read_word(reader, "false", doc_bool(false), out_value);
    case 'n':
        return read_word(reader, "null", doc_null(), out_value);
    default:
        if (peek(reader) == '-' || is_digit(peek(reader))) {
            return read_number(reader, out_value);
        }
        return fail(reader, ERR_MALFORMED,
            reader->at < reader->text.size ? "a value is expected" : "unexpected end");
    }
}

static enum err read_end(struct json_reader *reader)
{
    enum err err = check_built(reader, doc_builder_end(&reader->builder));

    reader->at++;
    reader->phase = PHASE_AFTER;
    return err;
}

static enum err read_value(struct json_reader *reader)
{
    uint8_t byte = peek(reader);
    struct doc value;
    enum err err;

    if (byte == '{' || byte == '[') {
        err = doc_builder_begin(&reader->builder, byte == '{' ? DOC_OBJECT : DOC_ARRAY);
        reader->phase = byte == '{' ? PHASE_FIRST_KEY : PHASE_FIRST_ELEMENT;
        err = check_built(reader, err);
        reader->at++;
        return err;
    }
    err = read_scalar(reader, &value);
    if (err != ERR_OK) {
        return err;
    }
    reader->phase = PHASE_AFTER;
    return check_built(reader, doc_builder_value(&reader->builder, value));
}

static enum err read_key(struct json_reader *reader)
{
    uint32_t mark = (uint32_t)reader->at;
    struct bytes key;
    enum err err;

    if (peek(reader) != '"') {
        return fail(reader, ERR_MALFORMED, "a key is expected");
    }
    err = read_string(reader, &key);
    if (err != ERR_OK) {
        return err;
    }
    err = check_built(reader, doc_builder_key(&reader->builder, key, mark));
    if (err != ERR_OK) {
        return err;
    }
    skip_space(reader);
    if (peek(reader) != ':') {
        return fail(reader, ERR_MALFORMED, "a colon is expected");
    }
    reader->at++;
    reader->phase = PHASE_VALUE;
    return ERR_OK;
}

static enum err read_after(struct json_reader *reader)
{
    bool is_in_object = doc_builder_is_in_object(&reader->builder);

    if (peek(reader) == ',') {
        reader->at++;
        reader->phase = is_in_object ? PHASE_KEY : PHASE_VALUE;
        return ERR_OK;
    }
    if (peek(reader) == (is_in_object ? '}' : ']')) {
        return read_end(reader);
    }
    return fail(reader, ERR_MALFORMED,
        reader->at == reader->text.size ? "unexpected end"
        : is_in_object                  ? "a comma or } is expected"
                                        : "a comma or ] is expected");
}

static enum err read_step(struct json_reader *reader)
{
    skip_space(reader);
    switch (reader->phase) {
    case PHASE_FIRST_ELEMENT:
        return peek(reader) == ']' ? read_end(reader) : read_value(reader);
    case PHASE_FIRST_KEY:
        return peek(reader) == '}' ? read_end(reader) : read_key(reader);
    case PHASE_KEY:
        return read_key(reader);
    case PHASE_AFTER:
        return read_after(reader);
    default:
        return read_value(reader);
    }
}

static enum err read_all(struct json_reader *reader)
{
    size_t valid = utf8_valid_size(reader->text);

    if (valid != reader->text.size) {
        return fail_at(reader, valid, ERR_MALFORMED, "not UTF-8");
    }
    while (!doc_builder_is_done(&reader->builder)) {
        enum err err = read_step(reader);

        if (err != ERR_OK) {
            return err;
        }
    }
    skip_space(reader);
    if (reader->at != reader->text.size) {
        return fail(reader, ERR_MALFORMED, "unexpected data after the value");
    }
    return ERR_OK;
}

enum err doc_json_decode(
    struct bytes text, struct arena *arena, struct doc *out_doc, struct error *error)
{
    return doc_json_decode_loose(text, arena, out_doc, NULL, error);
}

enum err doc_json_decode_loose(struct bytes text, struct arena *arena, struct doc *out_doc,
    struct doc *duplicates, struct error *error)
{
    struct json_reader reader;
    enum err err;

    if (text.size > DOC_SIZE_MAX) {
        return error_set(error, ERR_TOO_BIG, "%zu bytes of JSON are more than the %u allowed",
            text.size, DOC_SIZE_MAX);
    }
    reader.text = text;
    reader.at = 0;
    reader.phase = PHASE_VALUE;
    reader.arena = arena;
    reader.error = error;
    doc_builder_init(&reader.builder, arena);
    doc_builder_allow_duplicates(&reader.builder, duplicates);
    err = read_all(&reader);
    if (err == ERR_OK) {
        *out_doc = doc_builder_result(&reader.builder);
    }
    doc_builder_deinit(&reader.builder);
    return err;
}

/* -- Encoding ---------------------------------------------------------------------------------- */

static inline enum err append_text(struct buffer *buffer, const char *text)
{
    size_t size = strlen(text);

    if (size > buffer_room(buffer)) {
        return buffer_append(buffer, text, size);
    }
    memcpy(buffer->base + buffer->size, text, size);
    buffer->size += size;
    return ERR_OK;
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
    memcpy(out_text + 1, "u00", 3);
    out_text[4] = hex[byte >> 4];
    out_text[5] = hex[byte & 0xf];
    return 6;
}

static enum err append_escaped(struct buffer *buffer, struct bytes text)
{
    enum err err = utf8_is_valid(text) ? append_text(buffer, "\"") : ERR_INVALID;
    size_t at = 0;

    while (err == ERR_OK) {
        size_t end = skip_plain(text, at);
        char escape[6];

        if (end > at) {
            err = buffer_append(buffer, text.base + at, end - at);
        }
        if (err != ERR_OK || end == text.size) {
            break;
        }
        err = buffer_append(buffer, escape, write_escape(text.base[end], escape));
        at = end + 1;
    }
    return err != ERR_OK ? err : append_text(buffer, "\"");
}

/* Copy `text` if it is ASCII that needs no escape, as nearly all is. */
static inline bool copy_plain(uint8_t *to, struct bytes text)
{
    uint64_t word;

    if (text.size < 4) {
        word = 0x2020202020202020u;
        for (size_t i = 0; i < text.size; i++) {
            to[i] = text.base[i];
            word = word << 8 | text.base[i];
        }
    } else if (text.size < 8) {
        word = bytes_get_u32(text.base) | (uint64_t)bytes_get_u32(text.base + text.size - 4) << 32;
        memcpy(to, text.base, 4);
        memcpy(to + text.size - 4, text.base + text.size - 4, 4);
    } else {
        for (size_t at = 0; at < text.size - 8; at += 8) {
            word = bytes_get_u64(text.base + at);
            if (has_special(word) || (word & 0x8080808080808080u) != 0) {
                return false;
            }
            memcpy(to + at, text.base + at, 8);
        }
        word = bytes_get_u64(text.base + text.size - 8);
        memcpy(to + text.size - 8, text.base + text.size - 8, 8);
    }
    return !has_special(word) && (word & 0x8080808080808080u) == 0;
}

static enum err append_string(struct buffer *buffer, struct bytes text)
{
    if (buffer_room(buffer) < text.size + 2 || !copy_plain(buffer->base + buffer->size + 1, text)) {
        return append_escaped(buffer, text);
    }
    buffer->base[buffer->size] = buffer->base[buffer->size + 1 + text.size] = '"';
    buffer->size += text.size + 2;
    return ERR_OK;
}

static enum err append_binary(struct buffer *buffer, struct bytes bytes)
{
    enum err err = append_text(buffer, "\"");

    if (err == ERR_OK) {
        err = base64_encode(bytes, buffer);
    }
    return err != ERR_OK ? err : append_text(buffer, "\"");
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

/* How much deeper each container is indented; 0: there are no lines. */
static int indent_of(enum doc_json_form form)
{
    return form == DOC_JSON_PRETTY ? 2 : form == DOC_JSON_NARROW ? 1 : 0;
}

static enum err append_line(struct buffer *buffer, int size)
{
    enum err err = append_text(buffer, "\n");

    for (int i = 0; i < size && err == ERR_OK; i++) {
        err = append_text(buffer, " ");
    }
    return err;
}

/* What stands before a value: a comma, a new line, a key. */
static enum err append_lead(
    struct buffer *buffer, const struct doc_step *step, int indent, int depth)
{
    enum err err = step->place > 0 ? append_text(buffer, ",") : ERR_OK;

    if (err == ERR_OK && indent > 0 && depth > 0) {
        err = append_line(buffer, depth * indent);
    }
    if (err == ERR_OK && step->member != NULL) {
        err = append_string(buffer, doc_key(step->member));
        if (err == ERR_OK) {
            err = indent > 0 ? append_text(buffer, ": ") : append_text(buffer, ":");
        }
    }
    return err;
}

/* `depth` is that of the containers which are open around the value. */
static enum err append_step(
    struct buffer *buffer, const struct doc_step *step, int indent, int depth)
{
    bool is_object = step->value->type == DOC_OBJECT;
    enum err err;

    if (step->kind == DOC_STEP_END) {
        err = indent > 0 && step->value->count > 0 ? append_line(buffer, depth * indent) : ERR_OK;
        return err != ERR_OK ? err
               : is_object   ? append_text(buffer, "}")
                             : append_text(buffer, "]");
    }
    err = append_lead(buffer, step, indent, depth);
    if (err != ERR_OK) {
        return err;
    }
    if (step->kind == DOC_STEP_BEGIN) {
        return is_object ? append_text(buffer, "{") : append_text(buffer, "[");
    }
    return append_scalar(buffer, step->value);
}

/* Go clients keep managedFields[].fieldsV1 as raw bytes, so its key order is part of its value. It
 * is sorted here because a stored delta appends new keys. */
static bool begins_field_set(const struct doc_step *step)
{
    return step->kind == DOC_STEP_BEGIN && step->member != NULL &&
           bytes_are_equal(doc_key(step->member), bytes_of_string("fieldsV1"));
}

/* Append the contents of the container that `outer` has just entered, with sorted keys, and advance
 * `outer` to its end. */
static enum err append_sorted(struct buffer *buffer, struct doc_walk *outer, int indent)
{
    struct doc_walk_frame *frame = &outer->frames[outer->depth - 1];
    struct doc_walk walk;
    enum err err = ERR_OK;

    frame->next = frame->container->count;
    doc_walk_init(&walk, frame->container, DOC_WALK_CANONICAL);
    (void)doc_walk_step(&walk);
    while (err == ERR_OK) {
        struct doc_step step = doc_walk_step(&walk);
        int depth = outer->depth - 1 + walk.depth;

        if (walk.depth == 0) {
            break;
        }
        if (depth > DOC_DEPTH_MAX) {
            return ERR_TOO_DEEP;
        }
        err = append_step(buffer, &step, indent, depth - (step.kind == DOC_STEP_BEGIN));
    }
    return err;
}

enum err doc_json_encode(const struct doc *doc, enum doc_json_form form, struct buffer *buffer)
{
    struct doc_walk walk;

    doc_walk_init(&walk, doc, form == DOC_JSON_CANONICAL ? DOC_WALK_CANONICAL : DOC_WALK_AS_IS);
    for (;;) {
        struct doc_step step = doc_walk_next(&walk);
        enum err err;

        if (step.kind == DOC_STEP_DONE) {
            return ERR_OK;
        }
        if (step.kind == DOC_STEP_TOO_DEEP) {
            return ERR_TOO_DEEP;
        }
        err =
            append_step(buffer, &step, indent_of(form), walk.depth - (step.kind == DOC_STEP_BEGIN));
        if (err == ERR_OK && begins_field_set(&step)) {
            err = append_sorted(buffer, &walk, indent_of(form));
        }
        if (err != ERR_OK) {
            return err;
        }
    }
}
