/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Kubernetes' checks beyond type checking: list and map literals must have one element type, and
 * literal patterns, format strings and conversion arguments must be valid. Literal patterns are
 * compiled here.
 */
#include "cel/cel_impl.h"

#include "base/text.h"

static const struct cel_type *entry_type(const struct cel_node *entry)
{
    bool is_wrapped = entry->is_optional_entry && entry->type->kind == CEL_OPTIONAL;

    return is_wrapped ? entry->type->element : entry->type;
}

static void check_homogeneous(struct cel_compiler *compiler, const struct cel_node *node)
{
    size_t stride = node->kind == CEL_NODE_MAP ? 2 : 1;

    for (size_t i = stride; i < node->count; i++) {
        const struct cel_type *first = entry_type(node->children[i % stride]);
        char expected[CEL_TYPE_TEXT_MAX], found[CEL_TYPE_TEXT_MAX];

        if (!cel_type_is_same(compiler, first, entry_type(node->children[i]))) {
            cel_type_write(first, expected);
            cel_type_write(entry_type(node->children[i]), found);
            cel_reject(compiler, ERR_INVALID, node->children[i]->offset,
                "expected type '%s' but found '%s'", expected, found);
            return;
        }
    }
}

/* Fail the compilation if `result` is an error value. An unchecked program reports the error at run
 * time instead. */
static void reject_error(
    struct cel_compiler *compiler, const struct cel_node *node, struct cel_value result)
{
    if (result.kind == CEL_ERROR && !compiler->environment->is_unchecked) {
        cel_reject(compiler, ERR_INVALID, node->offset, "%.*s", TEXT_OF(cel_bytes(result)));
    }
}

static void fold(struct cel_node *node, struct cel_value value)
{
    if (value.kind != CEL_ERROR) {
        node->kind = CEL_NODE_LITERAL;
        node->value = value;
        node->count = 0;
    }
}

static void fold_container(struct cel_compiler *compiler, struct cel_node *node)
{
    struct cel_value *items;

    for (size_t i = 0; i < node->count; i++) {
        if (node->children[i]->kind != CEL_NODE_LITERAL || node->children[i]->is_optional_entry) {
            return;
        }
    }
    items = cel_alloc(&compiler->context, node->count, sizeof *items);
    if (items == NULL) {
        return;
    }
    for (size_t i = 0; i < node->count; i++) {
        items[i] = node->children[i]->value;
    }
    fold(node, node->kind == CEL_NODE_LIST ? cel_list(items, node->count)
                                           : cel_map(&compiler->context, items, node->count / 2));
}

static void fold_conversion(struct cel_compiler *compiler, struct cel_node *node)
{
    struct cel_call call = {
        .context = &compiler->context, .arguments = &node->children[0]->value, .count = 1};
    struct cel_value result = cel_function_call(&call, node->overloads, node->overloads_count);

    reject_error(compiler, node, result);
    fold(node, result);
}

static void compile_pattern(struct cel_compiler *compiler, struct cel_node *node)
{
    struct cel_node *pattern = node->children[1];

    reject_error(compiler, pattern,
        cel_function_compile_pattern(&compiler->context, pattern->value, &node->regex));
    if (node->regex != NULL) {
        node->next_with_regex = compiler->program->first_with_regex;
        compiler->program->first_with_regex = node;
    }
}

/* Check a format string by applying it to placeholders of the arguments' types. Every clause
 * accepts dyn. */
static void check_format(struct cel_compiler *compiler, struct cel_node *node)
{
    const struct cel_node *list = node->children[1];
    struct cel_value *items = cel_alloc(&compiler->context, list->count, sizeof *items);
    struct cel_value arguments[2] = {node->children[0]->value, cel_list(items, list->count)};
    struct cel_call call = {.context = &compiler->context, .arguments = arguments, .count = 2};

    if (items == NULL) {
        return;
    }
    for (size_t i = 0; i < list->count; i++) {
        if (list->children[i]->is_optional_entry) {
            return;
        }
        items[i] = cel_text(list->children[i]->type->kind, bytes_of(NULL, 0));
        if (items[i].kind < CEL_STRING || items[i].kind == CEL_TIMESTAMP ||
            items[i].kind == CEL_DURATION) {
            items[i].natural = 0;
        }
    }
    reject_error(compiler, node, cel_function_call(&call, node->overloads, node->overloads_count));
}

static void check_index(struct cel_compiler *compiler, const struct cel_node *index)
{
    enum cel_kind kind = index->value.kind;

    if (index->kind == CEL_NODE_LITERAL && (kind < CEL_BOOL || kind > CEL_STRING)) {
        reject_error(compiler, index, cel_error("invalid qualifier type"));
    }
}

static bool is_conversion(const struct cel_node *node)
{
    static const char *const names[] = {
        "bool", "bytes", "double", "duration", "dyn", "int", "string", "timestamp", "type", "uint"};

    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        if (text_is(node->name, names[i])) {
            return true;
        }
    }
    return false;
}

static bool is_string_literal(const struct cel_node *node)
{
    return node->kind == CEL_NODE_LITERAL && node->value.kind == CEL_STRING;
}

static void visit(struct cel_compiler *compiler, struct cel_node *node, bool may_mix)
{
    bool is_call = node->kind == CEL_NODE_CALL && node->overloads_count > 0;
    bool is_format = is_call && text_is(node->name, "format");

    if (is_format && is_string_literal(node->children[0]) &&
        node->children[1]->kind == CEL_NODE_LIST) {
        check_format(compiler, node);
    }
    for (size_t i = 0; i < node->count; i++) {
        visit(compiler, node->children[i], may_mix || is_format);
    }
    if (cel_has_failed(compiler)) {
        return;
    }
    if (node->kind == CEL_NODE_LIST || node->kind == CEL_NODE_MAP) {
        if (!may_mix && !node->is_initializer) {
            check_homogeneous(compiler, node);
        }
        fold_container(compiler, node);
    } else if (node->kind == CEL_NODE_INDEX) {
        check_index(compiler, node->children[1]);
    } else if (is_call && is_conversion(node) && node->children[0]->kind == CEL_NODE_LITERAL) {
        fold_conversion(compiler, node);
    } else if (is_call && node->overloads[0]->cost == CEL_COST_REGEX &&
               is_string_literal(node->children[1])) {
        compile_pattern(compiler, node);
    }
}

void cel_check_literals(struct cel_compiler *compiler)
{
    visit(compiler, compiler->program->root, false);
}
