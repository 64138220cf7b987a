/* SPDX-License-Identifier: Apache-2.0 */
/* Evaluates a ValidatingAdmissionPolicy, and takes the actions of its binding. */
#include "writer/admission/policy/admission_policy_impl.h"

#include "base/auto.h"
#include "base/check.h"
#include "base/doc_json.h"
#include "base/text.h"
#include "base/try.h"
#include "base/utf8.h"
#include "schema/field/field.h"

enum { MESSAGE_MAX = 5 << 10, ANNOTATION_MAX = 10 << 10, VALUES_MAX = 16 /* Per annotation. */ };

static struct bytes trim(struct bytes text)
{
    while (text.size > 0 && text.base[text.size - 1] <= ' ') {
        text.size--;
    }
    while (text.size > 0 && text.base[0] <= ' ') {
        text = bytes_of(text.base + 1, text.size - 1);
    }
    return text;
}

/* Withhold text that might quote a Secret, because the log must not hold Secrets in plain text. */
static struct bytes for_log(const struct policy_call *call, struct bytes text)
{
    return admission_policy_sees_secret(call) && text.size > 0 ? bytes_of_string("(withheld)")
                                                               : text;
}

static void audit(const struct policy_call *call, uint32_t index, struct bytes message)
{
    AUTO(buffer_deinit) struct buffer json = {.size_max = DOC_SIZE_MAX};
    struct tree *tree = &call->chain->writing->tree;
    struct doc failure = doc_object(), list = doc_array(), text;

    tree_set(tree, &failure, "message", doc_string(for_log(call, message)));
    tree_set(tree, &failure, "policy", doc_string(call->policy->name));
    tree_set(tree, &failure, "binding", doc_string(call->binding->name));
    tree_set(tree, &failure, "expressionIndex", doc_int(index));
    tree_set(tree, &failure, "validationActions",
        *GET(call->binding->spec, ValidatingAdmissionPolicyBindingSpec.validationActions));
    tree_append(tree, &list, failure);
    if (tree->err == ERR_OK) {
        tree->err = doc_json_encode(&list, DOC_JSON_COMPACT, &json);
    }
    text = tree_copy_text(tree, buffer_bytes(&json));
    if (tree->err == ERR_OK) {
        admission_chain_annotate(
            call->chain, bytes_of_string(ADMISSION_POLICY_FAILURE_KEY), doc_bytes(&text));
    }
}

/* Take the binding's validationActions for the failed validation `index`. */
static enum err act(
    const struct policy_call *call, uint32_t index, struct bytes reason, struct bytes message)
{
    const struct doc *actions =
        GET(call->binding->spec, ValidatingAdmissionPolicyBindingSpec.validationActions);
    enum err err = ERR_OK;

    FOR_EACH (item, actions) {
        struct bytes action = doc_bytes(item);

        if (text_is(action, "Deny")) {
            err = admission_policy_deny(call, reason, message);
        } else if (text_is(action, "Audit")) {
            audit(call, index, message);
        } else {
            admission_chain_warn(call->chain,
                text_format(call->chain->writing->source.arena,
                    "Validation failed for ValidatingAdmissionPolicy '%.*s' with binding '%.*s': "
                    "%.*s",
                    TEXT_OF(call->policy->name), TEXT_OF(call->binding->name), TEXT_OF(message)));
        }
    }
    return err;
}

static enum err act_on_error(const struct policy_call *call, uint32_t index, struct bytes why)
{
    return admission_policy_ignores_failures(call->policy)
               ? ERR_OK
               : act(call, index, bytes_of(NULL, 0), why);
}

/* Return the result of messageExpression if it is usable, else `message`, else the expression
 * itself. */
static struct bytes message_of(
    const struct admission_policy *policy, struct admission_scope *scope, uint32_t index)
{
    const struct doc *validation =
        &GET(policy->spec, ValidatingAdmissionPolicySpec.validations)->elements[index];
    const struct admission_expression *computed = &policy->expressions[POLICY_MESSAGES][index];
    struct bytes text = {0}, why;
    struct cel_value value;

    if (computed->source.size > 0 &&
        admission_expression_evaluate(computed, scope, &value, &why) == ERR_OK &&
        value.kind == CEL_STRING) {
        text = trim(cel_bytes(value));
    }
    if (text.size == 0 || text.size > MESSAGE_MAX || memchr(text.base, '\n', text.size) != NULL) {
        text = trim(GET_TEXT(validation, Validation.message));
    }
    return text.size > 0
               ? text
               : text_format(scope->chain->writing->source.arena, "failed expression: %.*s",
                     TEXT_OF(trim(GET_TEXT(validation, Validation.expression))));
}

