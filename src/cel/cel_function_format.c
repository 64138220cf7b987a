/* SPDX-License-Identifier: Apache-2.0 */
/* string.format(), as the strings extension of the CEL specification defines it. */
#include <stdio.h>

#include "base/auto.h"
#include "base/buffer.h"
#include "cel/cel_function.h"

#define PRECISION_MAX 100
#define DOUBLE_TEXT_MAX (320 + PRECISION_MAX)

struct formatter {
    struct cel_context *context;
    struct buffer *buffer;
    struct cel_value error; /* The first error; of kind CEL_DYN if there is none. */
};

static bool is_running(const struct formatter *formatter)
{
    return formatter->error.kind != CEL_ERROR && formatter->context->failure == ERR_OK;
}

static void put(struct formatter *formatter, const void *base, size_t size)
{
    if (cel_step(formatter->context, 1 + size / CEL_BYTES_PER_STEP) &&
        buffer_append(formatter->buffer, base, size) != ERR_OK) {
        cel_abort(formatter->context, ERR_TOO_BIG, cel_memory_exceeded);
    }
}

static void put_text(struct formatter *formatter, const char *text)
{
    put(formatter, text, strlen(text));
}

static void put_value(struct formatter *formatter, struct cel_value value, unsigned depth);

static void put_list(struct formatter *formatter, struct cel_value list, unsigned depth)
{
    put_text(formatter, "[");
    for (size_t i = 0; i < list.count && is_running(formatter); i++) {
        put_text(formatter, i > 0 ? ", " : "");
        put_value(formatter, cel_element(formatter->context, list, i), depth);
    }
    put_text(formatter, "]");
}

/* The entries are sorted by the text of their keys. */
static void put_map(struct formatter *formatter, struct cel_value map, unsigned depth)
{
    struct cel_context *context = formatter->context;
    struct cel_value *pairs = cel_alloc(context, map.count, 2 * sizeof *pairs);

    if (pairs == NULL) {
        return;
    }
    for (size_t i = 0; i < map.count; i++) {
        pairs[2 * i] =
            cel_function_to_string(context, cel_entry(context, map, i, &pairs[2 * i + 1]));
    }
    cel_sort_pairs(context, pairs, map.count);
    put_text(formatter, "{");
    for (size_t i = 0; i < map.count && is_running(formatter); i++) {
        put_text(formatter, i > 0 ? ", " : "");
        put_value(formatter, pairs[2 * i], depth);
        put_text(formatter, ": ");
        put_value(formatter, pairs[2 * i + 1], depth);
    }
    put_text(formatter, "}");
}

static void put_value(struct formatter *formatter, struct cel_value value, unsigned depth)
{
    if (depth > CEL_DEPTH_MAX) {
        cel_abort(formatter->context, ERR_TOO_DEEP, "value nesting limit exceeded");
    } else if (value.kind == CEL_LIST) {
        put_list(formatter, value, depth + 1);
    } else if (value.kind == CEL_MAP) {
        put_map(formatter, value, depth + 1);
    } else if (value.kind == CEL_NULL) {
        put_text(formatter, "null");
    } else if (value.kind == CEL_DOUBLE && __builtin_isinf(value.number)) {
        put_text(formatter, value.number > 0 ? "Infinity" : "-Infinity");
    } else {
        if (value.kind != CEL_TYPE && value.kind != CEL_ERROR) {
            value = cel_function_to_string(formatter->context, value);
        }
        if (value.kind == CEL_ERROR) {
            formatter->error = value;
        } else {
            put(formatter, value.text, value.count);
        }
    }
}

static unsigned base_of(int clause)
{
    switch (clause) {
    case 'b':
        return 2;
    case 'o':
        return 8;
    case 'd':
        return 10;
    default:
        return 16;
    }
}

static void put_digits(struct formatter *formatter, uint64_t number, int clause, size_t width)
{
    const char *digits = clause == 'X' ? "0123456789ABCDEF" : "0123456789abcdef";
    unsigned base = base_of(clause);
    char text[64];
    size_t size = 0;

    for (; number > 0 || size < width; number /= base) {
        text[sizeof text - ++size] = digits[number % base];
    }
    put(formatter, text + sizeof text - size, size);
}

