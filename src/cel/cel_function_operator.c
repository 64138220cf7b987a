/* SPDX-License-Identifier: Apache-2.0 */
/* Operators, size(), and optionals. */
#include "cel/cel_function.h"

#define NANOS 1000000000

enum { LESS = 1, EQUAL = 2, GREATER = 4 };

static struct cel_value negate(const struct cel_call *call)
{
    struct cel_value value = call->arguments[0];

    if (value.kind == CEL_INT) {
        return value.integer == INT64_MIN ? cel_error("integer overflow") : cel_int(-value.integer);
    }
    return value.kind == CEL_BOOL ? cel_bool(!value.boolean) : cel_double(-value.number);
}

/* Implements == if `call->variant` is set, and != otherwise. */
static struct cel_value equals(const struct cel_call *call)
{
    struct cel_value result = cel_equal(call->context, call->arguments[0], call->arguments[1]);

    return result.kind == CEL_ERROR ? result : cel_bool(result.boolean == call->variant);
}

static struct cel_value compare(const struct cel_call *call)
{
    int order = cel_compare(call->arguments[0], call->arguments[1]);

    return cel_bool(order != CEL_UNORDERED && (call->variant & (1 << (order + 1))) != 0);
}

static __int128 integer_of(struct cel_value value)
{
    if (value.kind == CEL_TIMESTAMP) {
        return (__int128)value.integer * NANOS + value.count;
    }
    return value.kind == CEL_UINT ? (__int128)value.natural : (__int128)value.integer;
}

static struct cel_value narrow(__int128 number, enum cel_kind kind)
{
    if (kind == CEL_TIMESTAMP) {
        return cel_timestamp(number);
    }
    if (kind == CEL_UINT) {
        return number < 0 || number > UINT64_MAX ? cel_error("unsigned integer overflow")
                                                 : cel_uint((uint64_t)number);
    }
    if (number < INT64_MIN || number > INT64_MAX) {
        return cel_error("integer overflow");
    }
    return (struct cel_value){.kind = kind, .integer = (int64_t)number};
}

/* Arithmetic on integers, durations and timestamps. `call->variant` is the operator character. */
static struct cel_value compute(const struct cel_call *call)
{
    __int128 a = integer_of(call->arguments[0]), b = integer_of(call->arguments[1]);
    enum cel_kind kind = call->arguments[0].kind;

    if (call->arguments[1].kind == CEL_TIMESTAMP) {
        kind = kind == CEL_TIMESTAMP ? CEL_DURATION : CEL_TIMESTAMP;
    }
    switch (call->variant) {
    case '+':
        return narrow(a + b, kind);
    case '-':
        return narrow(a - b, kind);
    case '*':
        /* Multiplying large uints could overflow 128 bits, so pass -1 to force a range error. */
        return narrow(a > INT64_MAX && b > 1 ? -1 : a * b, kind);
    case '/':
        return b == 0 ? cel_error("division by zero") : narrow(a / b, kind);
    default:
        if (a == INT64_MIN && b == -1) {
            return cel_error("integer overflow");
        }
        return b == 0 ? cel_error("modulus by zero") : narrow(a % b, kind);
    }
}

static struct cel_value compute_double(const struct cel_call *call)
{
    double a = call->arguments[0].number, b = call->arguments[1].number;

    switch (call->variant) {
    case '+':
        return cel_double(a + b);
    case '-':
        return cel_double(a - b);
    case '*':
        return cel_double(a * b);
    default:
        return cel_double(a / b);
    }
}

static struct cel_value concatenate(const struct cel_call *call)
{
    struct cel_value a = call->arguments[0], b = call->arguments[1];
    size_t size = (size_t)a.count + b.count;
    uint8_t *text = cel_alloc(call->context, size, 1);

    if (text == NULL) {
        return cel_aborted();
    }
    memcpy(text, a.text, a.count);
    memcpy(text + a.count, b.text, b.count);
    return cel_text(a.kind, bytes_of(text, size));
}

static struct cel_value has_key(const struct cel_call *call)
{
    struct cel_value value;

    return cel_bool(cel_find(call->context, call->arguments[1], call->arguments[0], &value));
}

static struct cel_value size_of(const struct cel_call *call)
{
    struct cel_value value = call->arguments[0];

    cel_step(call->context, value.kind == CEL_STRING ? value.count / CEL_BYTES_PER_STEP : 0);
    return cel_int((int64_t)cel_size(value));
}

static bool is_zero(struct cel_value value)
{
    switch (value.kind) {
    case CEL_NULL:
        return true;
    case CEL_BOOL:
        return !value.boolean;
    case CEL_INT:
    case CEL_UINT:
    case CEL_DURATION:
        return value.integer == 0;
    case CEL_DOUBLE:
        return value.number == 0;
    case CEL_STRING:
    case CEL_BYTES:
    case CEL_LIST:
    case CEL_MAP:
        return value.count == 0;
    default:
        return false;
    }
}

