/* SPDX-License-Identifier: Apache-2.0 */
#include "base/pack.h"

#include <math.h>
#include <msgpack/pack.h>

#include "base/check.h"
#include "base/pack_fast.h"
#include "base/short_text.h"
#include "base/uninitialized.h"
#include "base/utf8.h"

/* First bytes of the forms, named as the specification does. */
enum {
    FIXMAP = 0x80,
    FIXARRAY = 0x90,
    FIXSTR = 0xa0,
    NIL = 0xc0,
    NEVER_USED = 0xc1,
    FALSE = 0xc2,
    TRUE = 0xc3,
    BIN_8 = 0xc4,
    EXT_8 = 0xc7,
    EXT_32 = 0xc9,
    FLOAT_32 = 0xca,
    FLOAT_64 = 0xcb,
    UINT_8 = 0xcc,
    INT_8 = 0xd0,
    FIXEXT_1 = 0xd4,
    FIXEXT_16 = 0xd8,
    STR_8 = 0xd9,
    ARRAY_16 = 0xdc,
    MAP_16 = 0xde,
    NEGATIVE_FIXINT = 0xe0
};

/* What a first byte says. */
struct form {
    uint8_t type;        /* enum pack_type */
    uint8_t mask;        /* Of the first byte: what it holds of the value. */
    uint8_t number_size; /* Bytes of the big-endian number behind it that is the value instead. */
};

static const struct form forms[256] = {
    [0 ... FIXMAP - 1] = {PACK_UINT, 0x7f, 0},
    [FIXMAP... FIXARRAY - 1] = {PACK_MAP, 0x0f, 0},
    [FIXARRAY... FIXSTR - 1] = {PACK_ARRAY, 0x0f, 0},
    [FIXSTR... NIL - 1] = {PACK_STR, 0x1f, 0},
    [NIL] = {PACK_NIL, 0, 0},
    [NEVER_USED] = {PACK_INVALID, 0, 0},
    [FALSE] = {PACK_BOOL, 0, 0},
    [TRUE] = {PACK_BOOL, 1, 0},
    [BIN_8] = {PACK_BIN, 0, 1},
    [BIN_8 + 1] = {PACK_BIN, 0, 2},
    [BIN_8 + 2] = {PACK_BIN, 0, 4},
    [EXT_8] = {PACK_EXT, 0, 1},
    [EXT_8 + 1] = {PACK_EXT, 0, 2},
    [EXT_32] = {PACK_EXT, 0, 4},
    [FLOAT_32] = {PACK_FLOAT, 0, 4},
    [FLOAT_64] = {PACK_FLOAT, 0, 8},
    [UINT_8] = {PACK_UINT, 0, 1},
    [UINT_8 + 1] = {PACK_UINT, 0, 2},
    [UINT_8 + 2] = {PACK_UINT, 0, 4},
    [UINT_8 + 3] = {PACK_UINT, 0, 8},
    [INT_8] = {PACK_INT, 0, 1},
    [INT_8 + 1] = {PACK_INT, 0, 2},
    [INT_8 + 2] = {PACK_INT, 0, 4},
    [INT_8 + 3] = {PACK_INT, 0, 8},
    [FIXEXT_1... FIXEXT_16] = {PACK_EXT, 0, 0},
    [STR_8] = {PACK_STR, 0, 1},
    [STR_8 + 1] = {PACK_STR, 0, 2},
    [STR_8 + 2] = {PACK_STR, 0, 4},
    [ARRAY_16] = {PACK_ARRAY, 0, 2},
    [ARRAY_16 + 1] = {PACK_ARRAY, 0, 4},
    [MAP_16] = {PACK_MAP, 0, 2},
    [MAP_16 + 1] = {PACK_MAP, 0, 4},
    [NEGATIVE_FIXINT... 0xff] = {PACK_INT, 0xff, 0},
};

void pack_reader_init(struct pack_reader *reader, struct bytes bytes)
{
    *reader = (struct pack_reader){.base = bytes.base, .size = bytes.size};
}

