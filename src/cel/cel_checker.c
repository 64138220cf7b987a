/* SPDX-License-Identifier: Apache-2.0 */
/* Resolves names and overloads, and gives every node a type. */
#include "cel/cel_impl.h"

#include <stdio.h>

#include "base/check.h"
#include "base/text.h"

#define QUALIFIED_NAME_MAX 128
#define OVERLOADS_MAX 32
#define DYN cel_type_of(CEL_DYN)

struct local {
    struct bytes name;
    const struct cel_type *type;
    uint32_t slot;
    const struct local *outer;
};

struct checker {
    struct cel_compiler *compiler;
    const struct local *locals;
    bool is_unchecked; /* If set, every type is dyn. */
};

static const struct cel_type *check(struct checker *checker, struct cel_node *node);

static const struct cel_type *reject_type(struct checker *checker, const struct cel_node *node,
    const char *what, const struct cel_type *type)
{
    char text[CEL_TYPE_TEXT_MAX];

    cel_type_write(cel_type_resolve(checker->compiler, type, true), text);
    cel_reject(checker->compiler, ERR_INVALID, node->offset, "%s '%s'", what, text);
    return DYN;
}

static bool fits(
    struct checker *checker, const struct cel_type *given, const struct cel_type *expected)
{
    return cel_unify(checker->compiler, &given, &expected, 1);
}

static const struct cel_type *wrap(
    struct checker *checker, enum cel_kind kind, const struct cel_type *element)
{
    return cel_type_make(checker->compiler, kind, NULL, element);
}

/* Resolve an operand's type before its members are read. An unbound type parameter becomes dyn. */
static const struct cel_type *settle(struct checker *checker, const struct cel_type *type)
{
    type = cel_type_follow(type);
    if (type->kind == CEL_PARAMETER) {
        fits(checker, DYN, type);
        return DYN;
    }
    return type;
}

static void check_condition(struct checker *checker, struct cel_node *node)
{
    const struct cel_type *type = check(checker, node);

    if (!fits(checker, type, cel_type_of(CEL_BOOL))) {
        reject_type(checker, node, "expected type 'bool' but found", type);
    }
}

/* Return T for the type optional(T), and dyn for dyn. Any other type is an error. */
static const struct cel_type *unwrap(
    struct checker *checker, const struct cel_node *node, const struct cel_type *type)
{
    type = settle(checker, type);
    if (type->kind == CEL_OPTIONAL || type->kind == CEL_DYN) {
        return type->kind == CEL_DYN ? DYN : type->element;
    }
    return reject_type(checker, node, "expected an optional but found", type);
}

/* -- Names ------------------------------------------------------------------------------------- */

static const struct local *find_local(const struct checker *checker, const struct cel_node *node)
{
    const struct local *local = node->is_absolute ? NULL : checker->locals;

    while (local != NULL && !bytes_are_equal(local->name, node->name)) {
        local = local->outer;
    }
    return local;
}

/* Build the dotted name, such as "a.b.c", whose last part is `node`. Returns false if a part is not
 * a plain name, or if the first part is a local variable. */
static bool qualified_name(const struct checker *checker, const struct cel_node *node,
    char text[QUALIFIED_NAME_MAX], struct bytes *out_name)
{
    size_t start = QUALIFIED_NAME_MAX;

    for (const struct cel_node *part = node; part->name.size < start; part = part->children[0]) {
        start -= part->name.size;
        if (part != node && part->kind != CEL_NODE_SELECT && part->kind != CEL_NODE_NAME) {
            return false;
        }
        memcpy(text + start, part->name.base, part->name.size);
        if (part->kind == CEL_NODE_NAME) {
            *out_name = bytes_of(text + start, QUALIFIED_NAME_MAX - start);
            return find_local(checker, part) == NULL;
        }
        if (part->is_optional) {
            return false;
        }
        text[--start] = '.';
    }
    return false;
}

/* Rewrite `node` as a reference to the variable or type called `name`, and return the node's type.
 * Returns NULL if the name is unknown. */
static const struct cel_type *resolve_global(
    struct checker *checker, struct cel_node *node, struct bytes name)
{
    const struct cel_environment *environment = checker->compiler->environment;

