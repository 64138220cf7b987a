/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The syntax tree, and the passes over it. Private to src/cel.
 *
 * Limit    no tree is higher than CEL_DEPTH_MAX, which bounds the recursion of every pass.
 */
#ifndef CEL_CEL_IMPL_H
#define CEL_CEL_IMPL_H

#include "cel/cel.h"
#include "cel/cel_function.h"

enum cel_node_kind {
    CEL_NODE_LITERAL,
    CEL_NODE_NAME, /* An identifier. The checker resolves it to a literal, variable or local. */
    CEL_NODE_VARIABLE,
    CEL_NODE_LOCAL,
    CEL_NODE_SELECT,
    CEL_NODE_HAS,
    CEL_NODE_INDEX,
    CEL_NODE_CALL, /* Also operators. The receiver is the first child. */
    CEL_NODE_LIST,
    CEL_NODE_MAP, /* The children alternate between keys and values. */
    CEL_NODE_AND, /* Two or more children. */
    CEL_NODE_OR,
    CEL_NODE_CONDITIONAL,
    CEL_NODE_MACRO /* The children are the iterated value, an optional filter, and the body. */
};

/* The order matters: predicates, then macros that build a container, then those of optionals. */
enum cel_macro {
    CEL_MACRO_ALL,
    CEL_MACRO_EXISTS,
    CEL_MACRO_EXISTS_ONE,
    CEL_MACRO_FILTER,
    CEL_MACRO_TO_LIST,
    CEL_MACRO_TO_MAP,
    CEL_MACRO_TO_ENTRIES,
    CEL_MACRO_SORT_BY,
    CEL_MACRO_OPT_MAP,
    CEL_MACRO_OPT_FLAT_MAP
};

/* The costs of building a list and a map. */
#define CEL_LIST_COST 10
#define CEL_MAP_COST 30

/* The cost of one iteration without its expressions; higher if it adds an element to the result. */
static inline uint64_t cel_iteration_cost(enum cel_macro macro, bool is_adding)
{
    switch (macro) {
    case CEL_MACRO_ALL:
        return 3;
    case CEL_MACRO_EXISTS:
        return 4;
    case CEL_MACRO_FILTER:
    case CEL_MACRO_TO_LIST:
    case CEL_MACRO_SORT_BY:
        return is_adding ? CEL_LIST_COST + 2 : 1;
    default:
        return 1;
    }
}

struct cel_node {
    enum cel_node_kind kind;
    enum cel_macro macro;
    uint32_t offset; /* Byte offset in the source. */
    uint32_t height;
    uint32_t count; /* Number of children. */
    uint32_t slot;  /* Index of the variable, the local, or a macro's first local. */
    uint32_t overloads_count;
    bool is_member;         /* a.f() */
    bool is_initializer;    /* T{a: b}: a map with literal keys, whose `name` is T. */
    bool is_absolute;       /* .a */
    bool is_optional;       /* a.?b, a[?b] */
    bool is_optional_entry; /* [?a], {?b: a}: set on the element or value. */
    struct cel_node **children;
    struct bytes name;        /* Names a variable, field, function or a macro's first local. */
    struct bytes second_name; /* A macro's second local, or a field's unescaped name. */
    struct cel_value value;   /* A literal's value. */
    const struct cel_type *type;
    const struct cel_overload **overloads; /* Candidates that match the argument types. */
    struct cel_regex *regex;               /* A literal pattern, compiled. */
    struct cel_node *next_with_regex;
};

struct cel_program {
    struct arena arena;
    struct cel_node *root;
    struct cel_node *first_with_regex;
    const struct cel_type **variable_types; /* NULL for variables that are not read. */
    size_t variables_count;
    size_t locals_count;
    uint64_t cost;
};

/* The state that the passes share. After the first failure, they return without further work. */
struct cel_compiler {
    struct cel_program *program;
    const struct cel_environment *environment;
    struct bytes source;
    struct cel_context context; /* Its `failure` is also set for errors in the source. */
    struct error *error;
};

static inline bool cel_has_failed(const struct cel_compiler *compiler)
{
    return compiler->context.failure != ERR_OK;
}

/* -- cel_lexer.c ------------------------------------------------------------------------------- */

enum cel_token_kind { CEL_TOKEN_END, CEL_TOKEN_LITERAL, CEL_TOKEN_NAME, CEL_TOKEN_SYMBOL };

struct cel_token {
    enum cel_token_kind kind;
    uint32_t offset;
    struct bytes text;
    /* A literal's value. An int is stored in `natural`, and its range is not yet checked. */
    struct cel_value value;
};

/* Record an error at `offset` of the source, unless there is one already. */
__attribute__((format(printf, 4, 5))) void cel_reject(
    struct cel_compiler *compiler, enum err code, size_t offset, const char *format, ...);

/* Return the first token at or after `offset`, or the end-of-input token after a failure. */
struct cel_token cel_read_token(struct cel_compiler *compiler, size_t offset);

/* -- cel_unify.c ------------------------------------------------------------------------------- */

/* Once compilation has failed, the functions of this section return dyn or false. */

/* A list, map or optional; `key` is NULL except for a map. */
const struct cel_type *cel_type_make(struct cel_compiler *compiler, enum cel_kind kind,
    const struct cel_type *key, const struct cel_type *element);

/* A new type parameter, which unification binds. */
const struct cel_type *cel_type_parameter(struct cel_compiler *compiler);

/* Follow the bindings of `type` itself, not those of its elements. */
const struct cel_type *cel_type_follow(const struct cel_type *type);

/* Replace all bound parameters; if `is_final`, also the unbound ones, by dyn. */
const struct cel_type *cel_type_resolve(
    struct cel_compiler *compiler, const struct cel_type *type, bool is_final);

/* Whether each given type is assignable to the expected one. Binds parameters only if all are. */
bool cel_unify(struct cel_compiler *compiler, const struct cel_type *const *given,
    const struct cel_type *const *expected, size_t count);

/* The more general of two types that unify. */
const struct cel_type *cel_type_general(
    struct cel_compiler *compiler, const struct cel_type *a, const struct cel_type *b);

bool cel_type_is_same(
    struct cel_compiler *compiler, const struct cel_type *a, const struct cel_type *b);

/* -- The passes, in order ---------------------------------------------------------------------- */

void cel_build_tree(struct cel_compiler *compiler);
void cel_check_types(struct cel_compiler *compiler);
void cel_check_literals(struct cel_compiler *compiler);
void cel_estimate_cost(struct cel_compiler *compiler);

#endif