static enum err run_validations(
    const struct policy_call *call, const struct admission_subject *subject)
{
    AUTO(admission_scope_deinit)
    struct admission_scope scope = admission_policy_scope(call, subject);
    const struct admission_policy *policy = call->policy;
    enum err result = ERR_OK;

    for (uint32_t i = 0; i < policy->counts[POLICY_VALIDATIONS]; i++) {
        const struct doc *validation =
            &GET(policy->spec, ValidatingAdmissionPolicySpec.validations)->elements[i];
        struct cel_value value;
        struct bytes why;
        enum err err = admission_expression_evaluate(
            &policy->expressions[POLICY_VALIDATIONS][i], &scope, &value, &why);

        if (err != ERR_OK) {
            result = act_on_error(call, i, why) != ERR_OK ? ERR_FORBIDDEN : result;
        } else if (value.kind != CEL_BOOL || !value.boolean) {
            why = message_of(policy, &scope, i);
            result = act(call, i, GET_TEXT(validation, Validation.reason), why) != ERR_OK
                         ? ERR_FORBIDDEN
                         : result;
        }
        if (err != ERR_OK && scope.is_over_budget) {
            break;
        }
    }
    return result;
}

static void collect(struct policy_call *call, struct bytes key, struct bytes text)
{
    struct tree *tree = &call->chain->writing->tree;
    const struct doc *known = doc_get(&call->annotations, key);
    struct doc values = known != NULL ? *known : doc_array(), value;

    text.size = text.size < ANNOTATION_MAX ? text.size : ANNOTATION_MAX;
    text.size = utf8_valid_size(text);
    value = tree_copy_text(tree, text);
    if (text.size > 0 && values.count < VALUES_MAX && !tree_has(&values, &value)) {
        call->annotations = call->annotations.type == DOC_OBJECT ? call->annotations : doc_object();
        tree_append(tree, &values, value);
        tree_set_bytes(tree, &call->annotations, key, values);
    }
}

static enum err run_annotations(struct policy_call *call, const struct admission_subject *subject)
{
    AUTO(admission_scope_deinit)
    struct admission_scope scope = admission_policy_scope(call, subject);
    const struct admission_policy *policy = call->policy;
    enum err result = ERR_OK;

    for (uint32_t i = 0; i < policy->counts[POLICY_ANNOTATIONS] && !scope.is_over_budget; i++) {
        const struct doc *annotation =
            &GET(policy->spec, ValidatingAdmissionPolicySpec.auditAnnotations)->elements[i];
        struct cel_value value;
        struct bytes why;

        if (admission_expression_evaluate(
                &policy->expressions[POLICY_ANNOTATIONS][i], &scope, &value, &why) != ERR_OK) {
            result = admission_policy_ignores_failures(policy)
                         ? ERR_OK
                         : admission_policy_deny(call, bytes_of(NULL, 0), why);
        } else if (value.kind == CEL_STRING) {
            collect(call, GET_TEXT(annotation, AuditAnnotation.key),
                for_log(call, trim(cel_bytes(value))));
        }
    }
    return result;
}

static enum err run(struct policy_call *call)
{
    struct admission_subject subject;
    struct bytes why;
    bool is_match;
    enum err err, annotated;

    TRY(admission_chain_subject(call->chain, call->resource, &subject));
    if (admission_conditions_test(&call->policy->conditions, call->chain, &subject, call->params,
            &is_match, &why) != ERR_OK) {
        return act_on_error(call, 0, why);
    }
    if (!is_match) {
        return ERR_OK;
    }
    CHECK(call->binding != NULL);
    err = run_validations(call, &subject);
    annotated = run_annotations(call, &subject);
    TRY(err);
    return annotated;
}

enum err admission_policy_validate(struct admission_chain *chain)
{
    struct policy_call call = {.chain = chain, .run = run};

    return admission_policy_dispatch(&call);
}

enum err admission_policy_validate_with(struct admission_chain *chain,
    const struct admission_policy *policy, const struct admission_policy *binding)
{
    struct policy_call call = {.chain = chain, .policy = policy, .binding = binding, .run = run};

    return admission_policy_dispatch_one(&call);
}
