/* SPDX-License-Identifier: Apache-2.0 */
/* Type inference: unification with dyn, which fits every type. */
#include "cel/cel_impl.h"

struct parameter {
    struct cel_type type;           /* Its `context` is this struct. */
    const struct cel_type *binding; /* NULL while unbound. */
};

/* A binding that is undone if the unification fails. */
struct undo {
    struct parameter *parameter;
    const struct cel_type *binding;
    struct undo *next;
};

struct unifier {
    struct cel_compiler *compiler;
    struct undo *undo;
};

static bool may_descend(struct cel_compiler *compiler, unsigned depth)
{
    if (depth > CEL_DEPTH_MAX) {
        cel_abort(&compiler->context, ERR_TOO_DEEP, "type nesting limit exceeded");
    }
    return cel_step(&compiler->context, 1);
}

const struct cel_type *cel_type_make(struct cel_compiler *compiler, enum cel_kind kind,
    const struct cel_type *key, const struct cel_type *element)
{
    struct cel_type *type = cel_alloc(&compiler->context, 1, sizeof *type);

    if (type == NULL) {
        return cel_type_of(CEL_DYN);
    }
    *type =
        (struct cel_type){.kind = kind, .size_max = CEL_UNBOUNDED, .key = key, .element = element};
    return type;
}

const struct cel_type *cel_type_parameter(struct cel_compiler *compiler)
{
    struct parameter *parameter = cel_alloc(&compiler->context, 1, sizeof *parameter);

    if (parameter == NULL) {
        return cel_type_of(CEL_DYN);
    }
    *parameter = (struct parameter){.type = {.kind = CEL_PARAMETER, .context = parameter}};
    return &parameter->type;
}

static const struct cel_type *binding_of(const struct cel_type *type)
{
    return type->kind == CEL_PARAMETER ? ((const struct parameter *)type->context)->binding : NULL;
}

const struct cel_type *cel_type_follow(const struct cel_type *type)
{
    while (binding_of(type) != NULL) {
        type = binding_of(type);
    }
    return type;
}

static const struct cel_type *resolve(
    struct cel_compiler *compiler, const struct cel_type *type, bool is_final, unsigned depth)
{
    const struct cel_type *key, *element;

    type = cel_type_follow(type);
    if (!may_descend(compiler, depth) || (is_final && type->kind == CEL_PARAMETER)) {
        return cel_type_of(CEL_DYN);
    }
    if (type->element == NULL) {
        return type;
    }
    key = type->key == NULL ? NULL : resolve(compiler, type->key, is_final, depth + 1);
    element = resolve(compiler, type->element, is_final, depth + 1);
    if (key == type->key && element == type->element) {
        return type;
    }
    return cel_type_make(compiler, type->kind, key, element);
}

const struct cel_type *cel_type_resolve(
    struct cel_compiler *compiler, const struct cel_type *type, bool is_final)
{
    return resolve(compiler, type, is_final, 0);
}

enum relation { SAME, AS_GENERAL, CONTAINS };

/* Test `relation`: `a` equals `b`, is at least as general as `b`, or contains the parameter `b`. */
static bool relates(struct cel_compiler *compiler, const struct cel_type *a, enum relation relation,
    const struct cel_type *b, unsigned depth)
{
    if (relation == CONTAINS) {
        while (a != b && binding_of(a) != NULL) {
            a = binding_of(a);
        }
        return a == b ||
               (may_descend(compiler, depth) && a->element != NULL &&
                   ((a->key != NULL && relates(compiler, a->key, relation, b, depth + 1)) ||
                       relates(compiler, a->element, relation, b, depth + 1)));
    }
    a = cel_type_follow(a);
    b = cel_type_follow(b);
    if (a == b || (relation == AS_GENERAL && (a->kind == CEL_DYN || a->kind == CEL_PARAMETER))) {
        return true;
    }
    if (!may_descend(compiler, depth) || a->kind != b->kind || a->kind >= CEL_OBJECT) {
        return false;
    }
    return (a->key == NULL || relates(compiler, a->key, relation, b->key, depth + 1)) &&
           (a->element == NULL || relates(compiler, a->element, relation, b->element, depth + 1));
}

const struct cel_type *cel_type_general(
    struct cel_compiler *compiler, const struct cel_type *a, const struct cel_type *b)
{
    return cel_type_follow(b)->kind == CEL_NULL || relates(compiler, a, AS_GENERAL, b, 0) ? a : b;
}

bool cel_type_is_same(
    struct cel_compiler *compiler, const struct cel_type *a, const struct cel_type *b)
{
    return relates(compiler, a, SAME, b, 0);
}

static bool set_binding(
    struct unifier *unifier, const struct cel_type *type, const struct cel_type *binding)
{
    struct parameter *parameter = type->context;
    struct undo *undo;

    if (relates(unifier->compiler, binding, CONTAINS, type, 0)) {
        return false;
    }
    undo = cel_alloc(&unifier->compiler->context, 1, sizeof *undo);
    if (undo == NULL) {
        return false;
    }
    *undo = (struct undo){parameter, parameter->binding, unifier->undo};
    unifier->undo = undo;
    parameter->binding = binding;
    return true;
}

static bool unify(
    struct unifier *unifier, const struct cel_type *a, const struct cel_type *b, unsigned depth);

/* Unify a type parameter with `other`. If it is already bound, rebind it to the more general of the
 * two types. */
static bool unify_parameter(struct unifier *unifier, const struct cel_type *parameter,
    const struct cel_type *other, unsigned depth)
{
    const struct cel_type *bound = binding_of(parameter), *general;

    if (bound == NULL) {
        return set_binding(unifier, parameter, cel_type_follow(other));
    }
    if (!unify(unifier, other, bound, depth + 1)) {
        return false;
    }
    general = cel_type_general(unifier->compiler, bound, other);
    if (general != bound) {
        set_binding(unifier, parameter, cel_type_follow(general));
    }
    return true;
}

/* Primitive types, lists and maps cannot be null. */
static bool is_nullable(const struct cel_type *type)
{
    return type->kind >= CEL_TIMESTAMP || type->kind == CEL_NULL;
}

static bool unify(
    struct unifier *unifier, const struct cel_type *a, const struct cel_type *b, unsigned depth)
{
    if (!may_descend(unifier->compiler, depth)) {
        return false;
    }
    if (cel_type_follow(a) == cel_type_follow(b)) {
        return true;
    }
    if (b->kind == CEL_PARAMETER) {
        return unify_parameter(unifier, b, a, depth);
    }
    if (a->kind == CEL_PARAMETER) {
        return unify_parameter(unifier, a, b, depth);
    }
    if (a->kind == CEL_DYN || b->kind == CEL_DYN) {
        return true;
    }
    if (a->kind == CEL_NULL || b->kind == CEL_NULL) {
        return is_nullable(a) && is_nullable(b);
    }
    if (a->kind != b->kind || a->kind == CEL_OBJECT) {
        return false;
    }
    return (a->key == NULL || unify(unifier, a->key, b->key, depth + 1)) &&
           (a->element == NULL || unify(unifier, a->element, b->element, depth + 1));
}

bool cel_unify(struct cel_compiler *compiler, const struct cel_type *const *given,
    const struct cel_type *const *expected, size_t count)
{
    struct unifier unifier = {.compiler = compiler};
    size_t done = 0;

    while (done < count && unify(&unifier, given[done], expected[done], 0)) {
        done++;
    }
    for (struct undo *undo = unifier.undo; undo != NULL && done < count; undo = undo->next) {
        undo->parameter->binding = undo->binding;
    }
    return done == count;
}
