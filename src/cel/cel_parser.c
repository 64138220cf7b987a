/* SPDX-License-Identifier: Apache-2.0 */
/* A recursive descent parser. Every function returns NULL after a failure. */
#include "cel/cel_impl.h"

#include "base/text.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

struct parser {
    struct cel_compiler *compiler;
    struct cel_token token; /* The lookahead token. */
    unsigned depth;
};

static const char *const reserved_words[] = {"as", "break", "const", "continue", "else", "for",
    "function", "if", "import", "let", "loop", "namespace", "package", "return", "var", "void",
    "while"};

/* Binary operators by rising precedence. */
static const char *const operators[][8] = {
    {"||"}, {"&&"}, {"==", "!=", "<", "<=", ">", ">=", "in"}, {"+", "-"}, {"*", "/", "%"}};

static const struct macro {
    const char *name;
    unsigned locals, expressions;
    enum cel_macro macro;
} macros[] = {
    {"all", 1, 1, CEL_MACRO_ALL},
    {"all", 2, 1, CEL_MACRO_ALL},
    {"exists", 1, 1, CEL_MACRO_EXISTS},
    {"exists", 2, 1, CEL_MACRO_EXISTS},
    {"exists_one", 1, 1, CEL_MACRO_EXISTS_ONE},
    {"exists_one", 2, 1, CEL_MACRO_EXISTS_ONE},
    {"existsOne", 2, 1, CEL_MACRO_EXISTS_ONE},
    {"filter", 1, 1, CEL_MACRO_FILTER},
    {"map", 1, 1, CEL_MACRO_TO_LIST},
    {"map", 1, 2, CEL_MACRO_TO_LIST},
    {"transformList", 2, 1, CEL_MACRO_TO_LIST},
    {"transformList", 2, 2, CEL_MACRO_TO_LIST},
    {"transformMap", 2, 1, CEL_MACRO_TO_MAP},
    {"transformMap", 2, 2, CEL_MACRO_TO_MAP},
    {"transformMapEntry", 2, 1, CEL_MACRO_TO_ENTRIES},
    {"transformMapEntry", 2, 2, CEL_MACRO_TO_ENTRIES},
    {"sortBy", 1, 1, CEL_MACRO_SORT_BY},
    {"optMap", 1, 1, CEL_MACRO_OPT_MAP},
    {"optFlatMap", 1, 1, CEL_MACRO_OPT_FLAT_MAP},
};

static void advance(struct parser *parser)
{
    parser->token =
        cel_read_token(parser->compiler, parser->token.offset + parser->token.text.size);
}

static bool is_at(const struct parser *parser, const char *symbol)
{
    return parser->token.kind == CEL_TOKEN_SYMBOL && text_is(parser->token.text, symbol) &&
           !cel_has_failed(parser->compiler);
}

static bool take(struct parser *parser, const char *symbol)
{
    if (!is_at(parser, symbol)) {
        return false;
    }
    advance(parser);
    return true;
}

static struct cel_node *reject(struct parser *parser, size_t offset, const char *what)
{
    cel_reject(parser->compiler, ERR_MALFORMED, offset, "Syntax error: %s", what);
    return NULL;
}

static bool expect(struct parser *parser, const char *symbol)
{
    if (!take(parser, symbol)) {
        cel_reject(parser->compiler, ERR_MALFORMED, parser->token.offset,
            "Syntax error: expected '%s'", symbol);
    }
    return !cel_has_failed(parser->compiler);
}

static struct cel_node *reject_depth(struct parser *parser)
{
    cel_reject(parser->compiler, ERR_TOO_DEEP, parser->token.offset,
        "expression recursion limit exceeded: %d", CEL_DEPTH_MAX);
    return NULL;
}

/* Allocate a node with the offset and text of the lookahead token. */
static struct cel_node *make(struct parser *parser, enum cel_node_kind kind)
{
    struct cel_node *node = cel_alloc(&parser->compiler->context, 1, sizeof *node);

    if (node != NULL) {
        *node = (struct cel_node){
            .kind = kind, .offset = parser->token.offset, .name = parser->token.text};
    }
    return node;
}

/* Append `child` to `node` and return `node`. The array of children doubles whenever their count is
 * a power of two. */
static struct cel_node *add(struct parser *parser, struct cel_node *node, struct cel_node *child)
{
    if (node == NULL || child == NULL) {
        return NULL;
    }
    if (child->height >= CEL_DEPTH_MAX) {
        return reject_depth(parser);
    }
    if (node->count != 1 && (node->count & (node->count - 1)) == 0) {
        struct cel_node **children = cel_alloc(
            &parser->compiler->context, node->count == 0 ? 2 : 2 * node->count, sizeof *children);

        if (children == NULL) {
            return NULL;
        }
        for (size_t i = 0; i < node->count; i++) {
            children[i] = node->children[i];
        }
        node->children = children;
    }
    node->children[node->count++] = child;
    node->height = child->height >= node->height ? child->height + 1 : node->height;
    return node;
}

