/* SPDX-License-Identifier: Apache-2.0 */
/* Evaluates the type-checked syntax tree. Macros are not expanded, but cost as much as their
 * expansion does in cel-go. */
#include "cel/cel_impl.h"

#include "base/text.h"

/* These constants derive an evaluation's step limit from its cost limit. */
#define STEPS_MIN 1000000
#define STEPS_PER_COST 32

struct evaluator {
    struct cel_context context;
    const struct cel_program *program;
    const struct doc *const *values;
    struct cel_value *locals;
};

static struct cel_value evaluate(struct evaluator *evaluator, const struct cel_node *node);

static struct cel_value mismatch(struct cel_value value)
{
    return value.kind == CEL_ERROR ? value : cel_error("no such overload");
}

static struct cel_value evaluate_condition(struct evaluator *evaluator, const struct cel_node *node)
{
    struct cel_value value = evaluate(evaluator, node);

    return value.kind == CEL_BOOL ? value : mismatch(value);
}

static struct cel_value read_variable(struct evaluator *evaluator, const struct cel_node *node)
{
    const struct cel_type *type = evaluator->program->variable_types[node->slot];
    struct cel_context *context = &evaluator->context;
    const struct doc *doc;

    if (context->host != NULL) {
        return context->host->read(context->host->data, context, node->slot);
    }
    doc = evaluator->values[node->slot];
    if (type->kind == CEL_OPTIONAL) {
        return doc == NULL ? cel_none()
                           : cel_some(context, cel_value_of_doc(context, doc, type->element));
    }
    return doc == NULL ? cel_error_about(context, "no such attribute", node->name)
                       : cel_value_of_doc(context, doc, type);
}

/* -- Members ----------------------------------------------------------------------------------- */

/* Look up `key` in a map, object or list. Returns false if it is absent. The caller must check
 * `out_value` for an error value even if the result is true. */
static bool find_member(struct cel_context *context, struct cel_value operand, struct cel_value key,
    struct cel_value *out_value)
{
    bool is_key = cel_is_number(key) || key.kind == CEL_STRING || key.kind == CEL_BOOL;

    if ((operand.kind == CEL_MAP || operand.kind == CEL_OBJECT) && is_key) {
        if (cel_find(context, operand, key, out_value)) {
            return true;
        }
        if (operand.type == NULL || !operand.type->has_all_keys) {
            return false;
        }
        *out_value = (struct cel_value){.kind = CEL_MAP};
        return true;
    }
    if (operand.kind != CEL_LIST || !cel_is_number(key)) {
        *out_value = mismatch(key);
        return true;
    }
    if (cel_compare(key, cel_int(0)) < 0 || cel_compare(key, cel_int(operand.count)) >= 0) {
        return false;
    }
    if (key.kind == CEL_DOUBLE && (double)(uint32_t)key.number != key.number) {
        *out_value = cel_error("unsupported index value");
    } else {
        *out_value = cel_element(
            context, operand, key.kind == CEL_DOUBLE ? (uint32_t)key.number : key.natural);
    }
    return true;
}

static struct cel_value evaluate_member(struct evaluator *evaluator, const struct cel_node *node)
{
    struct cel_context *context = &evaluator->context;
    struct cel_value operand = evaluate(evaluator, node->children[0]), key, value;
    bool is_optional = node->is_optional || operand.kind == CEL_OPTIONAL, is_present;

    if (operand.kind == CEL_ERROR) {
        return operand;
    }
    if (operand.kind == CEL_OPTIONAL) {
        if (operand.count == 0) {
            return node->kind == CEL_NODE_HAS ? cel_bool(false) : operand;
        }
        operand = operand.items[0];
    }
    key = node->kind == CEL_NODE_INDEX
              ? evaluate(evaluator, node->children[1])
              : cel_text(CEL_STRING, operand.kind == CEL_OBJECT ? node->second_name : node->name);
    is_present = find_member(context, operand, key, &value);
    if (node->kind == CEL_NODE_HAS) {
        return is_present && value.kind == CEL_ERROR ? value : cel_bool(is_present);
    }
    cel_charge(context, 1);
    if (is_present) {
        return is_optional ? cel_some(context, value) : value;
    }
    if (is_optional) {
        return cel_none();
    }
    return cel_error_about(context,
        operand.kind == CEL_LIST ? "index out of bounds" : "no such key",
        cel_bytes(cel_function_to_string(context, key)));
}

