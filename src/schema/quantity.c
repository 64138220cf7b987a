/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/quantity.h"

#include <stdio.h>

#include "base/number.h"
#include "base/text.h"

typedef unsigned __int128 wide;

/* Digits that are kept; 10^28 times 10^9 is below 2^127. */
enum { DIGITS_MAX = 28, EXPONENT_MAX = 1000 };

static const int64_t nano = 1000000000;

struct reading {
    struct bytes text;
    size_t at;
    wide digits; /* The digits without the point. */
    int digit_count;
    int exponent; /* Of ten. */
    int bits;     /* Exponent of two. */
    bool is_negative, is_inexact;
    enum quantity_form form;
};

static bool is_digit(uint8_t c)
{
    return c >= '0' && c <= '9';
}

static void take_digit(struct reading *reading, uint8_t c, bool is_fraction)
{
    if (reading->digit_count == DIGITS_MAX) {
        reading->is_inexact = reading->is_inexact || c != '0';
        reading->exponent += is_fraction ? 0 : 1;
        return;
    }
    reading->digits = reading->digits * 10 + (wide)(c - '0');
    reading->digit_count += reading->digits == 0 ? 0 : 1;
    reading->exponent -= is_fraction ? 1 : 0;
}

/* [+-]? digits [. digits], with a digit on one side at least. */
static enum err read_number(struct reading *reading)
{
    const uint8_t *base = reading->text.base;
    size_t size = reading->text.size;
    bool has_digit = false, is_fraction = false;

    if (size > 0 && (base[0] == '-' || base[0] == '+')) {
        reading->is_negative = base[0] == '-';
        reading->at = 1;
    }
    for (; reading->at < size; reading->at++) {
        uint8_t c = base[reading->at];

        if (c == '.' && !is_fraction) {
            is_fraction = true;
        } else if (is_digit(c)) {
            has_digit = true;
            take_digit(reading, c, is_fraction);
        } else {
            break;
        }
    }
    return has_digit ? ERR_OK : ERR_MALFORMED;
}

static enum err read_exponent(struct reading *reading, struct bytes suffix)
{
    bool is_negative = suffix.size > 1 && suffix.base[1] == '-';
    size_t i = suffix.size > 1 && (suffix.base[1] == '-' || suffix.base[1] == '+') ? 2 : 1;
    int exponent = 0;

    if (i >= suffix.size) {
        return ERR_UNSUPPORTED;
    }
    for (; i < suffix.size; i++) {
        if (!is_digit(suffix.base[i])) {
            return ERR_UNSUPPORTED;
        }
        exponent = exponent * 10 + (suffix.base[i] - '0');
        if (exponent > EXPONENT_MAX) {
            exponent = EXPONENT_MAX;
        }
    }
    reading->exponent += is_negative ? -exponent : exponent;
    reading->form = QUANTITY_EXPONENT;
    return ERR_OK;
}

static const struct {
    const char *text;
    int exponent;
} decimal_suffixes[] = {{"n", -9}, {"u", -6}, {"m", -3}, {"", 0}, {"k", 3}, {"M", 6}, {"G", 9},
    {"T", 12}, {"P", 15}, {"E", 18}};

static const char *const binary_suffixes[] = {"", "Ki", "Mi", "Gi", "Ti", "Pi", "Ei"};

static enum err read_suffix(struct reading *reading)
{
    struct bytes suffix =
        bytes_of(reading->text.base + reading->at, reading->text.size - reading->at);
    size_t i = 0;

    while (i < suffix.size && memchr("eEinumkKMGTP", suffix.base[i], 12) != NULL) {
        i++;
    }
    i += i < suffix.size && (suffix.base[i] == '-' || suffix.base[i] == '+') ? 1 : 0;
    while (i < suffix.size && is_digit(suffix.base[i])) {
        i++;
    }
    if (i < suffix.size) {
        return ERR_MALFORMED;
    }
    for (i = 0; i < sizeof decimal_suffixes / sizeof decimal_suffixes[0]; i++) {
        if (text_is(suffix, decimal_suffixes[i].text)) {
            reading->exponent += decimal_suffixes[i].exponent;
            return ERR_OK;
        }
    }
    for (i = 1; i < sizeof binary_suffixes / sizeof binary_suffixes[0]; i++) {
        if (text_is(suffix, binary_suffixes[i])) {
            reading->bits = 10 * (int)i;
            reading->form = QUANTITY_BINARY;
            return ERR_OK;
        }
    }
    return suffix.base[0] == 'e' || suffix.base[0] == 'E' ? read_exponent(reading, suffix)
                                                          : ERR_UNSUPPORTED;
}

/* The number in nanos, rounded up, at most `limit`. */
static wide scale(struct reading *reading, wide limit)
{
    wide value = reading->digits, result;
    int exponent = reading->exponent + 9;

    while (__builtin_mul_overflow(value, (wide)1 << reading->bits, &result)) {
        reading->is_inexact = reading->is_inexact || value % 10 != 0;
        value /= 10;
        exponent++;
    }
    value = result;
    for (; exponent > 0 && value > 0 && value <= limit; exponent--) {
        value *= 10;
    }
    for (; exponent < 0 && value > 0; exponent++) {
        reading->is_inexact = reading->is_inexact || value % 10 != 0;
        value /= 10;
    }
    value += reading->is_inexact ? 1 : 0;
    return value > limit ? limit : value;
}

