/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ValidatingAdmissionPolicies and MutatingAdmissionPolicies with their bindings. Errors are as in
 * admission_chain.h.
 *
 * Owner    the compiled form of a stored policy or binding is cached with its object.
 * Thread   any but the core thread; compiled forms are immutable.
 * Limit    ADMISSION_POLICY_EXPRESSIONS_MAX expressions in a policy. They may cost
 *          ADMISSION_POLICY_COST_MAX per binding and parameter object.
 */
#ifndef WRITER_ADMISSION_POLICY_ADMISSION_POLICY_H
#define WRITER_ADMISSION_POLICY_ADMISSION_POLICY_H

#include "writer/admission/admission_rules.h"
#include "writer/admission/dynamic/admission_chain.h"

#define ADMISSION_POLICY_EXPRESSIONS_MAX 2048
#define ADMISSION_POLICY_COST_MAX 10000000

/* The audit annotation of a validation that failed. */
#define ADMISSION_POLICY_FAILURE_KEY "validation.policy.admission.k8s.io/validation_failure"

/* A compiled policy or binding. */
struct admission_policy;

/* Compile `object`, a decoded policy or binding with its defaults, which is copied.
 * An expression that does not compile fails when it is evaluated. ERR_INVALID for an invalid
 * selector, ERR_TOO_MANY, ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err admission_policy_create(
    const struct doc *object, struct admission_policy **out_policy);

void admission_policy_destroy(struct admission_policy **policy);

/* Whether the policy has a rule for a resource with this plural, in any group. */
bool admission_policy_names(const struct admission_policy *policy, struct bytes plural);

/* The first function runs one round of the view's mutating policies. The second runs its validating
 * policies. */
MUST_USE enum err admission_policy_mutate(struct admission_chain *chain);
MUST_USE enum err admission_policy_validate(struct admission_chain *chain);

/* Run one validating policy with one binding, which need not be in the view. */
MUST_USE enum err admission_policy_validate_with(struct admission_chain *chain,
    const struct admission_policy *policy, const struct admission_policy *binding);

/* Add an issue for each expression of a policy that does not compile. */
void admission_policy_check_expressions(const struct doc *object, struct issues *issues);

/* Admit a policy or binding. Its expressions must compile, and the writer must be allowed to read
 * the parameters, which expressions could disclose. */
MUST_USE enum err admission_policy_check(const struct admission *admission);
MUST_USE enum err admission_policy_check_binding(const struct admission *admission);

/* The status.typeChecking of a validating policy: its type errors for the kinds that it names. */
struct doc admission_policy_check_types(
    struct tree *tree, const struct view *view, const struct doc *object);

#endif
