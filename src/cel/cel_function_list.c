/* SPDX-License-Identifier: Apache-2.0 */
/* Lists and sets. */
#include "cel/cel_function.h"

enum { CONTAINS, EQUIVALENT, INTERSECTS };

/* Copy the elements of `list` to every `stride`-th item. Returns true or an error value. */
static struct cel_value copy_elements(
    struct cel_context *context, struct cel_value list, struct cel_value *items, size_t stride)
{
    if (items == NULL) {
        return cel_aborted();
    }
    for (size_t i = 0; i < list.count; i++) {
        items[i * stride] = cel_element(context, list, i);
        if (items[i * stride].kind == CEL_ERROR) {
            return items[i * stride];
        }
    }
    return cel_bool(true);
}

/* The index of the first or last element that equals `value`, -1, or an error value. */
static struct cel_value search(
    struct cel_context *context, struct cel_value list, struct cel_value value, bool is_last)
{
    for (size_t i = 0; i < list.count; i++) {
        size_t index = is_last ? list.count - 1 - i : i;
        struct cel_value result = cel_equal(context, value, cel_element(context, list, index));

        if (result.kind == CEL_ERROR || result.boolean) {
            return result.kind == CEL_ERROR ? result : cel_int((int64_t)index);
        }
    }
    return cel_int(-1);
}

static struct cel_value is_member(const struct cel_call *call)
{
    struct cel_value index = search(call->context, call->arguments[1], call->arguments[0], false);

    return index.kind == CEL_ERROR ? index : cel_bool(index.integer >= 0);
}

static struct cel_value index_of(const struct cel_call *call)
{
    return search(call->context, call->arguments[0], call->arguments[1], call->variant);
}

/* Do two elements of a map list have the same keys? */
static struct cel_value have_same_keys(
    struct cel_context *context, const struct doc *keys, struct cel_value a, struct cel_value b)
{
    struct cel_value result = cel_bool(a.kind == CEL_OBJECT && b.kind == CEL_OBJECT);

    for (size_t i = 0; i < keys->count && result.kind == CEL_BOOL && result.boolean; i++) {
        struct cel_value key = cel_text(CEL_STRING, doc_bytes(&keys->elements[i]));
        struct cel_value first = {.kind = CEL_NULL}, second = first;

        cel_find(context, a, key, &first);
        cel_find(context, b, key, &second);
        result = cel_equal(context, first, second);
    }
    return result;
}

/* Merge two concatenated lists in place. `items` starts with the elements of `list`. Each later
 * item replaces an earlier one with the same keys (in a set, an equal one), or is appended. */
static struct cel_value merge(
    struct cel_context *context, struct cel_value list, struct cel_value *items, size_t count)
{
    const struct doc *keys = list.type->map_keys;
    struct cel_value merged = {
        .kind = CEL_LIST, .count = list.count, .items = items, .type = list.type};

    for (size_t i = list.count; i < count; i++) {
        size_t at = 0;

        for (; at < merged.count; at++) {
            struct cel_value same = keys == NULL
                                        ? cel_equal(context, items[at], items[i])
                                        : have_same_keys(context, keys, items[at], items[i]);

            if (same.kind == CEL_ERROR || !cel_step(context, 1)) {
                return same.kind == CEL_ERROR ? same : cel_aborted();
            }
            if (same.boolean) {
                break;
            }
        }
        merged.count += at == merged.count;
        items[at] = items[i];
    }
    return merged;
}

static struct cel_value concatenate(const struct cel_call *call)
{
    struct cel_value a = call->arguments[0], b = call->arguments[1];
    size_t count = (size_t)a.count + b.count;
    struct cel_value *items = cel_alloc(call->context, count, sizeof *items);
    struct cel_value status = copy_elements(call->context, a, items, 1);

    if (status.kind != CEL_ERROR) {
        status = copy_elements(call->context, b, items + a.count, 1);
    }
    if (status.kind == CEL_ERROR) {
        return status;
    }
    return a.type != NULL && a.type->is_unordered ? merge(call->context, a, items, count)
                                                  : cel_list(items, count);
}

static int order_of(struct cel_context *context, struct cel_value a, struct cel_value b)
{
    bool may_compare = cel_step(context, cel_compare_steps(a, b));

    return may_compare && cel_kind_is_ordered(a.kind) ? cel_compare(a, b) : CEL_UNORDERED;
}

static struct cel_value is_sorted(const struct cel_call *call)
{
    struct cel_value list = call->arguments[0];

    for (size_t i = 1; i < list.count; i++) {
        int order = order_of(call->context, cel_element(call->context, list, i - 1),
            cel_element(call->context, list, i));

        if (order > 0) {
            return order == CEL_UNORDERED ? cel_error("no such overload") : cel_bool(false);
        }
    }
    return cel_bool(true);
}

/* Implements min() if `call->variant` is -1, and max() if it is 1. */
static struct cel_value extreme(const struct cel_call *call)
{
    struct cel_value list = call->arguments[0], best;