/* Implements optional.none() and of(), or ofNonZeroValue() if `call->variant` is set. */
static struct cel_value optional_of(const struct cel_call *call)
{
    if (call->count == 0 || (call->variant && is_zero(call->arguments[0]))) {
        return cel_none();
    }
    return cel_some(call->context, call->arguments[0]);
}

static struct cel_value has_value(const struct cel_call *call)
{
    return cel_bool(call->arguments[0].count > 0);
}

static struct cel_value value_of(const struct cel_call *call)
{
    struct cel_value optional = call->arguments[0];

    return optional.count > 0 ? optional.items[0] : cel_error("optional.none() dereference");
}

/* The evaluator calls or() and orValue() only for an empty optional. */
static struct cel_value alternative(const struct cel_call *call)
{
    return call->arguments[1];
}

/* clang-format off */
#define RELATION(name, variant) \
    {name, "bb:b", compare, CEL_COST_UNIT, variant}, \
    {name, "ii:b", compare, CEL_COST_UNIT, variant}, \
    {name, "iu:b", compare, CEL_COST_UNIT, variant}, \
    {name, "id:b", compare, CEL_COST_UNIT, variant}, \
    {name, "ui:b", compare, CEL_COST_UNIT, variant}, \
    {name, "uu:b", compare, CEL_COST_UNIT, variant}, \
    {name, "ud:b", compare, CEL_COST_UNIT, variant}, \
    {name, "di:b", compare, CEL_COST_UNIT, variant}, \
    {name, "du:b", compare, CEL_COST_UNIT, variant}, \
    {name, "dd:b", compare, CEL_COST_UNIT, variant}, \
    {name, "tt:b", compare, CEL_COST_UNIT, variant}, \
    {name, "DD:b", compare, CEL_COST_UNIT, variant}, \
    {name, "ss:b", compare, CEL_COST_COMPARE, variant}, \
    {name, "yy:b", compare, CEL_COST_COMPARE, variant}

#define ARITHMETIC(name, variant) \
    {name, "ii:i", compute, CEL_COST_UNIT, variant}, \
    {name, "uu:u", compute, CEL_COST_UNIT, variant}, \
    {name, "dd:d", compute_double, CEL_COST_UNIT, variant}
/* clang-format on */

const struct cel_overload cel_operator_overloads[] = {
    {"!", "b:b", negate},
    {"-", "i:i", negate},
    {"-", "d:d", negate},
    {"==", "VV:b", equals, CEL_COST_COMPARE, true},
    {"!=", "VV:b", equals, CEL_COST_COMPARE, false},
    RELATION("<", LESS),
    RELATION("<=", LESS | EQUAL),
    RELATION(">", GREATER),
    RELATION(">=", GREATER | EQUAL),
    ARITHMETIC("+", '+'),
    ARITHMETIC("-", '-'),
    ARITHMETIC("*", '*'),
    ARITHMETIC("/", '/'),
    {"%", "ii:i", compute, CEL_COST_UNIT, '%'},
    {"%", "uu:u", compute, CEL_COST_UNIT, '%'},
    {"+", "DD:D", compute, CEL_COST_UNIT, '+'},
    {"+", "tD:t", compute, CEL_COST_UNIT, '+'},
    {"+", "Dt:t", compute, CEL_COST_UNIT, '+'},
    {"-", "DD:D", compute, CEL_COST_UNIT, '-'},
    {"-", "tD:t", compute, CEL_COST_UNIT, '-'},
    {"-", "tt:D", compute, CEL_COST_UNIT, '-'},
    {"+", "ss:s", concatenate, CEL_COST_CONCAT},
    {"+", "yy:y", concatenate, CEL_COST_CONCAT},
    {"in", "KMKV:b", has_key},
    {"size", "s:i", size_of},
    {"size", "y:i", size_of},
    {"size", "LV:i", size_of},
    {"size", "MKV:i", size_of},
    {".size", "s:i", size_of},
    {".size", "y:i", size_of},
    {".size", "LV:i", size_of},
    {".size", "MKV:i", size_of},
    {"optional.none", ":OV", optional_of, CEL_COST_PASS},
    {"optional.of", "V:OV", optional_of, CEL_COST_PASS},
    {"optional.ofNonZeroValue", "V:OV", optional_of, CEL_COST_PASS, true},
    {".hasValue", "OV:b", has_value},
    {".value", "OV:V", value_of, CEL_COST_PASS},
    {".or", "OVOV:OV", alternative, CEL_COST_PASS},
    {".orValue", "OVV:V", alternative, CEL_COST_PASS},
    {0},
};
