/* SPDX-License-Identifier: Apache-2.0 */
/* Validation of policies and bindings beyond their schema. */
#include "writer/admission/policy/admission_policy_impl.h"

#include "base/auto.h"
#include "base/text.h"
#include "base/try.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "state/object_doc.h"
#include "state/registry/type_registry.h"

void admission_policy_check_expressions(const struct doc *object, struct issues *issues)
{
    AUTO(admission_policy_destroy) struct admission_policy *policy = NULL;
    struct location spec = location_field(NULL, KEY_OF(Object.spec)), storage[5];
    const struct location *conditions =
        PATH_TO(&spec, ValidatingAdmissionPolicySpec.matchConditions);
    enum err err = admission_policy_create(object, &policy);

    if (err == ERR_TOO_MANY) {
        issues_add(issues, ISSUE_FORBIDDEN, &spec, NULL, "must have at most %d expressions",
            ADMISSION_POLICY_EXPRESSIONS_MAX);
    } else if (err != ERR_OK && err != ERR_INVALID) { /* Validation reports bad selectors. */
        issues->err = err;
    }
    if (err != ERR_OK) {
        return;
    }
    for (uint32_t i = 0; i < policy->conditions.count; i++) {
        storage[0] = location_index(conditions, i);
        storage[1] = location_field(&storage[0], KEY_OF(MatchCondition.expression));
        admission_expression_check(&policy->conditions.items[i], &storage[1], issues);
    }
    for (enum policy_part part = 0; part < POLICY_PARTS; part++) {
        for (uint32_t i = 0; i < policy->counts[part]; i++) {
            admission_expression_check(&policy->expressions[part][i],
                admission_policy_locate(policy, part, i, storage), issues);
        }
    }
}

static bool is_changed(const struct admission *admission, field_id field)
{
    return !doc_is_equal(field_get(admission->old, field), field_get(admission->object, field));
}

/* Whether the writer may read the parameters. A kind that is not served yet could become any
 * resource, so it needs wildcard access. */
static bool may_read(
    struct writing *writing, const struct doc *param_kind, struct cel_access access)
{
    const struct schema_kind *kind = registry_kind_typed(writing->source.view,
        GET_TEXT(param_kind, ParamKind.apiVersion), GET_TEXT(param_kind, ParamKind.kind));

    access.group = bytes_of_string(kind != NULL ? kind->group : "*");
    access.resource = bytes_of_string(kind != NULL ? kind->plural : "*");
    return writing->source.caller.user.size == 0 || admission_chain_authorize(writing, &access);
}

enum err admission_policy_check(const struct admission *admission)
{
    struct writing *writing = admission->writing;
    const struct doc *kind = GET(admission->object, ValidatingAdmissionPolicy.spec.paramKind);
    const struct cel_access all = {.verb = bytes_of_string("get"), .name = bytes_of_string("*")};
    struct location spec = location_field(NULL, KEY_OF(Object.spec)),
                    at = location_field(&spec, KEY_OF(ValidatingAdmissionPolicySpec.paramKind));

    if (is_changed(admission, FIELD(Object.spec))) {
        admission_policy_check_expressions(admission->object, &writing->issues);
    }
    if (kind != NULL && is_changed(admission, FIELD(ValidatingAdmissionPolicy.spec.paramKind)) &&
        !may_read(writing, kind, all)) {
        issues_add(&writing->issues, ISSUE_FORBIDDEN, &at, NULL,
            "user %.*s must have \"get\" permission on all objects of the referenced paramKind "
            "(kind=%.*s, apiVersion=%.*s)",
            TEXT_OF(writing->source.caller.user), TEXT_OF(GET_TEXT(kind, ParamKind.kind)),
            TEXT_OF(GET_TEXT(kind, ParamKind.apiVersion)));
    }
    return writing->tree.err;
}

enum err admission_policy_check_binding(const struct admission *admission)
{
    struct writing *writing = admission->writing;
    const struct schema_kind *kind =
        builtin_kind(admission->kind->builtin == KIND_MUTATING_ADMISSION_POLICY_BINDING
                         ? KIND_MUTATING_ADMISSION_POLICY
                         : KIND_VALIDATING_ADMISSION_POLICY);
    const struct doc *reference =
        GET(admission->object, ValidatingAdmissionPolicyBinding.spec.paramRef);
    const struct object_key key = {.group = bytes_of_string(kind->group),
        .resource = bytes_of_string(kind->plural),
        .name = GET_TEXT(admission->object, ValidatingAdmissionPolicyBinding.spec.policyName)};
    struct cel_access access = {.namespace = GET_TEXT(reference, ParamRef.namespace),
        .name = GET_TEXT(reference, ParamRef.name)};
    struct location spec = location_field(NULL, KEY_OF(Object.spec)),
                    at = location_field(
                        &spec, KEY_OF(ValidatingAdmissionPolicyBindingSpec.paramRef));
    const struct object *stored = view_get(writing->source.view, &key);
    struct doc policy = doc_object();

    if (reference == NULL ||
        (!is_changed(admission, FIELD(ValidatingAdmissionPolicyBinding.spec.paramRef)) &&
            !is_changed(admission, FIELD(ValidatingAdmissionPolicyBinding.spec.policyName)))) {
        return ERR_OK;
    }
    if (stored != NULL) {
        TRY(object_doc_of(stored, kind, 0, writing->source.arena, &policy));
    }
    access.verb = bytes_of_string(access.name.size > 0 ? "get" : "list");
    if (!may_read(writing, GET(&policy, ValidatingAdmissionPolicy.spec.paramKind), access)) {
        issues_add(&writing->issues, ISSUE_FORBIDDEN, &at, NULL,
            "user %.*s does not have \"%.*s\" permission on the object referenced by paramRef",
            TEXT_OF(writing->source.caller.user), TEXT_OF(access.verb));
    }
    return writing->tree.err;
}