    if (list.count == 0) {
        return cel_error(
            call->variant < 0 ? "min called on empty list" : "max called on empty list");
    }
    best = cel_element(call->context, list, 0);
    for (size_t i = 1; i < list.count; i++) {
        struct cel_value element = cel_element(call->context, list, i);
        int order = order_of(call->context, element, best);

        if (order == CEL_UNORDERED) {
            return cel_error("no such overload");
        }
        best = order == call->variant ? element : best;
    }
    return best;
}

/* Implements sum(). `call->variant` is the kind of the zero that an empty list gives. */
static struct cel_value sum(const struct cel_call *call)
{
    struct cel_value list = call->arguments[0], total = {.kind = call->variant};

    for (size_t i = 0; i < list.count; i++) {
        struct cel_value element = cel_element(call->context, list, i);
        bool has_overflowed = false;

        total.kind = i == 0 ? element.kind : total.kind;
        if (element.kind != total.kind ||
            (!cel_is_number(element) && element.kind != CEL_DURATION)) {
            return element.kind == CEL_ERROR ? element : cel_error("no such overload");
        }
        if (total.kind == CEL_DOUBLE) {
            total.number += element.number;
        } else if (total.kind == CEL_UINT) {
            has_overflowed = __builtin_add_overflow(total.natural, element.natural, &total.natural);
        } else {
            has_overflowed = __builtin_add_overflow(total.integer, element.integer, &total.integer);
        }
        if (has_overflowed) {
            return cel_error("integer overflow");
        }
    }
    return total;
}

/* Is any (if `is_any`) or every element of `part` in `whole`? */
static struct cel_value covers(
    struct cel_context *context, struct cel_value whole, struct cel_value part, bool is_any)
{
    for (size_t i = 0; i < part.count && cel_step(context, 1); i++) {
        struct cel_value index = search(context, whole, cel_element(context, part, i), false);

        if (index.kind == CEL_ERROR || (index.integer >= 0) == is_any) {
            return index.kind == CEL_ERROR ? index : cel_bool(is_any);
        }
    }
    return cel_bool(!is_any);
}

static struct cel_value relate_sets(const struct cel_call *call)
{
    struct cel_value a = call->arguments[0], b = call->arguments[1];
    struct cel_value result = covers(call->context, a, b, call->variant == INTERSECTS);

    if (call->variant == EQUIVALENT && result.kind == CEL_BOOL && result.boolean) {
        return covers(call->context, b, a, false);
    }
    return result;
}

struct cel_value cel_function_sort(
    struct cel_context *context, struct cel_value *pairs, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (pairs[2 * i].kind != pairs[0].kind || !cel_kind_is_ordered(pairs[0].kind)) {
            return cel_error("list elements must have the same comparable type");
        }
    }
    if (!cel_sort_pairs(context, pairs, count)) {
        return cel_aborted();
    }
    for (size_t i = 0; i < count; i++) {
        pairs[i] = pairs[2 * i + 1];
    }
    return cel_list(pairs, count);
}

static struct cel_value sort(const struct cel_call *call)
{
    struct cel_value list = call->arguments[0];
    struct cel_value *pairs = cel_alloc(call->context, list.count, 2 * sizeof *pairs);
    struct cel_value status = copy_elements(call->context, list, pairs, 2);

    if (status.kind == CEL_ERROR) {
        return status;
    }
    for (size_t i = 0; i < list.count; i++) {
        pairs[2 * i + 1] = pairs[2 * i];
    }
    return cel_function_sort(call->context, pairs, list.count);
}

static struct cel_value distinct(const struct cel_call *call)
{
    struct cel_value list = call->arguments[0];
    struct cel_value *items = cel_alloc(call->context, list.count, sizeof *items);
    struct cel_value status = copy_elements(call->context, list, items, 1);
    size_t count = 0;

    for (size_t i = 0; i < list.count && status.kind != CEL_ERROR; i++) {
        status = search(call->context, cel_list(items, count), items[i], false);
        if (status.kind == CEL_INT && status.integer < 0) {
            items[count++] = items[i];
        }
    }
    return status.kind == CEL_ERROR ? status : cel_list(items, count);
}

/* Implements slice(), and reverse() if there is only one argument. */
static struct cel_value slice(const struct cel_call *call)
{
    struct cel_value list = call->arguments[0], *items;
    bool is_reverse = call->count == 1;
    int64_t start = is_reverse ? 0 : call->arguments[1].integer;
    int64_t end = is_reverse ? list.count : call->arguments[2].integer;

    if (start < 0 || start > end || end > list.count) {
        return cel_error("slice indexes out of range");
    }
    items = cel_alloc(call->context, (uint64_t)(end - start), sizeof *items);
    if (items == NULL) {
        return cel_aborted();
    }
    for (int64_t i = start; i < end; i++) {
        items[i - start] = cel_element(call->context, list, (size_t)(is_reverse ? end - 1 - i : i));
    }
    return cel_list(items, (size_t)(end - start));
}

/* Flatten `list` by up to `levels` levels into `items`, starting at index `count`, and return the
 * new count. If `items` is NULL, only count the elements. */