static bool is_reserved(struct bytes word)
{
    for (size_t i = 0; i < COUNT(reserved_words); i++) {
        if (text_is(word, reserved_words[i])) {
            return true;
        }
    }
    return false;
}

/* Undo Kubernetes' escaping of property names. */
static struct bytes unescape(struct parser *parser, struct bytes name)
{
    static const char *const escapes[][2] = {
        {"__underscores__", "__"}, {"__dot__", "."}, {"__dash__", "-"}, {"__slash__", "/"}};
    uint8_t *text = cel_alloc(&parser->compiler->context, name.size, 1);
    size_t size = 0;

    if (name.size > 4 && text_begins(name, "__") &&
        memcmp(name.base + name.size - 2, "__", 2) == 0) {
        struct bytes word = bytes_of(name.base + 2, name.size - 4);

        if (is_reserved(word) || text_is(word, "true") || text_is(word, "false") ||
            text_is(word, "null") || text_is(word, "in")) {
            return word;
        }
    }
    while (name.size > 0 && text != NULL) {
        struct bytes part = bytes_of(name.base, 1);
        size_t used = 1;

        for (size_t i = 0; i < COUNT(escapes); i++) {
            if (text_begins(name, escapes[i][0])) {
                part = bytes_of_string(escapes[i][1]);
                used = strlen(escapes[i][0]);
            }
        }
        memcpy(text + size, part.base, part.size);
        size += part.size;
        name = bytes_of(name.base + used, name.size - used);
    }
    return bytes_of(text, size);
}

static struct cel_node *parse_expression(struct parser *parser);

static struct cel_node *make_macro(
    struct parser *parser, struct cel_node *call, const struct macro *macro)
{
    for (size_t i = 1; i <= macro->locals; i++) {
        if (call->children[i]->kind != CEL_NODE_NAME || call->children[i]->is_absolute) {
            return reject(parser, call->children[i]->offset, "argument must be a simple name");
        }
    }
    call->kind = CEL_NODE_MACRO;
    call->macro = macro->macro;
    call->name = call->children[1]->name;
    if (macro->locals == 2) {
        call->second_name = call->children[2]->name;
    }
    if (bytes_are_equal(call->name, call->second_name)) {
        return reject(parser, call->children[2]->offset, "duplicate variable name");
    }
    call->count -= macro->locals;
    for (size_t i = 1; i < call->count; i++) {
        call->children[i] = call->children[i + macro->locals];
    }
    return call;
}

static struct cel_node *make_call(
    struct parser *parser, const char *name, struct cel_node *receiver)
{
    struct cel_node *call = make(parser, CEL_NODE_CALL);

    if (call != NULL) {
        call->name = bytes_of_string(name);
        call->is_member = true;
    }
    return add(parser, call, receiver);
}

static struct cel_node *expand_macro(struct parser *parser, struct cel_node *call);

/* cel.bind(name, value, body) is optional.of(value).optMap(name, body).value(). */
static struct cel_node *expand_binding(struct parser *parser, struct cel_node *call)
{
    struct cel_node *node;

    call->children[0]->name = bytes_of_string("optional");
    node = add(parser, make_call(parser, "of", call->children[0]), call->children[2]);
    node = add(parser, make_call(parser, "optMap", node), call->children[1]);
    node = add(parser, node, call->children[3]);
    return node == NULL ? NULL : make_call(parser, "value", expand_macro(parser, node));
}

static struct cel_node *expand_macro(struct parser *parser, struct cel_node *call)
{
    if (!call->is_member && call->count == 1 && text_is(call->name, "has")) {
        struct cel_node *field = call->children[0];

        if (field->kind != CEL_NODE_SELECT || field->is_optional) {
            return reject(parser, field->offset, "invalid argument to has() macro");
        }
        field->kind = CEL_NODE_HAS;
        return field;
    }
    if (parser->compiler->environment->has_bindings && call->is_member && call->count == 4 &&
        text_is(call->name, "bind") && call->children[0]->kind == CEL_NODE_NAME &&
        text_is(call->children[0]->name, "cel")) {
        return expand_binding(parser, call);
    }
    for (size_t i = 0; i < COUNT(macros) && call->is_member; i++) {
        if (call->count == 1 + macros[i].locals + macros[i].expressions &&
            text_is(call->name, macros[i].name)) {
            return make_macro(parser, call, &macros[i]);
        }
    }
    return call;
}

