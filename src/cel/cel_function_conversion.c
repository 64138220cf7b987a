/* SPDX-License-Identifier: Apache-2.0 */
/* Conversions between types. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/number.h"
#include "base/text.h"
#include "base/utf8.h"
#include "cel/cel_function.h"
#include "schema/moment.h"

#define NANOS 1000000000
#define DOUBLE_DIGITS_MAX 17

static struct cel_value identity(const struct cel_call *call)
{
    return call->arguments[0];
}

static struct cel_value type_of(const struct cel_call *call)
{
    return cel_text(CEL_TYPE, bytes_of_string(cel_kind_name(call->arguments[0].kind)));
}

static struct cel_value unconvertible(const struct cel_call *call, const char *kind)
{
    return cel_error_about(
        call->context, "type conversion error from 'string' to", bytes_of_string(kind));
}

/* Parse a signed decimal. Invalid text gives 2^64, which is out of range for every caller. */
static __int128 read_integer(struct bytes text, bool may_have_sign)
{
    bool is_negative = text_begins(text, "-");
    size_t skipped = may_have_sign && (is_negative || text_begins(text, "+"));
    uint64_t magnitude;

    if (!text_read_uint(bytes_of(text.base + skipped, text.size - skipped), &magnitude)) {
        return (__int128)1 << 64;
    }
    return is_negative ? -(__int128)magnitude : (__int128)magnitude;
}

/* Implements int() and uint(). `call->variant` is the result kind, CEL_INT or CEL_UINT. */
static struct cel_value to_integer(const struct cel_call *call)
{
    struct cel_value value = call->arguments[0];
    bool is_signed = call->variant == CEL_INT;
    __int128 number = value.kind == CEL_UINT ? (__int128)value.natural : (__int128)value.integer;

    if (value.kind == CEL_STRING) {
        cel_step(call->context, value.count / CEL_BYTES_PER_STEP);
        number = read_integer(cel_bytes(value), is_signed);
    } else if (value.kind == CEL_DOUBLE) {
        bool fits =
            (is_signed ? value.number > -0x1p63 : value.number >= 0) && value.number < 0x1p64;

        number = fits ? (__int128)value.number : (__int128)1 << 64;
    }
    if (is_signed ? number >= INT64_MIN && number <= INT64_MAX
                  : number >= 0 && number <= UINT64_MAX) {
        return is_signed ? cel_int((int64_t)number) : cel_uint((uint64_t)number);
    }
    if (value.kind == CEL_STRING) {
        return unconvertible(call, cel_kind_name(call->variant));
    }
    return cel_error(is_signed ? "integer overflow" : "unsigned integer overflow");
}

static struct cel_value to_double(const struct cel_call *call)
{
    struct cel_value value = call->arguments[0];
    struct bytes text, word;
    double number;
    size_t sign;

    if (value.kind != CEL_STRING) {
        return cel_double(value.kind == CEL_INT ? (double)value.integer : (double)value.natural);
    }
    text = cel_bytes(value);
    sign = text_begins(text, "-") || text_begins(text, "+");
    word = bytes_of(text.base + sign, text.size - sign);
    if (text_is_alike(word, "inf") || text_is_alike(word, "infinity")) {
        return cel_double(text.base[0] == '-' ? -__builtin_inf() : __builtin_inf());
    }
    if (text_is_alike(text, "nan")) {
        return cel_double(__builtin_nan(""));
    }
    return number_read_float(text, &number) == ERR_OK ? cel_double(number)
                                                      : unconvertible(call, "double");
}

static struct cel_value to_bool(const struct cel_call *call)
{
    bool value;

    return text_read_bool(cel_bytes(call->arguments[0]), &value) ? cel_bool(value)
                                                                 : unconvertible(call, "bool");
}

static struct cel_value to_bytes(const struct cel_call *call)
{
    return cel_text(CEL_BYTES, cel_bytes(call->arguments[0]));
}

static struct cel_value to_time(const struct cel_call *call)
{
    struct cel_value value = call->arguments[0];

    if (value.kind == CEL_INT) {
        return cel_timestamp((__int128)value.integer * NANOS);
    }
    cel_step(call->context, value.count / 4);
    return call->variant == CEL_DURATION ? cel_read_duration(cel_bytes(value))
                                         : cel_read_timestamp(cel_bytes(value));
}

static const char *non_finite_name(double number)
{
    if (number > 0) {
        return "+Inf";
    }
    return number < 0 ? "-Inf" : "NaN";
}