/* -- Calls, containers and logic --------------------------------------------------------------- */

static struct cel_value evaluate_call(struct evaluator *evaluator, const struct cel_node *node)
{
    struct cel_value arguments[CEL_ARGUMENTS_MAX];
    struct cel_call call = {.context = &evaluator->context,
        .arguments = arguments,
        .count = node->count,
        .regex = node->regex};

    if (node->overloads_count == 0) {
        return cel_error_about(call.context, "no such overload", node->name);
    }
    for (size_t i = 0; i < node->count; i++) {
        arguments[i] = evaluate(evaluator, node->children[i]);
        if (arguments[i].kind == CEL_ERROR) {
            return arguments[i];
        }
        /* or() and orValue() evaluate their argument only if the optional is empty. */
        if (i == 0 && arguments[0].kind == CEL_OPTIONAL && arguments[0].count > 0 &&
            (text_is(node->name, "or") || text_is(node->name, "orValue"))) {
            return text_is(node->name, "or") ? arguments[0] : arguments[0].items[0];
        }
    }
    return cel_function_call(&call, node->overloads, node->overloads_count);
}

static struct cel_value evaluate_container(struct evaluator *evaluator, const struct cel_node *node)
{
    struct cel_value *items = cel_alloc(&evaluator->context, node->count, sizeof *items);
    bool is_map = node->kind == CEL_NODE_MAP;
    size_t count = 0;

    if (!cel_charge(&evaluator->context, is_map ? CEL_MAP_COST : CEL_LIST_COST)) {
        return cel_aborted();
    }
    for (size_t i = 0; i < node->count; i++) {
        struct cel_value item = evaluate(evaluator, node->children[i]);
        bool is_optional = node->children[i]->is_optional_entry;

        if (item.kind == CEL_ERROR || (is_optional && item.kind != CEL_OPTIONAL)) {
            return mismatch(item);
        }
        if (is_optional && item.count == 0) {
            count -= is_map; /* Drops the key. */
        } else {
            items[count++] = is_optional ? item.items[0] : item;
        }
    }
    return is_map ? cel_map(&evaluator->context, items, count / 2) : cel_list(items, count);
}

/* Fold one operand of && or || into `result`. An operand equal to `decisive` (false for &&, true
 * for ||) decides the result, even after an error. Otherwise the first error is kept. Returns
 * whether the result is decided. */
static bool combine(struct cel_value *result, struct cel_value operand, bool decisive)
{
    bool is_decided = operand.kind == CEL_BOOL && operand.boolean == decisive;

    if (is_decided || result->kind != CEL_ERROR) {
        *result = operand;
    }
    return is_decided;
}

static struct cel_value evaluate_logic(struct evaluator *evaluator, const struct cel_node *node)
{
    bool decisive = node->kind == CEL_NODE_OR;
    struct cel_value result = cel_bool(!decisive);

    for (size_t i = 0; i < node->count; i++) {
        if (combine(&result, evaluate_condition(evaluator, node->children[i]), decisive)) {
            break;
        }
    }
    return result;
}

/* -- Macros ------------------------------------------------------------------------------------ */

/* Set the locals for iteration `index`, and charge for it. */
static bool bind_locals(
    struct evaluator *evaluator, const struct cel_node *node, struct cel_value range, size_t index)
{
    struct cel_value *locals = &evaluator->locals[node->slot];
    bool has_two = node->second_name.size > 0;

    if (range.kind == CEL_MAP) {
        locals[0] = cel_entry(&evaluator->context, range, index, has_two ? &locals[1] : NULL);
    } else {
        locals[0] = cel_int((int64_t)index);
        locals[has_two] = cel_element(&evaluator->context, range, index);
    }
    return cel_charge(&evaluator->context, cel_iteration_cost(node->macro, false));
}

static struct cel_value quantify(
    struct evaluator *evaluator, const struct cel_node *node, struct cel_value range)
{
    bool decisive = node->macro == CEL_MACRO_EXISTS;
    struct cel_value result = cel_bool(!decisive);
    size_t matches = 0;