/* Parse the arguments of a call. The opening parenthesis has already been consumed. */
static struct cel_node *parse_arguments(struct parser *parser, struct cel_node *call)
{
    call->kind = CEL_NODE_CALL;
    if (!is_at(parser, ")")) {
        do {
            call = add(parser, call, parse_expression(parser));
        } while (take(parser, ","));
    }
    return expect(parser, ")") ? expand_macro(parser, call) : NULL;
}

static struct cel_node *parse_container(struct parser *parser, enum cel_node_kind kind)
{
    const char *end = kind == CEL_NODE_LIST ? "]" : "}";
    struct cel_node *node = make(parser, kind);

    advance(parser);
    while (node != NULL && !is_at(parser, end)) {
        bool is_optional = take(parser, "?");

        node = add(parser, node, parse_expression(parser));
        if (kind == CEL_NODE_MAP && expect(parser, ":")) {
            node = add(parser, node, parse_expression(parser));
        }
        if (node != NULL) {
            node->children[node->count - 1]->is_optional_entry = is_optional;
        }
        if (!take(parser, ",")) {
            break;
        }
    }
    return expect(parser, end) ? node : NULL;
}

static struct cel_node *parse_literal(struct parser *parser, bool is_negative)
{
    struct cel_node *node = make(parser, CEL_NODE_LITERAL);
    struct cel_value value = parser->token.value;

    if (value.kind == CEL_INT && value.natural > (uint64_t)INT64_MAX + is_negative) {
        return reject(parser, parser->token.offset, "invalid int literal");
    }
    if (is_negative) {
        value =
            value.kind == CEL_INT ? cel_int((int64_t)-value.natural) : cel_double(-value.number);
    }
    if (node != NULL) {
        node->value = value;
    }
    advance(parser);
    return node;
}

static struct cel_node *parse_primary(struct parser *parser)
{
    struct cel_node *node;
    bool is_absolute;

    if (parser->token.kind == CEL_TOKEN_LITERAL) {
        return parse_literal(parser, false);
    }
    if (is_at(parser, "[") || is_at(parser, "{")) {
        return parse_container(parser, is_at(parser, "[") ? CEL_NODE_LIST : CEL_NODE_MAP);
    }
    if (take(parser, "(")) {
        node = parse_expression(parser);
        return expect(parser, ")") ? node : NULL;
    }
    is_absolute = take(parser, ".");
    if (parser->token.kind != CEL_TOKEN_NAME) {
        return reject(parser, parser->token.offset, "expected an expression");
    }
    if (is_reserved(parser->token.text)) {
        return reject(parser, parser->token.offset, "reserved identifier");
    }
    node = make(parser, CEL_NODE_NAME);
    if (node == NULL) {
        return NULL;
    }
    node->is_absolute = is_absolute;
    advance(parser);
    return take(parser, "(") ? parse_arguments(parser, node) : node;
}

/* Parse a field selection or method call. The dot, at `offset`, has already been consumed. */
static struct cel_node *parse_selection(
    struct parser *parser, struct cel_node *operand, uint32_t offset)
{
    bool is_optional = take(parser, "?");
    struct cel_node *node;

    if (parser->token.kind != CEL_TOKEN_NAME) {
        return reject(parser, parser->token.offset, "expected a field name");
    }
    node = add(parser, make(parser, CEL_NODE_SELECT), operand);
    if (node == NULL) {
        return NULL;
    }
    advance(parser);
    if (!is_optional && take(parser, "(")) {
        node->is_member = true;
        return parse_arguments(parser, node);
    }
    node->offset = offset;
    node->is_optional = is_optional;
    node->second_name = unescape(parser, node->name);
    if (parser->compiler->environment->has_escaped_keys) {
        node->name = node->second_name;
    }
    return node;
}

/* Return the dotted name that `node` represents; empty if it is not a name. */
static struct bytes type_name(struct parser *parser, const struct cel_node *node)
{
    struct bytes outer;

    if (node->kind == CEL_NODE_NAME) {
        return node->name;
    }
    if (node->kind != CEL_NODE_SELECT || node->is_optional) {
        return bytes_of(NULL, 0);
    }
    outer = type_name(parser, node->children[0]);
    if (outer.size == 0 || !cel_step(&parser->compiler->context, outer.size + node->name.size)) {
        return bytes_of(NULL, 0);
    }
    return text_format(
        parser->compiler->context.arena, "%.*s.%.*s", TEXT_OF(outer), TEXT_OF(node->name));
}

/* Parse an object initializer, `Type{field: value}`. The next token is the opening brace. */
static struct cel_node *parse_initializer(struct parser *parser, const struct cel_node *type)
{
    struct cel_node *node = make(parser, CEL_NODE_MAP);