    for (size_t i = 0; i < environment->count; i++) {
        if (text_is(name, environment->variables[i].name)) {
            node->kind = CEL_NODE_VARIABLE;
            node->slot = (uint32_t)i;
            node->count = 0;
            checker->compiler->program->variable_types[i] = environment->variables[i].type;
            return environment->variables[i].type;
        }
    }
    for (enum cel_kind kind = CEL_NULL; kind < CEL_OBJECT; kind++) {
        if (text_is(name, cel_kind_name(kind))) {
            node->kind = CEL_NODE_LITERAL;
            node->value = cel_text(CEL_TYPE, bytes_of_string(cel_kind_name(kind)));
            node->count = 0;
            return cel_type_of(CEL_TYPE);
        }
    }
    return NULL;
}

static const struct cel_type *reject_name(struct checker *checker, const struct cel_node *node)
{
    if (!checker->is_unchecked) {
        cel_reject(checker->compiler, ERR_INVALID, node->offset,
            "undeclared reference to '%.*s' (in container '')", TEXT_OF(node->name));
    }
    return DYN;
}

static const struct cel_type *check_name(struct checker *checker, struct cel_node *node)
{
    const struct local *local = find_local(checker, node);
    const struct cel_type *type;

    if (local != NULL) {
        node->kind = CEL_NODE_LOCAL;
        node->slot = local->slot;
        return local->type;
    }
    type = resolve_global(checker, node, node->name);
    return type != NULL ? type : reject_name(checker, node);
}

/* -- Members ----------------------------------------------------------------------------------- */

static const struct cel_type *field_type(
    struct checker *checker, const struct cel_node *node, const struct cel_type *operand)
{
    const struct cel_type *type;

    if (operand->kind == CEL_DYN || operand->kind == CEL_MAP) {
        return operand->kind == CEL_DYN ? DYN : operand->element;
    }
    if (operand->kind != CEL_OBJECT) {
        return reject_type(checker, node, "field selection is not supported by type", operand);
    }
    type = operand->field(operand, node->second_name);
    if (type == NULL) {
        cel_reject(checker->compiler, ERR_INVALID, node->offset, "undefined field '%.*s'",
            TEXT_OF(node->name));
        return DYN;
    }
    return type;
}

static const struct cel_type *element_type(
    struct checker *checker, const struct cel_node *node, const struct cel_type *operand)
{
    const struct cel_type *index = check(checker, node->children[1]);

    if (operand->kind == CEL_DYN) {
        return DYN;
    }
    if (operand->kind != CEL_LIST && operand->kind != CEL_MAP) {
        return reject_type(checker, node, "indexing is not supported by type", operand);
    }
    if (!fits(checker, index, operand->kind == CEL_MAP ? operand->key : cel_type_of(CEL_INT))) {
        return reject_type(checker, node, "found no matching overload for an index of type", index);
    }
    return operand->element;
}

/* Type-check a field selection, has() or an index. A member of an optional is itself optional. */
static const struct cel_type *check_member(struct checker *checker, struct cel_node *node)
{
    const struct cel_type *operand = settle(checker, check(checker, node->children[0])), *type;
    bool is_optional = node->is_optional || operand->kind == CEL_OPTIONAL;

    if (operand->kind == CEL_OPTIONAL) {
        operand = settle(checker, operand->element);
    }
    type = node->kind == CEL_NODE_INDEX ? element_type(checker, node, operand)
                                        : field_type(checker, node, operand);
    if (node->kind == CEL_NODE_HAS) {
        return cel_type_of(CEL_BOOL);
    }
    return is_optional ? wrap(checker, CEL_OPTIONAL, type) : type;
}

static const struct cel_type *resolve_selection(struct checker *checker, struct cel_node *node)
{
    char text[QUALIFIED_NAME_MAX];
    struct bytes name;

    return qualified_name(checker, node, text, &name) ? resolve_global(checker, node, name) : NULL;
}

/* -- Calls ------------------------------------------------------------------------------------- */

/* Consume one type from `signature`. `parameters` caches the type parameters K and V, which are
 * created on first use. */