    for (size_t i = 0; i < range.count; i++) {
        struct arena_mark mark = arena_mark(evaluator->context.arena);
        uint64_t pins = evaluator->context.pins;
        struct cel_value value;

        if (!bind_locals(evaluator, node, range, i)) {
            return cel_aborted();
        }
        value = evaluate_condition(evaluator, node->children[1]);
        if ((value.kind == CEL_BOOL || result.kind == CEL_ERROR) &&
            pins == evaluator->context.pins) {
            arena_release(evaluator->context.arena, mark);
        }
        if (node->macro != CEL_MACRO_EXISTS_ONE) {
            if (combine(&result, value, decisive)) {
                break;
            }
        } else if (value.kind == CEL_ERROR) {
            return value;
        } else {
            matches += value.boolean;
        }
    }
    return node->macro == CEL_MACRO_EXISTS_ONE ? cel_bool(matches == 1) : result;
}

static struct cel_value merge_maps(
    struct cel_context *context, const struct cel_value *maps, size_t count)
{
    struct cel_value *pairs;
    uint64_t total = 0;

    for (size_t i = 0; i < count; i++) {
        if (maps[i].kind != CEL_MAP) {
            return mismatch(maps[i]);
        }
        total += maps[i].count;
    }
    pairs = cel_alloc(context, total, 2 * sizeof *pairs);
    if (pairs == NULL) {
        return cel_aborted();
    }
    for (size_t i = 0, at = 0; i < count; i++) {
        for (size_t j = 0; j < maps[i].count; j++, at += 2) {
            pairs[at] = cel_entry(context, maps[i], j, &pairs[at + 1]);
        }
    }
    return cel_map(context, pairs, total);
}

static struct cel_value collect(
    struct evaluator *evaluator, const struct cel_node *node, struct cel_value range)
{
    struct cel_context *context = &evaluator->context;
    bool has_pairs = node->macro == CEL_MACRO_TO_MAP || node->macro == CEL_MACRO_SORT_BY;
    bool has_filter = node->macro == CEL_MACRO_FILTER || node->count == 3;
    struct cel_value *items = cel_alloc(context, range.count, (1 + has_pairs) * sizeof *items);
    size_t count = 0;

    for (size_t i = 0; i < range.count && bind_locals(evaluator, node, range, i); i++) {
        struct cel_value first = evaluator->locals[node->slot];
        struct cel_value value =
            has_filter ? evaluate_condition(evaluator, node->children[1]) : cel_bool(true);

        if (value.kind == CEL_BOOL && !value.boolean) {
            continue;
        }
        if (value.kind == CEL_BOOL) {
            cel_charge(context,
                cel_iteration_cost(node->macro, true) - cel_iteration_cost(node->macro, false));
            value = node->macro == CEL_MACRO_FILTER
                        ? first
                        : evaluate(evaluator, node->children[node->count - 1]);
        }
        if (value.kind == CEL_ERROR) {
            return value;
        }
        items[count++] = node->macro == CEL_MACRO_TO_MAP ? first : value;
        if (has_pairs) {
            items[count++] = node->macro == CEL_MACRO_TO_MAP ? value : first;
        }
    }
    if (context->failure != ERR_OK) {
        return cel_aborted();
    }
    switch (node->macro) {
    case CEL_MACRO_TO_MAP:
        return cel_map(context, items, count / 2);
    case CEL_MACRO_TO_ENTRIES:
        return merge_maps(context, items, count);
    case CEL_MACRO_SORT_BY:
        cel_charge(context, cel_function_cost(CEL_COST_SQUARE, count / 2, 0));
        return cel_function_sort(context, items, count / 2);
    default:
        return cel_list(items, count);
    }
}

static struct cel_value map_optional(
    struct evaluator *evaluator, const struct cel_node *node, struct cel_value optional)
{
    struct cel_value value;

    if (optional.kind != CEL_OPTIONAL || optional.count == 0) {
        return optional.kind == CEL_OPTIONAL ? optional : mismatch(optional);
    }
    evaluator->locals[node->slot] = optional.items[0];
    value = evaluate(evaluator, node->children[1]);
    if (node->macro == CEL_MACRO_OPT_MAP) {
        return cel_some(&evaluator->context, value);
    }
    return value.kind == CEL_OPTIONAL ? value : mismatch(value);
}

