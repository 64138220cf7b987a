/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Kubernetes' library for semantic versions (semver.org, 2.0.0).
 *
 * A version is stored as bytes that sort by precedence: three big-endian numbers, then RELEASE or
 * one tagged field for each pre-release identifier. Build metadata is dropped.
 */
#include "cel/cel_function.h"

#include "base/text.h"

#define NUMBER_SIZE 8
#define CORE_SIZE (3 * NUMBER_SIZE)

enum tag { NUMERIC = 1, ALPHANUMERIC, RELEASE };

struct reader {
    struct bytes text;
    size_t at;
    uint8_t *key;
    size_t key_size;
};

static bool take(struct reader *reader, uint8_t byte)
{
    bool is_there = reader->at < reader->text.size && reader->text.base[reader->at] == byte;

    reader->at += is_there;
    return is_there;
}

/* Take digits, and if `has_letters` also letters and hyphens. */
static struct bytes take_word(struct reader *reader, bool has_letters)
{
    size_t start = reader->at;

    for (; reader->at < reader->text.size; reader->at++) {
        uint8_t byte = reader->text.base[reader->at];
        bool is_letter = byte == '-' || ((byte | 0x20) >= 'a' && (byte | 0x20) <= 'z');

        if ((byte < '0' || byte > '9') && !(has_letters && is_letter)) {
            break;
        }
    }
    return bytes_of(reader->text.base + start, reader->at - start);
}

static bool put_number(struct reader *reader, struct bytes digits, bool may_be_padded)
{
    uint64_t number;

    if (!text_read_uint(digits, &number) ||
        (!may_be_padded && digits.size > 1 && digits.base[0] == '0')) {
        return false;
    }
    bytes_put_key_u64(reader->key + reader->key_size, number);
    reader->key_size += NUMBER_SIZE;
    return true;
}

static bool read_prerelease(struct reader *reader)
{
    do {
        struct reader digits = *reader;
        struct bytes word = take_word(reader, true);
        bool is_numeric = take_word(&digits, false).size == word.size;

        reader->key[reader->key_size++] = is_numeric ? NUMERIC : ALPHANUMERIC;
        if (is_numeric && !put_number(reader, word, false)) {
            return false;
        }
        if (!is_numeric) {
            memcpy(reader->key + reader->key_size, word.base, word.size);
            reader->key_size += word.size;
            reader->key[reader->key_size++] = 0;
        }
    } while (take(reader, '.'));
    return true;
}

/* Normalizing allows a leading "v", leading zeros, and a missing minor or patch number. */
static bool read_version(struct reader *reader, bool is_normalizing)
{
    if (is_normalizing) {
        take(reader, 'v');
    }
    for (int i = 0; i < 3; i++) {
        bool is_missing = i > 0 && is_normalizing && reader->at == reader->text.size;

        if ((i > 0 && !is_missing && !take(reader, '.')) ||
            !put_number(reader, is_missing ? bytes_of_string("0") : take_word(reader, false),
                is_normalizing)) {
            return false;
        }
    }
    if (!take(reader, '-')) {
        reader->key[reader->key_size++] = RELEASE;
    } else if (!read_prerelease(reader)) {
        return false;
    }
    for (uint8_t separator = '+'; take(reader, separator); separator = '.') {
        if (take_word(reader, true).size == 0) {
            return false;
        }
    }
    return reader->at == reader->text.size;
}

struct cel_value cel_read_semver(
    struct cel_context *context, struct bytes text, bool is_normalizing)
{
    struct reader reader = {.text = text};

    /* Allow 5 bytes per character: at worst, the two characters ".1" are encoded as 9 bytes. */
    reader.key = cel_alloc(context, CORE_SIZE + 1 + 5 * text.size, 1);
    if (reader.key == NULL) {
        return cel_aborted();
    }
    return read_version(&reader, is_normalizing)
               ? cel_text(CEL_SEMVER, bytes_of(reader.key, reader.key_size))
               : cel_error_about(context, "invalid semantic version", text);
}

/* Implements semver(), or isSemver() if `call->variant` is set. */
static struct cel_value from_string(const struct cel_call *call)
{
    struct cel_value version = cel_read_semver(call->context, cel_bytes(call->arguments[0]),
        call->count == 2 && call->arguments[1].boolean);

    return call->variant && call->context->failure == ERR_OK ? cel_bool(version.kind == CEL_SEMVER)
                                                             : version;
}

static struct cel_value get_number(const struct cel_call *call)
{
    uint64_t number = bytes_get_key_u64(call->arguments[0].text + call->variant * NUMBER_SIZE);

    return number > INT64_MAX ? cel_error("integer overflow") : cel_int((int64_t)number);
}

const struct cel_overload cel_semver_overloads[] = {
    {"semver", "s:v", from_string, CEL_COST_SCAN},
    {"semver", "sb:v", from_string, CEL_COST_SCAN},
    {"isSemver", "s:b", from_string, CEL_COST_SCAN, true},
    {"isSemver", "sb:b", from_string, CEL_COST_SCAN, true},
    {".major", "v:i", get_number, CEL_COST_UNIT, 0},
    {".minor", "v:i", get_number, CEL_COST_UNIT, 1},
    {".patch", "v:i", get_number, CEL_COST_UNIT, 2},
    {".compareTo", "vv:i", cel_function_order},
    {".isLessThan", "vv:b", cel_function_order, CEL_COST_UNIT, -1},
    {".isGreaterThan", "vv:b", cel_function_order, CEL_COST_UNIT, 1},
    {0},
};
