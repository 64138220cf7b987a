/* SPDX-License-Identifier: Apache-2.0 */
#include "base/doc_json.h"

#include "base/auto.h"
#include "base/check.h"
#include "base/doc_builder.h"
#include "base/doc_json_impl.h"
#include "base/number.h"
#include "base/utf8.h"

/* Zeros after the copy, so that a scan stops there without comparing offsets. */
enum { PADDING = 2 * sizeof(union json_block) };

/* The text is copied whole only if it takes at most one of this many parts of the arena. */
enum { COPY_SHARE = 64 };

struct json_reader {
    struct bytes text;
    uint8_t *copy; /* Of the text, into which strings point; NULL: each is copied on its own. */
    size_t at;     /* Offset of the next byte. */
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

_Static_assert(DOC_DEPTH_MAX == 128, "fail_building() names it");

/* Give an error of the builder or arena its place and text. */
static enum err fail_building(const struct json_reader *reader, enum err err)
{
    switch (err) {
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

static inline enum err check_built(const struct json_reader *reader, enum err err)
{
    return err == ERR_OK ? ERR_OK : fail_building(reader, err);
}

/* Returns the next byte, like peek(). */
ALWAYS_INLINE uint8_t skip_space(struct json_reader *reader)
{
    while (reader->at < reader->text.size) {
        uint8_t byte = reader->text.base[reader->at];

        if (byte > ' ' || (byte != ' ' && byte != '\n' && byte != '\t' && byte != '\r')) {
            return byte;
        }
        reader->at++;
    }
    return 0;
}

/* The next byte, 0 at the end: no token begins with that. */
static uint8_t peek(const struct json_reader *reader)
{
    return reader->at < reader->text.size ? reader->text.base[reader->at] : 0;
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
        size_t plain = doc_json_skip_plain(text, at) - at;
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
ALWAYS_INLINE enum err read_string(struct json_reader *reader, struct bytes *out_text)
{
    size_t start = reader->at + 1;
    size_t end = doc_json_skip_plain(reader->text, start);
    bool has_escape = false;
    uint8_t *copy;
    size_t size;
    enum err err;

    while (end < reader->text.size && reader->text.base[end] == '\\') {
        has_escape = true;
        end = reader->text.size - end < 2 ? reader->text.size
                                          : doc_json_skip_plain(reader->text, end + 2);
    }
    if (end == reader->text.size) {
        return fail(reader, ERR_MALFORMED, "unterminated string");
    }
    if (reader->text.base[end] != '"') {
        return fail_at(reader, end, ERR_MALFORMED, "control character in a string");
    }
    size = end - start;
    copy = reader->copy != NULL ? reader->copy + start : arena_alloc_text(reader->arena, size);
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

NEVER_INLINE enum err read_scalar(struct json_reader *reader, struct doc *out_value)
{
    switch (peek(reader)) {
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

static enum err read_container(struct json_reader *reader, bool is_object);

ALWAYS_INLINE enum err read_value(struct json_reader *reader)
{
    uint8_t byte = skip_space(reader);
    struct doc value = doc_object();
    struct bytes text = {0};
    enum err err = ERR_OK;

    if (byte == '"') {
        err = read_string(reader, &text);
        value = doc_string(text);
    } else if (byte == '{' || byte == '[') {
        return read_container(reader, byte == '{');
    } else {
        err = read_scalar(reader, &value);
    }
    return err != ERR_OK ? err : check_built(reader, doc_builder_value(&reader->builder, value));
}

static enum err read_key(struct json_reader *reader)
{
    struct bytes key = {0};
    uint32_t mark;
    enum err err;

    if (skip_space(reader) != '"') {
        return fail(reader, ERR_MALFORMED, "a key is expected");
    }
    mark = (uint32_t)reader->at;
    err = read_string(reader, &key);
    if (err != ERR_OK) {
        return err;
    }
    err = check_built(reader, doc_builder_key(&reader->builder, key, mark));
    if (err != ERR_OK) {
        return err;
    }
    if (skip_space(reader) != ':') {
        return fail(reader, ERR_MALFORMED, "a colon is expected");
    }
    reader->at++;
    return ERR_OK;
}

/* What the reader expects next in a container. */
enum expected { EXPECTED_KEY, EXPECTED_VALUE, EXPECTED_SEPARATOR };

/* The closing quote if a string without escapes starts at `at` in the copy; otherwise NULL. */
ALWAYS_INLINE const uint8_t *plain_string_end(const uint8_t *at)
{
    size_t plain;

    if (*at++ != '"') {
        return NULL;
    }
    while ((plain = doc_json_plain_in_block(at)) == sizeof(union json_block)) {
        at += plain;
    }
    return at[plain] == '"' ? at + plain : NULL;
}

/* Read members while their key has no escapes, and their value is such a string or an empty object,
 * as most are. Everything else, and every error, is left to the general functions. */
static enum expected read_plain_members(struct json_reader *reader)
{
    struct doc_builder *builder = &reader->builder;
    struct doc_member *item = builder->items + builder->count;
    const struct doc_member *limit = builder->items + builder->capacity;
    const uint8_t *copy = reader->copy, *at = copy + reader->at, *end;
    enum expected next = EXPECTED_KEY;

    while (item < limit && (end = plain_string_end(at)) != NULL && end[1] == ':') {
        struct doc *value = &item->value;

        item->key = at + 1;
        item->key_size = (uint32_t)(end - at - 1);
        item->mark = (uint32_t)(at - copy);
        item++;
        at = end + 2 + (end[2] == ' ');
        if ((end = plain_string_end(at)) != NULL) {
            *value =
                (struct doc){.type = DOC_STRING, .count = (uint32_t)(end - at - 1), .text = at + 1};
            at = end + 1;
        } else if (at[0] == '{' && at[1] == '}' && builder->depth < DOC_DEPTH_MAX) {
            *value = doc_object();
            at += 2;
        } else {
            builder->frames[builder->depth - 1].has_key = true;
            next = EXPECTED_VALUE;
            break;
        }
        if (*at != ',') {
            next = EXPECTED_SEPARATOR;
            break;
        }
        at += 1 + (at[1] == ' ');
    }
    builder->count = (uint32_t)(item - builder->items);
    reader->at = (size_t)(at - copy);
    return next;
}

/* Read one or more members or elements, with the commas between them. */
static enum err read_items(struct json_reader *reader, bool is_object)
{
    for (;; reader->at++) {
        enum expected next = !is_object             ? EXPECTED_VALUE
                             : reader->copy == NULL ? EXPECTED_KEY
                                                    : read_plain_members(reader);
        enum err err = next == EXPECTED_KEY ? read_key(reader) : ERR_OK;

        if (err == ERR_OK && next != EXPECTED_SEPARATOR) {
            err = read_value(reader);
        }
        if (err != ERR_OK || skip_space(reader) != ',') {
            return err;
        }
    }
}

/* Recurses at most DOC_DEPTH_MAX times: the builder refuses more. */
static enum err read_container(struct json_reader *reader, bool is_object)
{
    uint8_t closing = is_object ? '}' : ']';
    enum err err = check_built(
        reader, doc_builder_begin(&reader->builder, is_object ? DOC_OBJECT : DOC_ARRAY));

    reader->at++;
    if (err == ERR_OK && skip_space(reader) != closing) {
        err = read_items(reader, is_object);
    }
    if (err != ERR_OK) {
        return err;
    }
    if (peek(reader) != closing) {
        return fail(reader, ERR_MALFORMED,
            reader->at == reader->text.size ? "unexpected end"
            : is_object                     ? "a comma or } is expected"
                                            : "a comma or ] is expected");
    }
    err = check_built(reader, doc_builder_end(&reader->builder));
    reader->at++;
    return err;
}

/* One copy is faster than one for each string, but also holds punctuation and white space. */
static enum err copy_text(struct json_reader *reader)
{
    size_t size = reader->text.size;

    if (size < PADDING || size > (reader->arena->size_max - reader->arena->size) / COPY_SHARE) {
        return ERR_OK;
    }
    reader->copy = arena_alloc_text(reader->arena, size + PADDING);
    if (reader->copy == NULL) {
        return check_built(reader, arena_refusal(reader->arena, size + PADDING));
    }
    memcpy(reader->copy, reader->text.base, size);
    memset(reader->copy + size, 0, PADDING);
    return ERR_OK;
}

static enum err read_all(struct json_reader *reader)
{
    size_t valid = utf8_valid_size(reader->text);
    enum err err;

    if (valid != reader->text.size) {
        return fail_at(reader, valid, ERR_MALFORMED, "not UTF-8");
    }
    err = copy_text(reader);
    if (err == ERR_OK) {
        err = read_value(reader);
    }
    if (err != ERR_OK) {
        return err;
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
    reader.copy = NULL;
    reader.at = 0;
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