static struct cel_value evaluate_macro(struct evaluator *evaluator, const struct cel_node *node)
{
    struct cel_value range = evaluate(evaluator, node->children[0]);

    cel_charge(&evaluator->context, 1);
    if (node->macro >= CEL_MACRO_OPT_MAP) {
        return map_optional(evaluator, node, range);
    }
    if (range.kind != CEL_LIST && (range.kind != CEL_MAP || node->macro == CEL_MACRO_SORT_BY)) {
        return mismatch(range);
    }
    return node->macro < CEL_MACRO_FILTER ? quantify(evaluator, node, range)
                                          : collect(evaluator, node, range);
}

static struct cel_value evaluate(struct evaluator *evaluator, const struct cel_node *node)
{
    struct cel_value condition;

    if (!cel_step(&evaluator->context, 1)) {
        return cel_aborted();
    }
    switch (node->kind) {
    case CEL_NODE_LITERAL:
        return node->value;
    case CEL_NODE_NAME:
        return cel_error_about(&evaluator->context, "no such attribute", node->name);
    case CEL_NODE_VARIABLE:
        cel_charge(&evaluator->context, 1);
        return read_variable(evaluator, node);
    case CEL_NODE_LOCAL:
        cel_charge(&evaluator->context, 1);
        return evaluator->locals[node->slot];
    case CEL_NODE_CALL:
        return evaluate_call(evaluator, node);
    case CEL_NODE_LIST:
    case CEL_NODE_MAP:
        return evaluate_container(evaluator, node);
    case CEL_NODE_AND:
    case CEL_NODE_OR:
        return evaluate_logic(evaluator, node);
    case CEL_NODE_CONDITIONAL:
        condition = evaluate_condition(evaluator, node->children[0]);
        return condition.kind == CEL_ERROR
                   ? condition
                   : evaluate(evaluator, node->children[condition.boolean ? 1 : 2]);
    case CEL_NODE_MACRO:
        return evaluate_macro(evaluator, node);
    default:
        return evaluate_member(evaluator, node);
    }
}

static enum err explain(
    const struct cel_context *context, uint64_t cost_max, uint64_t steps_max, struct error *error)
{
    if (context->reason == cel_memory_exceeded) {
        return error_set(error, context->failure, "%s (limit: %zu MiB)", context->reason,
            context->arena->size_max >> 20);
    }
    if (context->reason != cel_cost_exceeded && context->reason != cel_steps_exceeded) {
        return error_set(error, context->failure, "%s", context->reason);
    }
    return error_set(error, context->failure, "%s (limit: %llu)", context->reason,
        (unsigned long long)(context->reason == cel_cost_exceeded ? cost_max : steps_max));
}

enum err cel_evaluate(const struct cel_program *program, struct cel_evaluation *evaluation,
    struct cel_value *out_value, struct error *error)
{
    struct evaluator evaluator = {.program = program, .values = evaluation->values};
    struct cel_context *context = &evaluator.context;
    uint64_t steps_max =
        cel_cost_add(STEPS_MIN, cel_cost_multiply(evaluation->cost_max, STEPS_PER_COST));
    struct cel_value value;

    context->arena = evaluation->arena;
    context->host = evaluation->host;
    context->meter = evaluation->meter;
    context->cost_left = evaluation->cost_max;
    context->steps_left = steps_max;
    evaluator.locals = cel_alloc(context, program->locals_count, sizeof *evaluator.locals);
    value = evaluate(&evaluator, program->root);
    evaluation->cost = evaluation->cost_max - context->cost_left;
    evaluation->work = (steps_max - context->steps_left) / STEPS_PER_COST;
    evaluation->work = evaluation->work > evaluation->cost ? evaluation->work : evaluation->cost;
    if (context->failure != ERR_OK) {
        return explain(context, evaluation->cost_max, steps_max, error);
    }
    if (value.kind == CEL_ERROR) {
        return error_set(error, ERR_INVALID, "%.*s", TEXT_OF(cel_bytes(value)));
    }
    *out_value = value;
    return ERR_OK;
}