enum err pack_reader_result(const struct pack_reader *reader)
{
    return reader->err;
}

enum err pack_reader_end(struct pack_reader *reader)
{
    if (reader->at != reader->size) {
        pack_reader_fail(reader, ERR_MALFORMED);
    }
    return reader->err;
}

void pack_reader_fail(struct pack_reader *reader, enum err err)
{
    CHECK(err != ERR_OK);
    if (reader->err == ERR_OK) {
        reader->err = err;
    }
}

enum pack_type pack_reader_next(const struct pack_reader *reader)
{
    if (reader->err != ERR_OK || reader->at == reader->size) {
        return PACK_NONE;
    }
    return (enum pack_type)forms[reader->base[reader->at]].type;
}

/* The big-endian number of `size` bytes at the cursor. */
static uint64_t take_number(struct pack_reader *reader, size_t size)
{
    uint64_t value = 0;

    if (size > reader->size - reader->at) {
        pack_reader_fail(reader, ERR_MALFORMED);
        return 0;
    }
    for (size_t i = 0; i < size; i++) {
        value = value << 8 | reader->base[reader->at + i];
    }
    reader->at += size;
    return value;
}

/* The 64-bit two's complement of a signed number of `size` bytes. */
static uint64_t widen(uint64_t value, size_t size)
{
    uint64_t sign = (uint64_t)1 << (8 * size - 1);

    return (value ^ sign) - sign;
}

/* The bits of a float of 64 bits with the value of one of 32. */
static uint64_t widen_float(uint32_t bits)
{
    float single;
    double value;
    uint64_t wide;

    memcpy(&single, &bits, sizeof single);
    value = (double)single;
    memcpy(&wide, &value, sizeof wide);
    return wide;
}

/* The value of those forms where it is not the number that stands there. */
static uint64_t adapt(uint8_t first, uint64_t value)
{
    const struct form *form = &forms[first];

    switch ((enum pack_type)form->type) {
    case PACK_INT:
        return widen(value, form->number_size == 0 ? 1 : form->number_size);
    case PACK_FLOAT:
        return first == FLOAT_32 ? widen_float((uint32_t)value) : value;
    case PACK_EXT: /* The kind of extension is skipped with the rest. */
        return 1 + (first <= EXT_32 ? value : (uint64_t)1 << (first - FIXEXT_1));
    default:
        return value;
    }
}

/* Read the first byte and what belongs to it: a number's bits, a text's or binary's size, a
 * container's count. PACK_NONE, and 0, where that fails. */
static enum pack_type take_head(struct pack_reader *reader, uint64_t *out_value)
{
    enum pack_type type = pack_reader_next(reader);
    const struct form *form;
    uint64_t value;
    uint8_t first;

    *out_value = 0;
    if (type == PACK_NONE || type == PACK_INVALID) {
        pack_reader_fail(reader, ERR_MALFORMED);
        return PACK_NONE;
    }
    first = reader->base[reader->at++];
    form = &forms[first];
    value = first & form->mask;
    if (form->number_size > 0) {
        value = take_number(reader, form->number_size);
    }
    if (reader->err != ERR_OK) {
        return PACK_NONE;
    }
    *out_value = adapt(first, value);
    return type;
}

/* The value of a head of the `type` that is wanted. */
static inline uint64_t take_head_of(struct pack_reader *reader, enum pack_type type)
{
    uint64_t value;

    if (reader->err == ERR_OK && reader->at < reader->size) {
        uint8_t first = reader->base[reader->at];

        if (forms[first].type == type && forms[first].number_size == 0) {
            reader->at++;
            return first & forms[first].mask;
        }
    }
    if (take_head(reader, &value) != type) {
        pack_reader_fail(reader, ERR_MALFORMED);
        return 0;
    }
    return value;
}

void pack_read_nil(struct pack_reader *reader)
{
    take_head_of(reader, PACK_NIL);
}