static const struct cel_type *read_type(
    struct checker *checker, const char **signature, const struct cel_type *parameters[2])
{
    char letter = *(*signature)++;
    enum cel_kind kind = cel_signature_kind(letter);
    const struct cel_type *key;

    if (letter == 'K' || letter == 'V') {
        if (parameters[letter == 'V'] == NULL) {
            parameters[letter == 'V'] = cel_type_parameter(checker->compiler);
        }
        return parameters[letter == 'V'];
    }
    if (kind != CEL_LIST && kind != CEL_MAP && kind != CEL_OPTIONAL) {
        return cel_type_of(kind);
    }
    key = kind == CEL_MAP ? read_type(checker, signature, parameters) : NULL;
    return cel_type_make(checker->compiler, kind, key, read_type(checker, signature, parameters));
}

/* Return the overload's result type, or NULL if the call's argument types do not match it. */
static const struct cel_type *try_overload(
    struct checker *checker, const struct cel_node *node, const struct cel_overload *overload)
{
    const struct cel_type *given[CEL_ARGUMENTS_MAX], *expected[CEL_ARGUMENTS_MAX];
    const struct cel_type *parameters[2] = {0};
    const char *signature = overload->signature;
    size_t count = 0;

    for (; *signature != ':'; count++) {
        CHECK(count < CEL_ARGUMENTS_MAX);
        if (count == node->count) {
            return NULL;
        }
        expected[count] = read_type(checker, &signature, parameters);
        given[count] = node->children[count]->type;
    }
    if (count != node->count || !cel_unify(checker->compiler, given, expected, count)) {
        return NULL;
    }
    signature++;
    return cel_type_resolve(checker->compiler, read_type(checker, &signature, parameters), false);
}

static const struct cel_type *reject_call(struct checker *checker, const struct cel_node *node)
{
    char types[ERROR_TEXT_MAX / 2] = "", text[CEL_TYPE_TEXT_MAX];
    /* Kubernetes writes operators as _>_, !_ and @in. */
    bool is_operator = node->name.size > 0 && strchr("!%&*+-/<=>|", node->name.base[0]) != NULL;
    const char *before = "";
    size_t size = 0;

    if (text_is(node->name, "in")) {
        before = "@";
    } else if (is_operator && node->count > 1) {
        before = "_";
    }
    for (size_t i = 0; i < node->count && size < sizeof types; i++) {
        cel_type_write(cel_type_resolve(checker->compiler, node->children[i]->type, true), text);
        size +=
            (size_t)snprintf(types + size, sizeof types - size, "%s%s", i > 0 ? ", " : "", text);
    }
    cel_reject(checker->compiler, ERR_INVALID, node->offset,
        "found no matching overload for '%s%.*s%s' applied to '(%s)'", before, TEXT_OF(node->name),
        is_operator ? "_" : "", types);
    return DYN;
}

static const struct cel_type *choose_overloads(struct checker *checker, struct cel_node *node)
{
    const struct cel_overload *found[OVERLOADS_MAX];
    size_t count = cel_function_find(node->name, node->is_member, found, OVERLOADS_MAX);
    const struct cel_type *result = NULL;

    if (count == 0) {
        return reject_name(checker, node);
    }
    node->overloads = cel_alloc(&checker->compiler->context, count, sizeof *node->overloads);
    for (size_t i = 0; i < count && node->overloads != NULL; i++) {
        const struct cel_type *type = try_overload(checker, node, found[i]);

        if (type != NULL) {
            node->overloads[node->overloads_count++] = found[i];
            result =
                result == NULL || cel_type_is_same(checker->compiler, result, type) ? type : DYN;
        }
    }
    if (result == NULL) {
        return checker->is_unchecked ? DYN : reject_call(checker, node);
    }
    return result;
}

/* The parser reads `sets.contains(a, b)` as a method call on `sets`. Rewrite such a call as a plain
 * function call if a function has that dotted name. */
static void resolve_namespace(struct checker *checker, struct cel_node *node)
{
    const struct cel_overload *overload;
    char text[QUALIFIED_NAME_MAX];
    struct bytes name;

    if (node->is_member && qualified_name(checker, node, text, &name) &&
        cel_function_find(name, false, &overload, 1) > 0) {
        node->name = bytes_of_string(overload->name);
        node->is_member = false;
        node->children++;
        node->count--;
    }
}

