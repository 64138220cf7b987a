/* SPDX-License-Identifier: Apache-2.0 */
/* Kubernetes' quantity library. Magnitudes are capped at 2^63-1, as schema/quantity.h says. */
#include "cel/cel_function.h"

#include "schema/quantity.h"

#define NANOS 1000000000

static const struct quantity *quantity_of(struct cel_value value)
{
    return value.opaque;
}

/* Implements quantity(), or isQuantity() if `call->variant` is set. */
static struct cel_value from_string(const struct cel_call *call)
{
    struct quantity quantity;
    enum err err = quantity_parse(cel_bytes(call->arguments[0]), &quantity);

    if (call->variant) {
        return cel_bool(err == ERR_OK);
    }
    if (err != ERR_OK) {
        return cel_error(err == ERR_UNSUPPORTED ? QUANTITY_SUFFIX_ERROR : QUANTITY_FORM_ERROR);
    }
    return cel_opaque(call->context, CEL_QUANTITY, &quantity, sizeof quantity);
}

static struct cel_value sign(const struct cel_call *call)
{
    __int128 nanos = quantity_of(call->arguments[0])->nanos;

    return cel_int((nanos > 0) - (nanos < 0));
}

/* Implements asInteger(), or isInteger() if `call->variant` is set. A magnitude of 2^63-1 does not
 * count as an integer, because a larger quantity may have been clamped to it. */
static struct cel_value to_integer(const struct cel_call *call)
{
    __int128 nanos = quantity_of(call->arguments[0])->nanos, units = nanos / NANOS;
    bool is_integer = nanos % NANOS == 0 && units < INT64_MAX && units > -INT64_MAX;

    if (call->variant) {
        return cel_bool(is_integer);
    }
    return is_integer ? cel_int((int64_t)units) : cel_error("cannot convert value to integer");
}

static struct cel_value to_double(const struct cel_call *call)
{
    return cel_double((double)quantity_of(call->arguments[0])->nanos / NANOS);
}

/* Implements add() if `call->variant` is 1, and sub() if it is -1. */
static struct cel_value add(const struct cel_call *call)
{
    struct cel_value other = call->arguments[1];
    struct quantity term = other.kind == CEL_INT
                               ? (struct quantity){.nanos = (__int128)other.integer * NANOS}
                               : *quantity_of(other);

    term.nanos *= call->variant;
    term = quantity_add(quantity_of(call->arguments[0]), &term);
    return cel_opaque(call->context, CEL_QUANTITY, &term, sizeof term);
}

const struct cel_overload cel_quantity_overloads[] = {
    {"quantity", "s:q", from_string, CEL_COST_SCAN},
    {"isQuantity", "s:b", from_string, CEL_COST_SCAN, true},
    {"sign", "q:i", sign},
    {".sign", "q:i", sign},
    {".asInteger", "q:i", to_integer},
    {".isInteger", "q:b", to_integer, CEL_COST_UNIT, true},
    {".asApproximateFloat", "q:d", to_double},
    {".add", "qq:q", add, CEL_COST_UNIT, 1},
    {".add", "qi:q", add, CEL_COST_UNIT, 1},
    {".sub", "qq:q", add, CEL_COST_UNIT, -1},
    {".sub", "qi:q", add, CEL_COST_UNIT, -1},
    {".compareTo", "qq:i", cel_function_order},
    {".isLessThan", "qq:b", cel_function_order, CEL_COST_UNIT, -1},
    {".isGreaterThan", "qq:b", cel_function_order, CEL_COST_UNIT, 1},
    {0},
};