bool pack_read_bool(struct pack_reader *reader)
{
    return take_head_of(reader, PACK_BOOL) != 0;
}

NEVER_INLINE uint64_t read_any_uint(struct pack_reader *reader, uint64_t max)
{
    uint64_t value;
    enum pack_type type = take_head(reader, &value);

    if ((type != PACK_UINT && (type != PACK_INT || (int64_t)value < 0)) || value > max) {
        pack_reader_fail(reader, ERR_MALFORMED);
        return 0;
    }
    return value;
}

uint64_t pack_read_uint(struct pack_reader *reader, uint64_t max)
{
    if (reader->err == ERR_OK && reader->at < reader->size && reader->base[reader->at] < FIXMAP &&
        reader->base[reader->at] <= max) {
        return reader->base[reader->at++];
    }
    return read_any_uint(reader, max);
}

int64_t pack_read_int(struct pack_reader *reader)
{
    uint64_t value;
    enum pack_type type = take_head(reader, &value);

    if (type != PACK_INT && (type != PACK_UINT || value > INT64_MAX)) {
        pack_reader_fail(reader, ERR_MALFORMED);
        return 0;
    }
    return (int64_t)value;
}

double pack_read_float(struct pack_reader *reader)
{
    uint64_t bits = take_head_of(reader, PACK_FLOAT);
    double value;

    memcpy(&value, &bits, sizeof value);
    if (!isfinite(value)) {
        pack_reader_fail(reader, ERR_MALFORMED);
    }
    return reader->err == ERR_OK ? value : 0;
}

/* The `size` bytes at the cursor, in place. */
static inline struct bytes take_bytes(struct pack_reader *reader, uint64_t size, size_t size_max)
{
    struct bytes bytes;

    if (reader->err == ERR_OK && (size > size_max || size > reader->size - reader->at)) {
        pack_reader_fail(reader, ERR_MALFORMED);
    }
    if (reader->err != ERR_OK) {
        return (struct bytes){0};
    }
    bytes = bytes_of(reader->base + reader->at, (size_t)size);
    reader->at += (size_t)size;
    return bytes;
}

/* Like take_head_of(), with a shortcut for the form of UIDs, images and long names. */
static uint64_t take_str_size(struct pack_reader *reader)
{
    if (reader->err == ERR_OK && reader->size - reader->at >= 2 &&
        reader->base[reader->at] == STR_8) {
        reader->at += 2;
        return reader->base[reader->at - 1];
    }
    return take_head_of(reader, PACK_STR);
}

NEVER_INLINE struct bytes read_any_str(struct pack_reader *reader, size_t size_max)
{
    struct bytes text = take_bytes(reader, take_str_size(reader), size_max);

    if (!utf8_is_valid(text)) {
        pack_reader_fail(reader, ERR_MALFORMED);
        return (struct bytes){0};
    }
    return text;
}

struct bytes pack_read_str(struct pack_reader *reader, size_t size_max)
{
    if (reader->err == ERR_OK && reader->at < reader->size && size_max >= PACK_FIXSTR_MAX) {
        const uint8_t *at = reader->base + reader->at;
        const uint8_t *end = pack_short_str_end(at, reader->base + reader->size);

        if (end != NULL) {
            reader->at += (size_t)(end - at);
            return bytes_of(at + 1, (size_t)(end - at) - 1);
        }
    }
    return read_any_str(reader, size_max);
}

struct bytes pack_read_bin(struct pack_reader *reader, size_t size_max)
{
    return take_bytes(reader, take_head_of(reader, PACK_BIN), size_max);
}

void pack_read_bin_into(struct pack_reader *reader, void *out, size_t size)
{
    struct bytes bytes = pack_read_bin(reader, size);

    memset(out, 0, size);
    if (reader->err == ERR_OK && bytes.size != size) {
        pack_reader_fail(reader, ERR_MALFORMED);
    }
    if (reader->err == ERR_OK && size > 0) {
        memcpy(out, bytes.base, size);
    }
}