static const struct cel_type *check_call(struct checker *checker, struct cel_node *node)
{
    resolve_namespace(checker, node);
    for (size_t i = 0; i < node->count; i++) {
        check(checker, node->children[i]);
    }
    return choose_overloads(checker, node);
}

/* -- Literals, conditionals and macros --------------------------------------------------------- */

/* The common type of every `stride`-th child from `first` on. */
static const struct cel_type *check_entries(
    struct checker *checker, struct cel_node *node, size_t first, size_t stride)
{
    const struct cel_type *common = NULL;

    for (size_t i = first; i < node->count; i += stride) {
        const struct cel_type *type = check(checker, node->children[i]);

        if (node->children[i]->is_optional_entry) {
            type = unwrap(checker, node->children[i], type);
        }
        if (common == NULL) {
            common = type;
        } else {
            common = fits(checker, common, type) ? cel_type_general(checker->compiler, common, type)
                                                 : DYN;
        }
    }
    return common != NULL ? common : cel_type_parameter(checker->compiler);
}

static const struct cel_type *check_initializer(struct checker *checker, struct cel_node *node)
{
    const struct cel_environment *environment = checker->compiler->environment;
    const struct cel_type *type =
        environment->find_type == NULL ? NULL : environment->find_type(node->name);

    if (type == NULL) {
        cel_reject(checker->compiler, ERR_INVALID, node->offset,
            "undeclared reference to '%.*s' (in container '')", TEXT_OF(node->name));
        return DYN;
    }
    for (size_t i = 0; i < node->count; i += 2) {
        struct cel_node *field = node->children[i], *value = node->children[i + 1];
        const struct cel_type *expected = type->field(type, cel_bytes(field->value));
        const struct cel_type *given = check(checker, value);

        check(checker, field);
        given = value->is_optional_entry ? unwrap(checker, value, given) : given;
        if (expected == NULL) {
            cel_reject(checker->compiler, ERR_INVALID, field->offset, "undefined field '%.*s'",
                TEXT_OF(field->name));
        } else if (!fits(checker, given, expected)) {
            reject_type(checker, value, "the field does not accept a value of type", given);
        }
    }
    return type;
}

static const struct cel_type *check_conditional(struct checker *checker, struct cel_node *node)
{
    const struct cel_type *result = cel_type_parameter(checker->compiler);

    check_condition(checker, node->children[0]);
    for (size_t i = 1; i < node->count; i++) {
        check(checker, node->children[i]);
    }
    if (!fits(checker, node->children[1]->type, result) ||
        !fits(checker, node->children[2]->type, result)) {
        node->name = bytes_of_string("_?_:_");
        return reject_call(checker, node);
    }
    return cel_type_follow(result);
}

static void type_locals(struct checker *checker, struct cel_node *node, struct local locals[2])
{
    const struct cel_type *range = settle(checker, check(checker, node->children[0]));

    if (node->macro == CEL_MACRO_OPT_MAP || node->macro == CEL_MACRO_OPT_FLAT_MAP) {
        locals[0].type = unwrap(checker, node, range);
    } else if (range->kind == CEL_LIST) {
        locals[0].type = node->second_name.size > 0 ? cel_type_of(CEL_INT) : range->element;
        locals[1].type = range->element;
    } else if (range->kind == CEL_MAP && node->macro != CEL_MACRO_SORT_BY) {
        locals[0].type = range->key;
        locals[1].type = range->element;
    } else if (range->kind != CEL_DYN) {
        reject_type(checker, node, "a comprehension cannot range over type", range);
    }
}

static const struct cel_type *check_body(
    struct checker *checker, struct cel_node *node, const struct cel_type *first)
{
    struct cel_node *body = node->children[node->count - 1];
    const struct cel_type *type;