/* Format `value` with an integer clause such as %d or %x. Returns false if the clause does not
 * accept the value's type. */
static bool put_integer(struct formatter *formatter, struct cel_value value, int clause)
{
    bool is_negative = value.kind == CEL_INT && value.integer < 0;

    if (value.kind == CEL_INT || value.kind == CEL_UINT) {
        put_text(formatter, is_negative ? "-" : "");
        put_digits(formatter, is_negative ? -value.natural : value.natural, clause, 1);
    } else if (value.kind == CEL_BOOL && clause == 'b') {
        put_digits(formatter, value.boolean, clause, 1);
    } else if ((value.kind == CEL_STRING || value.kind == CEL_BYTES) && (clause | 0x20) == 'x') {
        for (size_t i = 0; i < value.count && is_running(formatter); i++) {
            put_digits(formatter, value.text[i], clause, 2);
        }
    } else {
        return false;
    }
    return true;
}

static bool put_double(
    struct formatter *formatter, struct cel_value value, int clause, int precision)
{
    char text[DOUBLE_TEXT_MAX];

    if (value.kind != CEL_DOUBLE) {
        return false;
    }
    if (!__builtin_isfinite(value.number)) {
        put_value(formatter, value, 0);
        return true;
    }
    cel_step(formatter->context, 64);
    snprintf(text, sizeof text, clause == 'f' ? "%.*f" : "%.*e", precision, value.number);
    put_text(formatter, text);
    return true;
}

static void put_clause(
    struct formatter *formatter, struct cel_value value, uint8_t clause, int precision)
{
    bool fits = true;

    if (clause == 0 || strchr("sdfeboxX", clause) == NULL) {
        formatter->error = cel_error_about(
            formatter->context, "unrecognized formatting clause", bytes_of(&clause, 1));
    } else if (value.kind == CEL_DYN) {
        /* A placeholder from the compile-time check fits any clause. */
    } else if (clause == 's' || value.kind == CEL_ERROR) {
        put_value(formatter, value, 0);
    } else if (clause == 'f' || clause == 'e') {
        fits = put_double(formatter, value, clause, precision);
    } else {
        fits = put_integer(formatter, value, clause);
    }
    if (!fits) {
        formatter->error =
            cel_error_about(formatter->context, "the formatting clause does not apply to type",
                bytes_of_string(cel_kind_name(value.kind)));
    }
}

static int read_precision(struct bytes text, size_t *at)
{
    int precision = 0;

    if (*at == text.size || text.base[*at] != '.') {
        return 6;
    }
    for (++*at; *at < text.size && text.base[*at] >= '0' && text.base[*at] <= '9' &&
                precision <= PRECISION_MAX;
         ++*at) {
        precision = precision * 10 + (text.base[*at] - '0');
    }
    return precision;
}

static struct cel_value format(const struct cel_call *call)
{
    AUTO(buffer_deinit) struct buffer buffer = {0};
    struct formatter formatter = {.context = call->context, .buffer = &buffer};
    struct bytes text = cel_bytes(call->arguments[0]);
    struct cel_value list = call->arguments[1];
    size_t used = 0;

    buffer_init(&buffer, call->context->arena->size_max);
    for (size_t at = 0; at < text.size && is_running(&formatter); at++) {
        int precision;

        if (text.base[at] != '%' || (++at < text.size && text.base[at] == '%')) {
            put(&formatter, text.base + at, 1);
            continue;
        }
        precision = read_precision(text, &at);
        if (precision > PRECISION_MAX) {
            return cel_error("precision exceeds the limit of 100");
        }
        if (at == text.size) {
            return cel_error("unexpected end of the format string");
        }
        if (used == list.count) {
            return cel_error("too few arguments for the format string");
        }
        put_clause(&formatter, cel_element(call->context, list, used++), text.base[at], precision);
    }
    return formatter.error.kind == CEL_ERROR
               ? formatter.error
               : cel_copy_string(call->context, buffer_bytes(&buffer));
}

const struct cel_overload cel_format_overloads[] = {
    {".format", "sL*:s", format, CEL_COST_SCAN},
    {0},
};