/* A container's count, given that each element takes at least `element_size` bytes. */
static inline uint32_t take_count(
    struct pack_reader *reader, enum pack_type type, size_t element_size, uint32_t count_max)
{
    uint64_t count = take_head_of(reader, type);

    if (count > count_max || count > (reader->size - reader->at) / element_size) {
        pack_reader_fail(reader, ERR_MALFORMED);
        return 0;
    }
    return (uint32_t)count;
}

uint32_t pack_read_array(struct pack_reader *reader, uint32_t count_max)
{
    return take_count(reader, PACK_ARRAY, 1, count_max);
}

void pack_read_array_of(struct pack_reader *reader, uint32_t count)
{
    if (pack_read_array(reader, count) != count) {
        pack_reader_fail(reader, ERR_MALFORMED);
    }
}

uint32_t pack_read_map(struct pack_reader *reader, uint32_t count_max)
{
    return take_count(reader, PACK_MAP, 2, count_max);
}

/* Step over one value; of a container only over its header: returns the values that it holds. */
NEVER_INLINE uint64_t skip_one(struct pack_reader *reader)
{
    uint64_t value;

    switch (pack_reader_next(reader)) {
    case PACK_ARRAY:
        return pack_read_array(reader, UINT32_MAX);
    case PACK_MAP:
        return 2 * (uint64_t)pack_read_map(reader, UINT32_MAX);
    case PACK_STR:
    case PACK_BIN:
    case PACK_EXT:
        take_head(reader, &value);
        take_bytes(reader, value, SIZE_MAX);
        return 0;
    default:
        take_head(reader, &value);
        return 0;
    }
}

#define SHORT_STRINGS(size)                                                                        \
    [FIXSTR + (size)] = (size) + 1, (size) + 2, (size) + 3, (size) + 4, (size) + 5, (size) + 6,    \
              (size) + 7, (size) + 8

/* Bytes of values that their first byte measures; 0 for others. */
static const uint8_t short_sizes[256] = {
    [0 ... FIXMAP - 1] = 1,
    [FIXMAP] = 1,
    [FIXARRAY] = 1,
    SHORT_STRINGS(0),
    SHORT_STRINGS(8),
    SHORT_STRINGS(16),
    SHORT_STRINGS(24),
    [NIL] = 1,
    [FALSE] = 1,
    [TRUE] = 1,
    [FLOAT_32] = 5,
    [FLOAT_64] = 9,
    [UINT_8] = 2,
    [UINT_8 + 1] = 3,
    [UINT_8 + 2] = 5,
    [UINT_8 + 3] = 9,
    [INT_8] = 2,
    [INT_8 + 1] = 3,
    [INT_8 + 2] = 5,
    [INT_8 + 3] = 9,
    [NEGATIVE_FIXINT... 0xff] = 1,
};

int pack_read_depth(struct pack_reader *reader)
{
    /* The values still to come in the innermost container, and in those around it. */
    UNINITIALIZED uint64_t left = 1, outer[PACK_DEPTH_MAX];
    const uint8_t *base = reader->base;
    size_t at = reader->at, size = reader->err == ERR_OK ? reader->size : 0;
    ptrdiff_t depth = 0, deepest = 0;

    while (at < size) {
        size_t first = base[at];

        if (__builtin_expect(short_sizes[first] > 0, 1)) {
            at += short_sizes[first];
        } else if (first == STR_8 && size - at > 1) {
            at += 2 + (size_t)base[at + 1];
        } else {
            uint64_t inner = first < FIXARRAY ? 2 * (first - FIXMAP) : first - FIXARRAY;

            if (first < FIXSTR && inner < size - at) {
                at++;
            } else {
                reader->at = at;
                inner = skip_one(reader);
                at = reader->at;
                size = reader->err == ERR_OK ? size : 0;
            }
            if (inner > 0 && depth == deepest && deepest++ == PACK_DEPTH_MAX) {
                pack_reader_fail(reader, ERR_TOO_DEEP);
                break;
            }
            if (inner > 0) {
                outer[depth++] = left;
                left = inner;
                continue;
            }
        }
        while (__builtin_expect(--left == 0, 0) && depth > 0) {
            left = outer[--depth];
        }
        if (left == 0) {
            break;
        }
    }
    if (left > 0 || at > size) {
        pack_reader_fail(reader, ERR_MALFORMED);
    }
    reader->at = at < reader->size ? at : reader->size;
    return (int)deepest;
}

