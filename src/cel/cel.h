/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The Common Expression Language (https://cel.dev) with the libraries that Kubernetes adds.
 *
 * An expression is compiled once, in four passes over one syntax tree: parsing, type checking,
 * checking literals and estimating the cost. The evaluator then walks that tree and reads documents
 * in place. Operators and library functions are tables of overloads (cel_function.h) that the
 * checker, the estimator and the evaluator share. Two counters bound an evaluation: the cost
 * follows Kubernetes' model, and steps count the real work, which that model can underestimate.
 *
 * Properties of objects are escaped as in Kubernetes: `self.x__dash__y` reads "x-y".
 *
 * Owner    the caller owns a program; the types of its variables must outlive it.
 * Thread   any; a program is immutable, and several threads may evaluate it at once.
 * Limit    CEL_SOURCE_MAX code points, CEL_DEPTH_MAX levels of nesting, CEL_PROGRAM_SIZE_MAX bytes
 *          of a compiled program. An evaluation is bounded by its cost limit and its arena.
 * Promise  results, errors and costs depend only on the expression and the values. Maps are
 *          iterated in key order.
 */
#ifndef CEL_CEL_H
#define CEL_CEL_H

#include "base/error.h"
#include "cel/cel_value.h"

#define CEL_SOURCE_MAX 100000
#define CEL_PROGRAM_SIZE_MAX (64u << 20)

/* Kubernetes' limits for one expression. */
#define CEL_ESTIMATED_COST_MAX 10000000
#define CEL_COST_MAX 1000000

struct cel_variable {
    const char *name;
    const struct cel_type *type;
};

struct cel_environment {
    const struct cel_variable *variables;
    size_t count;
    /* The type of the initializer `name{...}`, of kind CEL_OBJECT, or NULL if there is none. Its
     * value is a map. May be NULL. */
    const struct cel_type *(*find_type)(struct bytes name);
    bool has_bindings;     /* The macro cel.bind(name, value, body) is available. */
    bool is_unchecked;     /* Leave type errors and unknown names to the evaluation. */
    bool has_escaped_keys; /* Unescape map keys too, so that `a.x__dash__y` reads the key "x-y". */
    struct meter *meter;   /* Counts the work of compiling. May be NULL. */
};

struct cel_program;

/* Compile `source`, which is copied. The error names line and column. ERR_MALFORMED for a syntax
 * error, ERR_INVALID for a type error or an invalid literal; ERR_TOO_BIG, ERR_TOO_DEEP, ERR_QUOTA
 * at a limit; ERR_CANCELED if the meter is stopped. */
MUST_USE enum err cel_compile(struct bytes source, const struct cel_environment *environment,
    struct cel_program **out_program, struct error *error);

void cel_program_destroy(struct cel_program **program);

/* The type of the result; it lives as long as the program. */
const struct cel_type *cel_program_type(const struct cel_program *program);

/* The estimated worst-case cost for values within the `size_max` of their types, or CEL_UNBOUNDED.
 */
uint64_t cel_program_cost(const struct cel_program *program);

/* The height of the program's syntax tree, which bounds the recursion of an evaluation. */
uint32_t cel_program_depth(const struct cel_program *program);

/* Does the expression read variable `index`? A transition rule is one that reads `oldSelf`. */
bool cel_program_uses(const struct cel_program *program, size_t index);

/* Whether the expression selects this field of variable `index`, as in `a.field`, `a.?field` or
 * `has(a.field)`. */
bool cel_program_selects(const struct cel_program *program, size_t index, const char *field);

struct cel_evaluation {
    /* The value of each variable. A NULL entry means optional.none() if the variable's type is
     * optional, and otherwise leaves the variable unbound. */
    const struct doc *const *values;
    const struct cel_host *host; /* If set, variables are read from it instead of `values`. */
    struct arena *arena;         /* For the result and intermediate values. */
    struct meter *meter;         /* May be NULL. */
    uint64_t cost_max;
    uint64_t cost; /* Set by cel_evaluate(), also if it fails. */
    /* The amount to charge to budgets: `cost`, or the steps taken converted to cost units if that
     * is more. */
    uint64_t work;
};

/* Evaluate the program. The result may point into the program, the values and the arena.
 * ERR_INVALID if the expression yields an error; ERR_QUOTA at the cost or step limit, ERR_TOO_BIG,
 * ERR_TOO_DEEP; ERR_CANCELED if the meter is stopped. */
MUST_USE enum err cel_evaluate(const struct cel_program *program, struct cel_evaluation *evaluation,
    struct cel_value *out_value, struct error *error);

#endif
