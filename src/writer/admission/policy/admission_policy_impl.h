/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Inside admission policies. Private to the files admission_policy*.c.
 */
#ifndef WRITER_ADMISSION_POLICY_ADMISSION_POLICY_IMPL_H
#define WRITER_ADMISSION_POLICY_ADMISSION_POLICY_IMPL_H

#include "base/once.h"
#include "writer/admission/dynamic/admission_conditions.h"
#include "writer/admission/dynamic/admission_expression.h"
#include "writer/admission/dynamic/admission_match.h"
#include "writer/admission/policy/admission_policy.h"

/* The lists of expressions in a policy's spec. */
enum policy_part {
    POLICY_VARIABLES,
    POLICY_VALIDATIONS,
    POLICY_MESSAGES,
    POLICY_ANNOTATIONS,
    POLICY_MUTATIONS,
    POLICY_PARTS
};

/* A binding has only a name, a spec and a match. */
struct admission_policy {
    struct object_derived derived;
    struct arena arena;
    struct doc object;
    const struct doc *spec;
    struct bytes name;

    struct admission_match match;
    struct admission_conditions conditions;
    struct admission_expression *expressions[POLICY_PARTS];
    uint32_t counts[POLICY_PARTS];
    enum err problem; /* Why a stored one could not be compiled. It then has only its match. */
};

/* As admission_policy_create(), but only ERR_NO_MEMORY and ERR_TOO_BIG of the copy are returned.
 * Any other error becomes the policy's `problem`. */
MUST_USE enum err admission_policy_create_stored(
    const struct doc *object, struct admission_policy **out_policy);

/* As admission_policy_create(), with the types of `object` and `params`. */
MUST_USE enum err admission_policy_create_typed(const struct doc *object,
    const struct cel_type *object_type, const struct cel_type *params_type,
    struct admission_policy **out_policy);

/* The location of an expression. It points into `storage`. */
const struct location *admission_policy_locate(const struct admission_policy *policy,
    enum policy_part part, uint32_t index, struct location storage[5]);

/* -- admission_policy_dispatch.c
 * ------------------------------------------------------------------------- */

/* One evaluation of a policy: with a binding and a parameter object. */
struct policy_call {
    struct admission_chain *chain;
    const struct admission_policy *policy;
    const struct admission_policy *binding; /* NULL if the policy itself is misconfigured. */
    const struct schema_kind *resource;     /* The version that the policy matched. */
    const struct object *params_object;     /* NULL: there are no parameters. */
    const struct doc *params;
    bool is_mutating;
    enum err (*run)(struct policy_call *call);
    /* The current policy's audit annotations: lists of values by key, or null. */
    struct doc annotations;
};

/* Call `call->run` for each matching policy, binding and parameter object. Returns the first
 * denial, but later validating policies still run so that they can add warnings. */
MUST_USE enum err admission_policy_dispatch(struct policy_call *call);

/* Like admission_policy_dispatch(), but only for `call->policy` and `call->binding`. */
MUST_USE enum err admission_policy_dispatch_one(struct policy_call *call);

/* Whether the policy sees a Secret, as the object or as a parameter. */
bool admission_policy_sees_secret(const struct policy_call *call);

/* Set writing->failure unless a policy has denied the request already. `reason` is a
 * metav1.StatusReason for a validating policy; empty: Invalid. Returns ERR_FORBIDDEN. */
enum err admission_policy_deny(
    const struct policy_call *call, struct bytes reason, struct bytes message);

bool admission_policy_ignores_failures(const struct admission_policy *policy);

/* A new scope for the call's expressions. */
struct admission_scope admission_policy_scope(
    const struct policy_call *call, const struct admission_subject *subject);

#endif