struct bytes pack_read_any_depth(struct pack_reader *reader)
{
    const uint8_t *base = reader->base;
    size_t start = reader->at, at = start, size = reader->err == ERR_OK ? reader->size : 0;
    uint64_t left = 1; /* Values still to come, in all open containers. */

    while (at < size) {
        size_t first = base[at], step = short_sizes[first];

        at += step;
        if (__builtin_expect(step == 0, 0)) {
            if (first < FIXSTR) {
                left += first < FIXARRAY ? 2 * (first - FIXMAP) : first - FIXARRAY;
                at++;
            } else if (first == STR_8 && size - at > 1) {
                at += 2 + (size_t)base[at + 1];
            } else {
                reader->at = at;
                left += skip_one(reader);
                at = reader->at;
                size = reader->err == ERR_OK ? size : 0;
            }
        }
        if (--left == 0) {
            break;
        }
    }
    if (left > 0 || at > size || reader->err != ERR_OK) {
        pack_reader_fail(reader, ERR_MALFORMED);
        return (struct bytes){0};
    }
    reader->at = at;
    return bytes_of(base + start, at - start);
}

void pack_read_skip(struct pack_reader *reader)
{
    size_t left = reader->err == ERR_OK ? reader->size - reader->at : 0;
    size_t size = left > 0 ? short_sizes[reader->base[reader->at]] : 0;

    if (size > 0 && size <= left) {
        reader->at += size;
    } else {
        (void)pack_read_depth(reader);
    }
}

bool pack_enter(struct pack_reader *reader, const char *key)
{
    size_t size = strlen(key);
    uint32_t count = pack_reader_next(reader) == PACK_MAP ? pack_read_map(reader, UINT32_MAX) : 0;

    for (uint32_t i = 0; i < count && reader->err == ERR_OK; i++) {
        struct bytes found = take_bytes(reader, take_head_of(reader, PACK_STR), SIZE_MAX);

        if (short_text_is_equal(found, bytes_of(key, size))) {
            return reader->err == ERR_OK;
        }
        pack_read_skip(reader);
    }
    return false;
}

struct bytes pack_read_value(struct pack_reader *reader)
{
    size_t start = reader->at;

    pack_read_skip(reader);
    if (reader->err != ERR_OK) {
        return (struct bytes){0};
    }
    return bytes_of(reader->base + start, reader->at - start);
}

void pack_writer_init(struct pack_writer *writer, struct buffer *buffer)
{
    *writer = (struct pack_writer){.buffer = buffer};
}

enum err pack_writer_result(const struct pack_writer *writer)
{
    return writer->err;
}

static void append(struct pack_writer *writer, const void *base, size_t size)
{
    if (writer->err == ERR_OK) {
        writer->err = buffer_append(writer->buffer, base, size);
    }
}

static int on_packed(void *data, const char *base, size_t size)
{
    struct pack_writer *writer = data;

    append(writer, base, size);
    return writer->err == ERR_OK ? 0 : -1;
}

static msgpack_packer packer_of(struct pack_writer *writer)
{
    return (msgpack_packer){.data = writer, .callback = on_packed};
}

/* A header of one byte, written directly if the buffer has room for it and `size` more bytes. */
static inline bool write_fixed(struct pack_writer *writer, size_t header, size_t size)
{
    struct buffer *buffer = writer->buffer;

    if (writer->err != ERR_OK || buffer_room(buffer) <= size) {
        return false;
    }
    buffer->base[buffer->size++] = (uint8_t)header;
    return true;
}

