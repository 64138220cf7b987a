/* SPDX-License-Identifier: Apache-2.0 */
/* The worst-case cost of an expression, from the sizes that its types allow. */
#include "cel/cel_impl.h"

#include "base/text.h"
#include "schema/syntax.h"

/* Size bounds of a value. For an optional, they describe the wrapped value. */
struct bounds {
    uint64_t size, key_size, element_size;
};

struct estimator {
    struct bounds *locals;
    uint64_t cost;
};

static const struct bounds unbounded = {CEL_UNBOUNDED, CEL_UNBOUNDED, CEL_UNBOUNDED};

static struct bounds estimate(struct estimator *estimator, const struct cel_node *node);

static uint64_t larger(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

static struct bounds widest(struct bounds a, struct bounds b)
{
    return (struct bounds){larger(a.size, b.size), larger(a.key_size, b.key_size),
        larger(a.element_size, b.element_size)};
}

static void spend(struct estimator *estimator, uint64_t cost)
{
    estimator->cost = cel_cost_add(estimator->cost, cost);
}

static const struct cel_type *unwrapped(const struct cel_type *type)
{
    return type->kind == CEL_OPTIONAL ? type->element : type;
}

static struct bounds bounds_of_type(const struct cel_type *type)
{
    struct bounds bounds = unbounded;

    type = unwrapped(type);
    bounds.size = type->size_max;
    if (type->element != NULL) {
        bounds.key_size = type->key == NULL ? 1 : type->key->size_max;
        bounds.element_size = type->element->size_max;
    }
    return bounds;
}

static struct bounds bounds_of_literal(struct cel_value value)
{
    struct bounds bounds = {.size = cel_size(value)};

    for (size_t i = 0; value.kind == CEL_LIST && i < value.count; i++) {
        bounds.element_size = larger(bounds.element_size, cel_size(value.items[i]));
    }
    for (size_t i = 0; value.kind == CEL_MAP && i < value.count; i++) {
        bounds.key_size = larger(bounds.key_size, cel_size(value.items[2 * i]));
        bounds.element_size = larger(bounds.element_size, cel_size(value.items[2 * i + 1]));
    }
    return bounds;
}

/* Return the size bounds of an element of `container`. `type` is the element's type. */
static struct bounds bounds_of_element(struct bounds container, const struct cel_type *type)
{
    struct bounds bounds = bounds_of_type(type);

    bounds.size = container.element_size;
    return bounds;
}

/* Return an upper bound for the value of an integer argument. Only literals have a finite one. */
static uint64_t value_max(const struct cel_node *node)
{
    bool is_known = node->kind == CEL_NODE_LITERAL && node->value.kind == CEL_INT;

    if (!is_known) {
        return CEL_UNBOUNDED;
    }
    return node->value.integer > 0 ? (uint64_t)node->value.integer : 1;
}

static struct bounds bounds_of_result(const struct cel_node *node,
    const struct cel_overload *overload, const struct bounds *arguments)
{
    struct bounds result = bounds_of_type(node->type), a = arguments[0], b = arguments[1];
    enum cel_kind kind = unwrapped(node->type)->kind;

    if (overload->cost == CEL_COST_PASS) {
        return widest(a, b);
    }
    if (overload->cost == CEL_COST_ELEMENT || text_is(node->name, "min") ||
        text_is(node->name, "max")) {
        return bounds_of_element(a, node->type);
    }
    if (kind != CEL_STRING && kind != CEL_BYTES && kind != CEL_LIST && kind != CEL_MAP &&
        kind != CEL_DYN) {
        /* The parts of a URL are no longer than its text. */
        return kind == CEL_URL ? a : result;
    }
    if (overload->cost == CEL_COST_APPEND || overload->cost == CEL_COST_CONCAT) {
        result = widest(a, b);
        result.size = cel_cost_add(a.size, b.size);
    } else if (overload->cost == CEL_COST_RANGE) {
        result.size = a.size;
    } else if (text_is(node->name, "replace")) {
        result.size =
            cel_cost_add(a.size, cel_cost_multiply(cel_cost_add(a.size, 1), arguments[2].size));
    } else if (text_is(node->name, "join")) {
        result.size = cel_cost_multiply(a.size, cel_cost_add(a.element_size, b.size));
    } else if (text_is(node->name, "split") || text_is(node->name, "findAll")) {
        result.size = node->count == 3 && node->children[2]->value.integer > 0
                          ? value_max(node->children[2])
                          : cel_cost_add(a.size, 1);
        result.element_size = a.size;
    } else if (text_is(node->name, "bytes") || text_is(node->name, "strings.quote") ||
               text_is(node->name, "getEscapedPath")) {
        result.size = cel_cost_add(cel_cost_multiply(a.size, 4), 2);
    } else if (text_is(node->name, "validate")) {
        result = (struct bounds){SYNTAX_COMPLAINTS_MAX, 1, ERROR_TEXT_MAX};
    } else if (overload->signature[0] == 'U') {
        result = (struct bounds){a.size, a.size, a.size};
    } else if (text_is(node->name, "string") && overload->cost == CEL_COST_UNIT) {
        result.size = CEL_SCALAR_TEXT_MAX;
    } else if (overload->cost != CEL_COST_UNIT && !text_is(node->name, "format") &&
               !text_is(node->name, "flatten")) {
        result = a;
    }
    return result;
}

static struct bounds estimate_call(struct estimator *estimator, const struct cel_node *node)
{
    struct bounds arguments[CEL_ARGUMENTS_MAX] = {{0}}, result = {0};
    uint64_t cost = 0;

    if (node->overloads_count == 0) {
        return unbounded;
    }
    for (size_t i = 0; i < node->count; i++) {
        arguments[i] = estimate(estimator, node->children[i]);
    }
    for (size_t i = 0; i < node->overloads_count; i++) {
        const struct cel_overload *overload = node->overloads[i];

        if (overload->cost == CEL_COST_RANGE) {
            arguments[0].size = value_max(node->children[0]);
        }
        cost =
            larger(cost, cel_function_cost(overload->cost, arguments[0].size, arguments[1].size));
        result = widest(result, bounds_of_result(node, overload, arguments));
    }
    spend(estimator, cost);
    return result;
}

static struct bounds estimate_member(struct estimator *estimator, const struct cel_node *node)
{
    struct bounds operand = estimate(estimator, node->children[0]);

    if (node->kind == CEL_NODE_INDEX) {
        estimate(estimator, node->children[1]);
    }
    spend(estimator, node->kind != CEL_NODE_HAS);
    if (node->kind == CEL_NODE_HAS || unwrapped(node->children[0]->type)->kind == CEL_OBJECT) {
        return bounds_of_type(node->type);
    }
    return bounds_of_element(operand, node->type);
}

static struct bounds estimate_container(struct estimator *estimator, const struct cel_node *node)
{
    bool is_map = node->kind == CEL_NODE_MAP;
    struct bounds bounds = {.size = is_map ? node->count / 2 : node->count};

    spend(estimator, is_map ? CEL_MAP_COST : CEL_LIST_COST);
    for (size_t i = 0; i < node->count; i++) {
        uint64_t *size = is_map && i % 2 == 0 ? &bounds.key_size : &bounds.element_size;

        *size = larger(*size, estimate(estimator, node->children[i]).size);
    }
    return bounds;
}

static struct bounds estimate_conditional(struct estimator *estimator, const struct cel_node *node)
{
    struct estimator yes = {.locals = estimator->locals}, no = yes;
    struct bounds bounds;

    estimate(estimator, node->children[0]);
    bounds = widest(estimate(&yes, node->children[1]), estimate(&no, node->children[2]));
    spend(estimator, larger(yes.cost, no.cost));
    return bounds;
}

static void bound_locals(struct bounds *locals, const struct cel_node *node, struct bounds range)
{
    const struct cel_type *type = node->children[0]->type;

    locals[1] = bounds_of_element(range, type->element != NULL ? type->element : type);
    locals[0] = unbounded;
    if (node->macro >= CEL_MACRO_OPT_MAP) {
        locals[0] = range;
    } else if (type->kind == CEL_MAP || node->second_name.size > 0) {
        locals[0].size = larger(range.key_size, type->kind != CEL_MAP);
    } else if (type->kind == CEL_LIST) {
        locals[0] = locals[1];
    } else {
        locals[0].size = larger(range.key_size, range.element_size);
    }
}

static struct bounds estimate_macro(struct estimator *estimator, const struct cel_node *node)
{
    struct bounds range = estimate(estimator, node->children[0]), body = unbounded;
    struct estimator iteration = {estimator->locals, cel_iteration_cost(node->macro, true)};
    struct bounds *locals = &estimator->locals[node->slot];

    bound_locals(locals, node, range);
    for (size_t i = 1; i < node->count; i++) {
        body = estimate(&iteration, node->children[i]);
    }
    spend(estimator, 1);
    spend(estimator,
        cel_cost_multiply(iteration.cost, node->macro >= CEL_MACRO_OPT_MAP ? 1 : range.size));
    switch (node->macro) {
    case CEL_MACRO_SORT_BY:
        spend(estimator, cel_function_cost(CEL_COST_SQUARE, range.size, 0));
        return range;
    case CEL_MACRO_FILTER:
        return (struct bounds){range.size, 1, locals[0].size};
    case CEL_MACRO_TO_LIST:
    case CEL_MACRO_TO_MAP:
        return (struct bounds){range.size, locals[0].size, body.size};
    case CEL_MACRO_TO_ENTRIES:
        body.size = cel_cost_multiply(body.size, range.size);
        return body;
    default:
        return node->macro >= CEL_MACRO_OPT_MAP ? body : bounds_of_type(cel_type_of(CEL_BOOL));
    }
}

static struct bounds estimate_node(struct estimator *estimator, const struct cel_node *node)
{
    switch (node->kind) {
    case CEL_NODE_LITERAL:
        return bounds_of_literal(node->value);
    case CEL_NODE_NAME:
    case CEL_NODE_VARIABLE:
        spend(estimator, 1);
        return bounds_of_type(node->type);
    case CEL_NODE_LOCAL:
        spend(estimator, 1);
        return estimator->locals[node->slot];
    case CEL_NODE_CALL:
        return estimate_call(estimator, node);
    case CEL_NODE_LIST:
    case CEL_NODE_MAP:
        return estimate_container(estimator, node);
    case CEL_NODE_AND:
    case CEL_NODE_OR:
        for (size_t i = 0; i < node->count; i++) {
            estimate(estimator, node->children[i]);
        }
        return bounds_of_type(cel_type_of(CEL_BOOL));
    case CEL_NODE_CONDITIONAL:
        return estimate_conditional(estimator, node);
    case CEL_NODE_MACRO:
        return estimate_macro(estimator, node);
    default:
        return estimate_member(estimator, node);
    }
}

static struct bounds estimate(struct estimator *estimator, const struct cel_node *node)
{
    struct bounds bounds = estimate_node(estimator, node);

    /* At run time an optional or a scalar has size 1, even if it came from something empty. */
    if (node->type->kind == CEL_OPTIONAL || node->type->kind == CEL_DYN) {
        bounds.size = larger(bounds.size, 1);
    }
    return bounds;
}

void cel_estimate_cost(struct cel_compiler *compiler)
{
    struct cel_program *program = compiler->program;
    struct estimator estimator = {
        .locals = cel_alloc(&compiler->context, program->locals_count, sizeof(struct bounds))};

    if (estimator.locals != NULL) {
        estimate(&estimator, program->root);
        program->cost = estimator.cost;
    }
}
