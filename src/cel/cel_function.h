/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The functions and operators of CEL, as tables of overloads. Private to src/cel.
 *
 * A signature is the argument types, a colon and the result type. Each type is a letter:
 *
 *     b bool    i int       u uint   d double  s string  y bytes   t timestamp  D duration
 *     T type    q quantity  U URL    p IP      c CIDR    f format  v semver     * dyn
 *     A authorizer    P path check    G group check    R resource check    E decision
 *     Lx list of x    Mxy map from x to y    Ox optional x    K, V type parameters
 *
 * Owner    nobody: constants.
 */
#ifndef CEL_CEL_FUNCTION_H
#define CEL_CEL_FUNCTION_H

#include "cel/cel_value.h"
#include "cel/regex/cel_regex.h"

#define CEL_ARGUMENTS_MAX 4
#define CEL_SCALAR_TEXT_MAX 48 /* The longest string() of a number, a time or an address. */

/* The cost formula of a function. a and b are the sizes of its first two arguments. */
enum cel_cost {
    CEL_COST_UNIT,    /* 1 */
    CEL_COST_PASS,    /* 1; the result is an argument or what it wraps. */
    CEL_COST_ELEMENT, /* 1; the result is an element of the list. */
    CEL_COST_APPEND,  /* 1; the result has a + b elements. */
    CEL_COST_SEEK,    /* 1, but the function scans the string. */
    CEL_COST_SCAN,    /* a / 10 */
    CEL_COST_REWRITE, /* a / 5 */
    CEL_COST_COMPARE, /* min(a, b) / 10 */
    CEL_COST_CONCAT,  /* (a + b) / 10 */
    CEL_COST_SEARCH,  /* a / 10 * b / 10 */
    CEL_COST_REGEX,   /* (a + 1) / 10 * b / 4 */
    CEL_COST_LIST,    /* a */
    CEL_COST_MEMBER,  /* b */
    CEL_COST_PAIRS,   /* 1 + a * b */
    CEL_COST_SQUARE,  /* a * a */
    CEL_COST_RANGE    /* The value of the argument. */
};

struct cel_call {
    struct cel_context *context;
    const struct cel_value *arguments; /* Their kinds match the overload's signature. */
    size_t count;
    int variant; /* Copied from the overload. */
    /* The precompiled second argument, if it is a literal pattern. */
    const struct cel_regex *regex;
};

typedef struct cel_value (*cel_function_fn)(const struct cel_call *call);

struct cel_overload {
    const char *name; /* A method's name starts with a dot. */
    const char *signature;
    cel_function_fn run;
    enum cel_cost cost;
    int variant; /* Selects the behaviour if several overloads share one `run` function. */
};

/* Each table ends with an overload without a name. */
extern const struct cel_overload cel_operator_overloads[], cel_conversion_overloads[],
    cel_string_overloads[], cel_format_overloads[], cel_list_overloads[], cel_time_overloads[],
    cel_network_overloads[], cel_url_overloads[], cel_quantity_overloads[], cel_semver_overloads[],
    cel_named_format_overloads[], cel_admission_overloads[];

/* Write up to `count_max` overloads of a function or method; returns how many. */
size_t cel_function_find(
    struct bytes name, bool is_member, const struct cel_overload **out_overloads, size_t count_max);

/* Find the first overload that matches the arguments, charge its cost and call it. No argument may
 * be an error value. */
struct cel_value cel_function_call(
    struct cel_call *call, const struct cel_overload *const *overloads, size_t count);

/* Compile the string `pattern` and charge steps for it. Returns true or an error value; the caller
 * destroys `out_regex` if it is set. */
struct cel_value cel_function_compile_pattern(
    struct cel_context *context, struct cel_value pattern, struct cel_regex **out_regex);

/* Evaluate a cost formula, or add or multiply costs. All results saturate at CEL_UNBOUNDED. */
uint64_t cel_function_cost(enum cel_cost cost, uint64_t a, uint64_t b);
uint64_t cel_cost_add(uint64_t a, uint64_t b);
uint64_t cel_cost_multiply(uint64_t a, uint64_t b);

/* Return the kind that a signature letter stands for; CEL_DYN for a type parameter. */
enum cel_kind cel_signature_kind(char letter);

/* Whether `<` is defined for this kind. */
bool cel_kind_is_ordered(enum cel_kind kind);

/* The following functions are used by several overload tables. */

/* Implements compareTo() (variant 0), isLessThan() (variant -1) and isGreaterThan() (variant 1). */
struct cel_value cel_function_order(const struct cel_call *call);

/* string() of a bool, number, string, timestamp, duration or bytes. */
struct cel_value cel_function_to_string(struct cel_context *context, struct cel_value value);

/* Sort `count` (key, value) pairs by key and return the values as a list. Overwrites `pairs`. */
struct cel_value cel_function_sort(
    struct cel_context *context, struct cel_value *pairs, size_t count);

/* Whether `text` is an absolute URL or an absolute path. */
bool cel_function_is_url(struct bytes text);

#endif