/* The packer's own results repeat what writer->err says. */

void pack_write_nil(struct pack_writer *writer)
{
    msgpack_packer packer = packer_of(writer);

    msgpack_pack_nil(&packer);
}

void pack_write_bool(struct pack_writer *writer, bool value)
{
    msgpack_packer packer = packer_of(writer);

    if (value) {
        msgpack_pack_true(&packer);
    } else {
        msgpack_pack_false(&packer);
    }
}

void pack_write_uint(struct pack_writer *writer, uint64_t value)
{
    msgpack_packer packer = packer_of(writer);

    if (value >= FIXMAP || !write_fixed(writer, value, 0)) {
        msgpack_pack_uint64(&packer, value);
    }
}

uint8_t *pack_put_uint(uint8_t *at, uint64_t value)
{
    int form = value <= UINT8_MAX ? 0 : value <= UINT16_MAX ? 1 : value <= UINT32_MAX ? 2 : 3;
    uint8_t big_endian[sizeof value];

    if (value < FIXMAP) {
        *at = (uint8_t)value;
        return at + 1;
    }
    *at++ = (uint8_t)(UINT_8 + form);
    bytes_put_u64(big_endian, __builtin_bswap64(value));
    memcpy(at, big_endian + sizeof value - (1u << form), 1u << form);
    return at + (1u << form);
}

void pack_write_int(struct pack_writer *writer, int64_t value)
{
    msgpack_packer packer = packer_of(writer);

    msgpack_pack_int64(&packer, value);
}

/* The range is tested first: converting a value beyond a float's is undefined. */
static bool fits_single(double value)
{
    return fabs(value) <= (double)__FLT_MAX__ && (double)(float)value == value;
}

void pack_write_float(struct pack_writer *writer, double value)
{
    msgpack_packer packer = packer_of(writer);

    CHECK(isfinite(value));
    if (fits_single(value)) {
        msgpack_pack_float(&packer, (float)value);
    } else {
        msgpack_pack_double(&packer, value);
    }
}

/* A text or binary larger than its header can say. */
static bool is_size_refused(struct pack_writer *writer, size_t size)
{
    if (size > UINT32_MAX && writer->err == ERR_OK) {
        writer->err = ERR_TOO_BIG;
    }
    return writer->err != ERR_OK;
}

void pack_write_str(struct pack_writer *writer, struct bytes text)
{
    msgpack_packer packer = packer_of(writer);

    if (text.size > 0 && text.size < 32 && write_fixed(writer, FIXSTR | text.size, text.size)) {
        writer->buffer->size += text.size;
        memcpy(writer->buffer->base + writer->buffer->size - text.size, text.base, text.size);
        return;
    }
    if (is_size_refused(writer, text.size)) {
        return;
    }
    msgpack_pack_str(&packer, text.size);
    append(writer, text.base, text.size);
}

void pack_write_bin(struct pack_writer *writer, struct bytes bytes)
{
    msgpack_packer packer = packer_of(writer);

    if (is_size_refused(writer, bytes.size)) {
        return;
    }
    msgpack_pack_bin(&packer, bytes.size);
    append(writer, bytes.base, bytes.size);
}

void pack_write_array(struct pack_writer *writer, uint32_t count)
{
    msgpack_packer packer = packer_of(writer);

    if (count >= 16 || !write_fixed(writer, FIXARRAY | count, 0)) {
        msgpack_pack_array(&packer, count);
    }
}

void pack_write_map(struct pack_writer *writer, uint32_t count)
{
    msgpack_packer packer = packer_of(writer);

    if (count >= 16 || !write_fixed(writer, FIXMAP | count, 0)) {
        msgpack_pack_map(&packer, count);
    }
}

void pack_write_raw(struct pack_writer *writer, struct bytes packed)
{
    append(writer, packed.base, packed.size);
}