static size_t flatten_into(struct cel_context *context, struct cel_value list, int64_t levels,
    struct cel_value *items, size_t count)
{
    for (size_t i = 0; i < list.count && cel_step(context, 1); i++) {
        struct cel_value element = cel_element(context, list, i);

        if (element.kind == CEL_LIST && levels > 0) {
            count = flatten_into(context, element, levels - 1, items, count);
        } else if (items != NULL) {
            items[count++] = element;
        } else {
            count++;
        }
    }
    return count;
}

static struct cel_value flatten(const struct cel_call *call)
{
    int64_t levels = call->count == 2 ? call->arguments[1].integer : 1;
    struct cel_value list = call->arguments[0], *items;

    if (levels < 0 || levels > CEL_DEPTH_MAX) {
        return cel_error("flatten() takes 0 to 250 levels");
    }
    items =
        cel_alloc(call->context, flatten_into(call->context, list, levels, NULL, 0), sizeof *items);
    return items == NULL ? cel_aborted()
                         : cel_list(items, flatten_into(call->context, list, levels, items, 0));
}

static struct cel_value range(const struct cel_call *call)
{
    uint64_t count = call->arguments[0].integer > 0 ? call->arguments[0].natural : 0;
    struct cel_value *items = cel_alloc(call->context, count, sizeof *items);

    if (items == NULL) {
        return cel_aborted();
    }
    for (size_t i = 0; i < count; i++) {
        items[i] = cel_int((int64_t)i);
    }
    return cel_list(items, count);
}

/* Implements first(), or last() if `call->variant` is set. */
static struct cel_value end_of(const struct cel_call *call)
{
    struct cel_value list = call->arguments[0];

    if (list.count == 0) {
        return cel_none();
    }
    return cel_some(
        call->context, cel_element(call->context, list, call->variant ? list.count - 1 : 0));
}

static struct cel_value unwrap(const struct cel_call *call)
{
    struct cel_value list = call->arguments[0];
    struct cel_value *items = cel_alloc(call->context, list.count, sizeof *items);
    struct cel_value status = copy_elements(call->context, list, items, 1);
    size_t count = 0;

    for (size_t i = 0; i < list.count && status.kind != CEL_ERROR; i++) {
        if (items[i].kind != CEL_OPTIONAL) {
            return cel_error("no such overload");
        }
        if (items[i].count > 0) {
            items[count++] = items[i].items[0];
        }
    }
    return status.kind == CEL_ERROR ? status : cel_list(items, count);
}

/* clang-format off */
#define ORDERED(type) \
    {".isSorted", "L" type ":b", is_sorted, CEL_COST_LIST}, \
    {".min", "L" type ":" type, extreme, CEL_COST_LIST, -1}, \
    {".max", "L" type ":" type, extreme, CEL_COST_LIST, 1}, \
    {".sort", "L" type ":L" type, sort, CEL_COST_SQUARE}
/* clang-format on */

const struct cel_overload cel_list_overloads[] = {
    {"+", "LVLV:LV", concatenate, CEL_COST_APPEND},
    {"in", "VLV:b", is_member, CEL_COST_MEMBER},
    ORDERED("b"),
    ORDERED("i"),
    ORDERED("u"),
    ORDERED("d"),
    ORDERED("s"),
    ORDERED("y"),
    ORDERED("t"),
    ORDERED("D"),
    {".sum", "Li:i", sum, CEL_COST_LIST, CEL_INT},
    {".sum", "Lu:u", sum, CEL_COST_LIST, CEL_UINT},
    {".sum", "Ld:d", sum, CEL_COST_LIST, CEL_DOUBLE},
    {".sum", "LD:D", sum, CEL_COST_LIST, CEL_DURATION},
    {".indexOf", "LVV:i", index_of, CEL_COST_LIST},
    {".lastIndexOf", "LVV:i", index_of, CEL_COST_LIST, true},
    {".distinct", "LV:LV", distinct, CEL_COST_SQUARE},
    {".reverse", "LV:LV", slice, CEL_COST_LIST},
    {".slice", "LVii:LV", slice, CEL_COST_PASS},
    {".flatten", "LLV:LV", flatten, CEL_COST_LIST},
    {".flatten", "L*i:L*", flatten, CEL_COST_LIST},
    {"lists.range", "i:Li", range, CEL_COST_RANGE},
    {".first", "LV:OV", end_of, CEL_COST_ELEMENT},
    {".last", "LV:OV", end_of, CEL_COST_ELEMENT, true},
    {".unwrapOpt", "LOV:LV", unwrap, CEL_COST_PASS},
    {"optional.unwrap", "LOV:LV", unwrap, CEL_COST_PASS},
    {"sets.contains", "LVLV:b", relate_sets, CEL_COST_PAIRS, CONTAINS},
    {"sets.equivalent", "LVLV:b", relate_sets, CEL_COST_PAIRS, EQUIVALENT},
    {"sets.intersects", "LVLV:b", relate_sets, CEL_COST_PAIRS, INTERSECTS},
    {0},
};
