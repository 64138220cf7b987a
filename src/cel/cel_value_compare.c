/* SPDX-License-Identifier: Apache-2.0 */
/* Order and equality of values. */
#include "cel/cel_value.h"
#include "schema/quantity.h"

#define ORDER(a, b) (((a) > (b)) - ((a) < (b)))

static __int128 integer_of(struct cel_value value)
{
    return value.kind == CEL_UINT ? (__int128)value.natural : (__int128)value.integer;
}

static double double_of(struct cel_value value)
{
    if (value.kind == CEL_DOUBLE) {
        return value.number;
    }
    return value.kind == CEL_UINT ? (double)value.natural : (double)value.integer;
}

static int compare_numbers(struct cel_value a, struct cel_value b)
{
    if (a.kind != CEL_DOUBLE && b.kind != CEL_DOUBLE) {
        return ORDER(integer_of(a), integer_of(b));
    }
    if (__builtin_isunordered(double_of(a), double_of(b))) {
        return CEL_UNORDERED;
    }
    return ORDER(double_of(a), double_of(b));
}

int cel_compare(struct cel_value a, struct cel_value b)
{
    int order;

    if (cel_is_number(a) && cel_is_number(b)) {
        return compare_numbers(a, b);
    }
    if (a.kind != b.kind) {
        return CEL_UNORDERED;
    }
    switch (a.kind) {
    case CEL_BOOL:
        return ORDER(a.boolean, b.boolean);
    case CEL_TIMESTAMP:
    case CEL_DURATION:
        return a.integer != b.integer ? ORDER(a.integer, b.integer) : ORDER(a.count, b.count);
    case CEL_QUANTITY:
        return quantity_compare(a.opaque, b.opaque);
    case CEL_STRING:
    case CEL_BYTES:
    case CEL_TYPE:
    case CEL_URL:
    case CEL_IP:
    case CEL_CIDR:
    case CEL_FORMAT:
    case CEL_SEMVER:
        /* These kinds are encoded so that bytewise comparison gives the order of their values. */
        order = bytes_compare(cel_bytes(a), cel_bytes(b));
        return ORDER(order, 0);
    default:
        return CEL_UNORDERED;
    }
}

uint64_t cel_compare_steps(struct cel_value a, struct cel_value b)
{
    bool has_bytes = a.kind == b.kind && a.kind != CEL_TIMESTAMP;

    if (!has_bytes) {
        return 1;
    }
    return 1 + (a.count < b.count ? a.count : b.count) / CEL_BYTES_PER_STEP;
}

static struct cel_value equal(
    struct cel_context *context, struct cel_value a, struct cel_value b, unsigned depth);

static bool is_true(struct cel_value value)
{
    return value.kind == CEL_BOOL && value.boolean;
}

/* Whether `list` contains `element`. The search begins at `start`, so that comparing two lists in
 * the same order takes linear time. */
static struct cel_value contains(struct cel_context *context, struct cel_value list,
    struct cel_value element, size_t start, unsigned depth)
{
    for (size_t i = 0; i < list.count; i++) {
        struct cel_value other = cel_element(context, list, (start + i) % list.count);
        struct cel_value result = equal(context, element, other, depth);

        if (result.kind == CEL_ERROR || result.boolean) {
            return result;
        }
    }
    return cel_bool(false);
}

static struct cel_value equal_lists(
    struct cel_context *context, struct cel_value a, struct cel_value b, unsigned depth)
{
    bool is_unordered = a.type != NULL && a.type->is_unordered;
    struct cel_value result = cel_bool(a.count == b.count);

    for (size_t i = 0; i < a.count && is_true(result); i++) {
        struct cel_value element = cel_element(context, a, i);

        result = is_unordered ? contains(context, b, element, i, depth)
                              : equal(context, element, cel_element(context, b, i), depth);
    }
    return result;
}

static struct cel_value equal_maps(
    struct cel_context *context, struct cel_value a, struct cel_value b, unsigned depth)
{
    struct cel_value result = cel_bool(a.count == b.count);

    for (size_t i = 0; i < a.count && is_true(result); i++) {
        struct cel_value value, other, key = cel_entry(context, a, i, &value);

        result = cel_find(context, b, key, &other) ? equal(context, value, other, depth)
                                                   : cel_bool(false);
    }
    return result;
}

/* Properties that the type does not declare are compared, too, as plain JSON. */
static struct cel_value equal_objects(
    struct cel_context *context, struct cel_value a, struct cel_value b, unsigned depth)
{
    struct cel_value result = cel_bool(a.count == b.count);

    for (size_t i = 0; i < a.count && is_true(result); i++) {
        const struct cel_type *type;
        const struct doc *other;
        struct cel_value key = cel_entry(context, a, i, NULL);

        other = doc_get(b.doc, cel_bytes(key));
        if (other == NULL) {
            return cel_bool(false);
        }
        type = a.type->field(a.type, cel_bytes(key));
        type = type == NULL ? cel_type_of(CEL_DYN) : type;
        result = equal(context, cel_value_of_doc(context, doc_get(a.doc, cel_bytes(key)), type),
            cel_value_of_doc(context, other, type), depth);
    }
    return result;
}

static struct cel_value equal(
    struct cel_context *context, struct cel_value a, struct cel_value b, unsigned depth)
{
    if (a.kind == CEL_ERROR || b.kind == CEL_ERROR) {
        return a.kind == CEL_ERROR ? a : b;
    }
    if (depth > CEL_DEPTH_MAX) {
        return cel_abort(context, ERR_TOO_DEEP, "value nesting limit exceeded");
    }
    if (!cel_step(context, 1)) {
        return cel_aborted();
    }
    if (a.kind != b.kind) {
        return cel_bool(cel_compare(a, b) == 0);
    }
    switch (a.kind) {
    case CEL_NULL:
        return cel_bool(true);
    case CEL_LIST:
        return equal_lists(context, a, b, depth + 1);
    case CEL_MAP:
        return equal_maps(context, a, b, depth + 1);
    case CEL_OBJECT:
        return equal_objects(context, a, b, depth + 1);
    case CEL_OPTIONAL:
        if (a.count == 0 || b.count == 0) {
            return cel_bool(a.count == b.count);
        }
        return equal(context, a.items[0], b.items[0], depth + 1);
    default:
        return cel_bool(a.count == b.count && cel_step(context, cel_compare_steps(a, b) - 1) &&
                        cel_compare(a, b) == 0);
    }
}

struct cel_value cel_equal(struct cel_context *context, struct cel_value a, struct cel_value b)
{
    return equal(context, a, b, 0);
}