    if (node == NULL) {
        return NULL;
    }
    node->is_initializer = true;
    node->name = type_name(parser, type);
    if (node->name.size == 0) {
        return reject(parser, parser->token.offset, "unexpected input after the expression");
    }
    advance(parser);
    while (node != NULL && !is_at(parser, "}")) {
        bool is_optional = take(parser, "?");
        struct cel_node *field = make(parser, CEL_NODE_LITERAL);

        if (field == NULL || parser->token.kind != CEL_TOKEN_NAME) {
            return reject(parser, parser->token.offset, "expected a field name");
        }
        field->value = cel_text(CEL_STRING, unescape(parser, field->name));
        advance(parser);
        node = add(parser, node, field);
        node = expect(parser, ":") ? add(parser, node, parse_expression(parser)) : NULL;
        if (node != NULL) {
            node->children[node->count - 1]->is_optional_entry = is_optional;
        }
        if (!take(parser, ",")) {
            break;
        }
    }
    return expect(parser, "}") ? node : NULL;
}

static struct cel_node *parse_suffixes(struct parser *parser, struct cel_node *node)
{
    while (node != NULL) {
        uint32_t offset = parser->token.offset;

        if (take(parser, ".")) {
            node = parse_selection(parser, node, offset);
            continue;
        }
        if (is_at(parser, "{")) {
            node = parse_initializer(parser, node);
            continue;
        }
        if (!is_at(parser, "[")) {
            break;
        }
        node = add(parser, make(parser, CEL_NODE_INDEX), node);
        advance(parser);
        if (node != NULL) {
            node->is_optional = take(parser, "?");
            node = add(parser, node, parse_expression(parser));
        }
        node = expect(parser, "]") ? node : NULL;
    }
    return node;
}

/* Pairs of the same operator cancel out. */
static struct cel_node *parse_unary(struct parser *parser)
{
    const char *symbol = is_at(parser, "!") ? "!" : "-";
    struct cel_node *call = is_at(parser, symbol) ? make(parser, CEL_NODE_CALL) : NULL, *operand;
    size_t count = 0;
    uint8_t kind;

    while (take(parser, symbol)) {
        count++;
    }
    kind = parser->token.value.kind;
    if (count % 2 == 1 && symbol[0] == '-' && (kind == CEL_INT || kind == CEL_DOUBLE)) {
        return parse_suffixes(parser, parse_literal(parser, true));
    }
    operand = parse_suffixes(parser, parse_primary(parser));
    return count % 2 == 1 ? add(parser, call, operand) : operand;
}

/* The precedence of the next token, or -1 if it is not a binary operator. */
static int precedence_of(const struct parser *parser)
{
    for (size_t level = 0; level < COUNT(operators); level++) {
        for (size_t i = 0; operators[level][i] != NULL; i++) {
            if (is_at(parser, operators[level][i])) {
                return (int)level;
            }
        }
    }
    return -1;
}

/* A chain of && or of || becomes one node, so that its length does not count as depth. */
static struct cel_node *parse_binary(struct parser *parser, int level_min)
{
    static const enum cel_node_kind kinds[COUNT(operators)] = {
        CEL_NODE_OR, CEL_NODE_AND, CEL_NODE_CALL, CEL_NODE_CALL, CEL_NODE_CALL};
    struct cel_node *node = parse_unary(parser);

    for (int level; node != NULL && (level = precedence_of(parser)) >= level_min;) {
        if (kinds[level] == CEL_NODE_CALL || node->kind != kinds[level]) {
            node = add(parser, make(parser, kinds[level]), node);
        }
        advance(parser);
        node = add(parser, node, parse_binary(parser, level + 1));
    }
    return node;
}

static struct cel_node *parse_expression(struct parser *parser)
{
    struct cel_node *node;

    if (parser->depth > CEL_DEPTH_MAX) {
        return reject_depth(parser);
    }
    parser->depth++;
    node = parse_binary(parser, 0);
    if (is_at(parser, "?")) {
        node = add(parser, make(parser, CEL_NODE_CONDITIONAL), node);
        advance(parser);
        node = add(parser, node, parse_binary(parser, 0));
        node = expect(parser, ":") ? add(parser, node, parse_expression(parser)) : NULL;
    }
    parser->depth--;
    return node;
}

void cel_build_tree(struct cel_compiler *compiler)
{
    struct parser parser = {.compiler = compiler};

    advance(&parser);
    compiler->program->root = parse_expression(&parser);
    if (parser.token.kind != CEL_TOKEN_END) {
        reject(&parser, parser.token.offset, "unexpected input after the expression");
    }
}