    if (node->count == 3) {
        check_condition(checker, node->children[1]);
    }
    if (node->macro <= CEL_MACRO_FILTER) {
        check_condition(checker, body);
        return node->macro == CEL_MACRO_FILTER ? wrap(checker, CEL_LIST, first)
                                               : cel_type_of(CEL_BOOL);
    }
    type = check(checker, body);
    switch (node->macro) {
    case CEL_MACRO_TO_LIST:
        return wrap(checker, CEL_LIST, type);
    case CEL_MACRO_TO_MAP:
        return cel_type_make(checker->compiler, CEL_MAP, first, type);
    case CEL_MACRO_TO_ENTRIES:
        return fits(checker, type, cel_type_of(CEL_MAP))
                   ? type
                   : reject_type(checker, body, "expected a map but found", type);
    case CEL_MACRO_SORT_BY:
        type = settle(checker, type);
        return type->kind == CEL_DYN || cel_kind_is_ordered(type->kind)
                   ? wrap(checker, CEL_LIST, first)
                   : reject_type(checker, body, "cannot sort by type", type);
    case CEL_MACRO_OPT_MAP:
        return wrap(checker, CEL_OPTIONAL, type);
    default:
        return wrap(checker, CEL_OPTIONAL, unwrap(checker, body, type));
    }
}

static const struct cel_type *check_macro(struct checker *checker, struct cel_node *node)
{
    struct cel_program *program = checker->compiler->program;
    uint32_t slot = checker->locals == NULL ? 0 : checker->locals->slot + 1;
    struct local locals[2] = {
        {node->name, DYN, slot, checker->locals}, {node->second_name, DYN, slot + 1, &locals[0]}};
    const struct cel_type *type;

    type_locals(checker, node, locals);
    node->slot = slot;
    program->locals_count = slot + 2 > program->locals_count ? slot + 2 : program->locals_count;
    checker->locals = &locals[1];
    type = check_body(checker, node, locals[0].type);
    checker->locals = locals[0].outer;
    return type;
}

static const struct cel_type *infer(struct checker *checker, struct cel_node *node)
{
    const struct cel_type *type;

    switch (node->kind) {
    case CEL_NODE_LITERAL:
        return cel_type_of(node->value.kind);
    case CEL_NODE_NAME:
        return check_name(checker, node);
    case CEL_NODE_SELECT:
        type = resolve_selection(checker, node);
        return type != NULL ? type : check_member(checker, node);
    case CEL_NODE_HAS:
        if (resolve_selection(checker, node) == NULL) {
            return check_member(checker, node);
        }
        /* The argument of has() is a variable with a dotted name, so the result is always true. */
        node->kind = CEL_NODE_LITERAL;
        node->value = cel_bool(true);
        return cel_type_of(CEL_BOOL);
    case CEL_NODE_CALL:
        return check_call(checker, node);
    case CEL_NODE_LIST:
        return wrap(checker, CEL_LIST, check_entries(checker, node, 0, 1));
    case CEL_NODE_MAP:
        if (node->is_initializer) {
            return check_initializer(checker, node);
        }
        type = check_entries(checker, node, 0, 2);
        return cel_type_make(checker->compiler, CEL_MAP, type, check_entries(checker, node, 1, 2));
    case CEL_NODE_AND:
    case CEL_NODE_OR:
        for (size_t i = 0; i < node->count; i++) {
            check_condition(checker, node->children[i]);
        }
        return cel_type_of(CEL_BOOL);
    case CEL_NODE_CONDITIONAL:
        return check_conditional(checker, node);
    case CEL_NODE_MACRO:
        return check_macro(checker, node);
    default:
        return check_member(checker, node);
    }
}

static const struct cel_type *check(struct checker *checker, struct cel_node *node)
{
    const struct cel_type *type = cel_has_failed(checker->compiler) ? DYN : infer(checker, node);

    node->type = checker->is_unchecked ? DYN : type;
    return node->type;
}

static void finish_types(struct cel_compiler *compiler, struct cel_node *node)
{
    if (cel_has_failed(compiler)) {
        return;
    }
    node->type = cel_type_resolve(compiler, node->type, true);
    for (size_t i = 0; i < node->count; i++) {
        finish_types(compiler, node->children[i]);
    }
}

void cel_check_types(struct cel_compiler *compiler)
{
    struct checker checker = {
        .compiler = compiler, .is_unchecked = compiler->environment->is_unchecked};

    check(&checker, compiler->program->root);
    finish_types(compiler, compiler->program->root);
}
