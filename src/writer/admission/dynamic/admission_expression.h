/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One CEL expression of a policy or webhook, with the variables that admission gives it.
 *
 * Owner    init/deinit; an expression borrows its source and the arena of its environment.
 * Thread   any; a compiled expression is immutable.
 * Limit    CEL_COST_MAX for each evaluation, and the budget of the scope for all of them.
 */
#ifndef WRITER_ADMISSION_DYNAMIC_ADMISSION_EXPRESSION_H
#define WRITER_ADMISSION_DYNAMIC_ADMISSION_EXPRESSION_H

#include "cel/cel.h"
#include "writer/admission/dynamic/admission_chain.h"

enum admission_result {
    ADMISSION_RESULT_ANY,
    ADMISSION_RESULT_BOOL,
    ADMISSION_RESULT_MESSAGE,    /* A string; the expression has no authorizer. */
    ADMISSION_RESULT_ANNOTATION, /* A string or null. */
    ADMISSION_RESULT_OBJECT,
    ADMISSION_RESULT_PATCH
};

/* The variable declarations that expressions are compiled against. */
struct admission_environment {
    struct arena *arena;
    struct cel_variable *variables;
    size_t count;
    bool has_initializers;
};

struct admission_expression {
    struct bytes source;
    struct cel_program *program; /* NULL if it did not compile. */
    struct bytes failure;        /* The compile error, if `program` is NULL. */
};

/* Declare the standard variables, with room for `variables_max` policy variables. `object` and
 * `params` are their CEL types; `params` is NULL without parameters. ERR_NO_MEMORY. */
MUST_USE enum err admission_environment_init(struct admission_environment *environment,
    const struct cel_type *object, const struct cel_type *params, size_t variables_max,
    struct arena *arena);

/* Let later expressions read `expression` as `variables.NAME`. */
void admission_environment_add(struct admission_environment *environment, struct bytes name,
    const struct admission_expression *expression);

void admission_expression_init(struct admission_expression *expression,
    struct admission_environment *environment, struct bytes source, enum admission_result result);

void admission_expression_deinit(struct admission_expression *expression);

/* Add an issue if the expression is not blank and did not compile. `at` is its field. */
void admission_expression_check(const struct admission_expression *expression,
    const struct location *at, struct issues *issues);

/* The evaluation context of one rule with one binding and parameter object. The caller sets the
 * public fields and zeroes the rest. */
struct admission_scope {
    struct admission_chain *chain;
    const struct admission_subject *subject;
    const struct doc *params; /* May be NULL. */
    /* The policy's compiled variables, in order, and their source in spec.variables. */
    const struct admission_expression *variables;
    const struct doc *variable_list;
    uint64_t budget; /* The cost limit for all expressions in the scope. */
    bool is_over_budget;
    /* Private. */
    struct arena arena;
    struct cel_value *values; /* Cached variable values; CEL_DYN until evaluated. */
    uint64_t spent;
    uint32_t depth;
};

void admission_scope_deinit(struct admission_scope *scope);

/* Evaluate to a boolean, a string or null, which lives as long as the scope. On ERR_INVALID,
 * `out_why` has Kubernetes' error message, in the arena of the writing. */
MUST_USE enum err admission_expression_evaluate(const struct admission_expression *expression,
    struct admission_scope *scope, struct cel_value *out_value, struct bytes *out_why);

/* Like admission_expression_evaluate(), but returns a document in the arena of the writing. */
MUST_USE enum err admission_expression_evaluate_doc(const struct admission_expression *expression,
    struct admission_scope *scope, struct doc *out_doc, struct bytes *out_why);

#endif