/* As Go's %g: the fewest digits that read back as `number`. */
static void write_double(double number, char text[CEL_SCALAR_TEXT_MAX])
{
    int decimals = 0;
    double back = 0;
    long exponent;

    if (!__builtin_isfinite(number)) {
        snprintf(text, CEL_SCALAR_TEXT_MAX, "%s", non_finite_name(number));
        return;
    }
    for (; decimals < DOUBLE_DIGITS_MAX; decimals++) {
        snprintf(text, CEL_SCALAR_TEXT_MAX, "%.*e", decimals, number);
        if (number_read_float(bytes_of_string(text), &back) == ERR_OK && back == number) {
            break;
        }
    }
    exponent = strtol(strchr(text, 'e') + 1, NULL, 10);
    if (exponent >= -4 && exponent < 6) {
        snprintf(text, CEL_SCALAR_TEXT_MAX, "%.*f",
            decimals > exponent ? decimals - (int)exponent : 0, number);
    }
}

/* Write the fraction without trailing zeros at `text + size`, and then `unit`. */
static void write_fraction(char text[CEL_SCALAR_TEXT_MAX], size_t size, uint32_t nanos, char unit)
{
    if (nanos > 0) {
        size += (size_t)snprintf(text + size, CEL_SCALAR_TEXT_MAX - size, ".%09" PRIu32, nanos);
        while (text[size - 1] == '0') {
            size--;
        }
    }
    text[size] = unit;
    text[size + 1] = '\0';
}

struct cel_value cel_function_to_string(struct cel_context *context, struct cel_value value)
{
    char text[CEL_SCALAR_TEXT_MAX];
    uint64_t magnitude;
    int size;

    switch (value.kind) {
    case CEL_STRING:
    case CEL_BYTES:
        return value.kind == CEL_STRING || utf8_is_valid(cel_bytes(value))
                   ? cel_text(CEL_STRING, cel_bytes(value))
                   : cel_error("invalid UTF-8 in bytes, cannot convert to string");
    case CEL_BOOL:
        return cel_text(CEL_STRING, bytes_of_string(value.boolean ? "true" : "false"));
    case CEL_INT:
        text[number_write_int(value.integer, text)] = '\0';
        break;
    case CEL_UINT:
        text[number_write_uint(value.natural, text)] = '\0';
        break;
    case CEL_DOUBLE:
        cel_step(context, 128);
        write_double(value.number, text);
        break;
    case CEL_TIMESTAMP:
        write_fraction(text, moment_write(&(struct moment){value.integer, 0}, false, text) - 1,
            value.count, 'Z');
        break;
    case CEL_DURATION:
        magnitude = value.integer < 0 ? -value.natural : value.natural;
        size = snprintf(
            text, sizeof text, "%s%" PRIu64, value.integer < 0 ? "-" : "", magnitude / NANOS);
        write_fraction(text, (size_t)size, (uint32_t)(magnitude % NANOS), 's');
        break;
    default:
        return cel_error("no such overload");
    }
    return cel_copy_string(context, bytes_of_string(text));
}

static struct cel_value to_string(const struct cel_call *call)
{
    return cel_function_to_string(call->context, call->arguments[0]);
}

const struct cel_overload cel_conversion_overloads[] = {
    {"dyn", "V:*", identity, CEL_COST_PASS},
    {"type", "V:T", type_of},
    {"bool", "b:b", identity},
    {"bool", "s:b", to_bool},
    {"int", "i:i", identity},
    {"int", "u:i", to_integer, CEL_COST_UNIT, CEL_INT},
    {"int", "d:i", to_integer, CEL_COST_UNIT, CEL_INT},
    {"int", "s:i", to_integer, CEL_COST_UNIT, CEL_INT},
    {"int", "t:i", to_integer, CEL_COST_UNIT, CEL_INT},
    {"int", "D:i", to_integer, CEL_COST_UNIT, CEL_INT},
    {"uint", "u:u", identity},
    {"uint", "i:u", to_integer, CEL_COST_UNIT, CEL_UINT},
    {"uint", "d:u", to_integer, CEL_COST_UNIT, CEL_UINT},
    {"uint", "s:u", to_integer, CEL_COST_UNIT, CEL_UINT},
    {"double", "d:d", identity},
    {"double", "i:d", to_double},
    {"double", "u:d", to_double},
    {"double", "s:d", to_double},
    {"string", "s:s", identity, CEL_COST_PASS},
    {"string", "b:s", to_string},
    {"string", "i:s", to_string},
    {"string", "u:s", to_string},
    {"string", "d:s", to_string},
    {"string", "t:s", to_string},
    {"string", "D:s", to_string},
    {"string", "y:s", to_string, CEL_COST_SCAN},
    {"bytes", "y:y", identity, CEL_COST_PASS},
    {"bytes", "s:y", to_bytes, CEL_COST_SCAN},
    {"timestamp", "t:t", identity},
    {"timestamp", "i:t", to_time},
    {"timestamp", "s:t", to_time, CEL_COST_UNIT, CEL_TIMESTAMP},
    {"duration", "D:D", identity},
    {"duration", "s:D", to_time, CEL_COST_UNIT, CEL_DURATION},
    {0},
};