enum err quantity_parse(struct bytes text, struct quantity *out_quantity)
{
    struct reading reading = {.text = text, .form = QUANTITY_DECIMAL};
    enum err err = read_number(&reading);
    wide value;

    if (err == ERR_OK) {
        err = read_suffix(&reading);
    }
    if (err != ERR_OK) {
        return err;
    }
    value = scale(&reading, (wide)INT64_MAX * (wide)nano);
    out_quantity->nanos = reading.is_negative ? -(__int128)value : (__int128)value;
    out_quantity->form = reading.form;
    return ERR_OK;
}

static size_t put_text(char *out_text, const char *text)
{
    size_t size = strlen(text);

    memcpy(out_text, text, size);
    return size;
}

static size_t put_number(char *out_text, wide value)
{
    char digits[40];
    size_t count = 0, size;

    do {
        digits[count++] = (char)('0' + (int)(value % 10));
        value /= 10;
    } while (value > 0);
    for (size = 0; size < count; size++) {
        out_text[size] = digits[count - 1 - size];
    }
    return size;
}

static size_t write_binary(wide nanos, char *out_text)
{
    wide value = nanos / (wide)nano + (nanos % (wide)nano == 0 ? 0 : 1);
    size_t suffix = 0, size;

    while (suffix < 6 && value % 1024 == 0) {
        value /= 1024;
        suffix++;
    }
    size = put_number(out_text, value);
    return size + put_text(out_text + size, binary_suffixes[suffix]);
}

static size_t write_decimal(wide nanos, enum quantity_form form, char *out_text)
{
    size_t suffix = 0, size;

    while (nanos != 0 && suffix < 9 && nanos % 1000 == 0) {
        nanos /= 1000;
        suffix++;
    }
    size = put_number(out_text, nanos);
    if (nanos == 0) {
        return size;
    }
    if (form == QUANTITY_EXPONENT) {
        if (decimal_suffixes[suffix].exponent != 0) {
            out_text[size++] = 'e';
            size += number_write_int(decimal_suffixes[suffix].exponent, out_text + size);
        }
        return size;
    }
    return size + put_text(out_text + size, decimal_suffixes[suffix].text);
}

size_t quantity_write(const struct quantity *quantity, char out_text[QUANTITY_TEXT_MAX])
{
    bool is_negative = quantity->nanos < 0;
    wide nanos = is_negative ? -(wide)quantity->nanos : (wide)quantity->nanos;
    char text[QUANTITY_TEXT_MAX + NUMBER_TEXT_MAX];
    size_t size = 0;

    if (is_negative) {
        text[size++] = '-';
    }
    /* Small binary numbers are written as decimal ones, so that nothing is rounded. */
    if (quantity->form == QUANTITY_BINARY && nanos >= (wide)1024 * (wide)nano) {
        size += write_binary(nanos, text + size);
    } else {
        size += write_decimal(nanos, quantity->form, text + size);
    }
    memcpy(out_text, text, size);
    return size;
}

int quantity_compare(const struct quantity *a, const struct quantity *b)
{
    return (a->nanos > b->nanos) - (a->nanos < b->nanos);
}

struct quantity quantity_add(const struct quantity *a, const struct quantity *b)
{
    __int128 limit = (__int128)INT64_MAX * nano, sum = a->nanos + b->nanos;

    sum = sum > limit ? limit : sum < -limit ? -limit : sum;
    return (struct quantity){.nanos = sum, .form = a->nanos == 0 ? b->form : a->form};
}

static int64_t divide(const struct quantity *quantity, int64_t divisor)
{
    __int128 result = quantity->nanos / divisor;

    if (quantity->nanos % divisor != 0) {
        result += quantity->nanos < 0 ? -1 : 1;
    }
    return result > INT64_MAX ? INT64_MAX : result < -INT64_MAX ? -INT64_MAX : (int64_t)result;
}

struct quantity quantity_round_up(const struct quantity *quantity)
{
    struct quantity rounded = *quantity;
    __int128 rest = quantity->nanos % (nano / 1000);

    if (rest != 0) {
        rounded.nanos += (rest > 0 ? nano / 1000 : -(nano / 1000)) - rest;
    }
    return rounded;
}

int64_t quantity_units(const struct quantity *quantity)
{
    return divide(quantity, nano);
}

int64_t quantity_millis(const struct quantity *quantity)
{
    return divide(quantity, nano / 1000);
}

int quantity_compare_ratio(
    const struct quantity *a, const struct quantity *b, const struct quantity *ratio)
{
    __int128 left = (__int128)quantity_millis(a) * 1000;
    __int128 right = (__int128)quantity_millis(b) * quantity_millis(ratio);

    return (left > right) - (left < right);
}

void quantity_write_ratio(
    const struct quantity *a, const struct quantity *b, char out_text[QUANTITY_TEXT_MAX])
{
    enum { MILLIONTHS = 1000000 };
    __int128 part = quantity_millis(b), ratio;

    ratio = ((__int128)quantity_millis(a) * MILLIONTHS + part / 2) / part;
    (void)snprintf(out_text, QUANTITY_TEXT_MAX, "%lld.%06lld", (long long)(ratio / MILLIONTHS),
        (long long)(ratio % MILLIONTHS));
}
