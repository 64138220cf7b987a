/* SPDX-License-Identifier: Apache-2.0 */
/* Evaluates a MutatingAdmissionPolicy, and applies its patches. */
#include "writer/admission/policy/admission_policy_impl.h"

#include "base/auto.h"
#include "base/check.h"
#include "base/text.h"
#include "base/try.h"
#include "schema/field/field.h"
#include "schema/field_merge.h"
#include "schema/patch_json.h"

/* Find the path of the first atomic list, map or struct in `value`; returns false if there is none.
 * Applying such a value would silently discard the field's previous contents. */
static bool find_atomic(struct arena *arena, const struct field_shape *shape,
    const struct doc *value, struct bytes *out_path)
{
    struct field_shape below;

    if (value->type != DOC_OBJECT && value->type != DOC_ARRAY) {
        return false;
    }
    if (shape->form == FIELD_LEAF) {
        *out_path = bytes_of_string("");
        return true;
    }
    for (uint32_t i = 0; i < value->count && field_shape_fits(shape, value); i++) {
        if (value->type == DOC_ARRAY) {
            below = field_shape_of_element(shape);
            if (shape->form == FIELD_KEYED &&
                find_atomic(arena, &below, &value->elements[i], out_path)) {
                *out_path = text_format(arena, "[%u]%.*s", i, TEXT_OF(*out_path));
                return true;
            }
        } else if (field_shape_below(shape, doc_key(&value->members[i]), &below) &&
                   find_atomic(arena, &below, &value->members[i].value, out_path)) {
            *out_path = text_format(
                arena, ".%.*s%.*s", TEXT_OF(doc_key(&value->members[i])), TEXT_OF(*out_path));
            return true;
        }
    }
    return false;
}

static enum err apply_configuration(struct tree *tree, const struct admission_subject *subject,
    const struct doc *configuration, struct doc *out_patched, struct error *error)
{
    struct field_shape shape;
    struct bytes path;

    if (subject->kind == NULL) {
        return error_set(error, ERR_INVALID, "the object has no schema: use a JSONPatch");
    }
    shape = field_shape_of_struct(subject->kind->object);
    if (find_atomic(tree->arena, &shape, configuration, &path)) {
        return error_set(error, ERR_INVALID,
            "error applying patch: invalid ApplyConfiguration: may not mutate atomic arrays, maps "
            "or structs: %.*s",
            TEXT_OF(path));
    }
    *out_patched = field_merge(tree, subject->kind->object, &subject->object, configuration);
    return tree->err;
}

/* A patch whose `test` fails changes nothing. */
static enum err apply_patch(struct arena *arena, const struct admission_subject *subject,
    const struct doc *patch, struct doc *out_patched, struct error *error)
{
    enum err err = patch_json(&subject->object, patch, arena, out_patched, error);

    if (err == ERR_CONFLICT) {
        *out_patched = subject->object;
        return ERR_OK;
    }
    error_prefix(error, "JSON Patch");
    return err;
}

/* Evaluate and apply the policy's mutation at `index`. On ERR_INVALID, `out_why` has the reason and
 * the caller applies the failurePolicy. */
static enum err run_mutation(const struct policy_call *call, uint32_t index, struct bytes *out_why)
{
    struct writing *writing = call->chain->writing;
    struct admission_subject subject = {0};
    AUTO(admission_scope_deinit)
    struct admission_scope scope = admission_policy_scope(call, &subject);
    struct error error = {0};
    struct doc patch, patched;
    enum err err;

    TRY(admission_chain_subject(call->chain, call->resource, &subject));
    TRY(admission_expression_evaluate_doc(
        &call->policy->expressions[POLICY_MUTATIONS][index], &scope, &patch, out_why));
    err = patch.type == DOC_ARRAY
              ? apply_patch(writing->source.arena, &subject, &patch, &patched, &error)
              : apply_configuration(&writing->tree, &subject, &patch, &patched, &error);
    if (err == ERR_OK) {
        err = admission_chain_replace(
            call->chain, &subject, &patched, false, call->policy->name, &error);
    }
    if (err != ERR_INVALID && err != ERR_MALFORMED) {
        return err;
    }
    *out_why = text_format(writing->source.arena, "%s", error.text);
    return ERR_INVALID;
}

static enum err fail(const struct policy_call *call, struct bytes why)
{
    return admission_policy_ignores_failures(call->policy)
               ? ERR_OK
               : admission_policy_deny(call, bytes_of(NULL, 0), why);
}

static enum err run(struct policy_call *call)
{
    const struct admission_policy *policy = call->policy;
    struct admission_subject subject;
    struct bytes why = {0};
    bool is_match;
    enum err err = ERR_OK;

    CHECK(call->binding != NULL);
    CHECK(call->chain->request.object != NULL);
    if (!admission_chain_is_due(call->chain, call->binding, call->params_object)) {
        return ERR_OK;
    }
    TRY(admission_chain_subject(call->chain, call->resource, &subject));
    if (admission_conditions_test(
            &policy->conditions, call->chain, &subject, call->params, &is_match, &why) != ERR_OK) {
        return fail(call, why);
    }
    for (uint32_t i = 0; is_match && i < policy->counts[POLICY_MUTATIONS] && err == ERR_OK; i++) {
        err = run_mutation(call, i, &why);
        err = err == ERR_INVALID ? fail(call, why) : err;
    }
    if (is_match &&
        TEXT_IS(policy->spec, MutatingAdmissionPolicySpec.reinvocationPolicy, "IfNeeded")) {
        admission_chain_record_call(call->chain, call->binding, call->params_object);
    }
    return err;
}

enum err admission_policy_mutate(struct admission_chain *chain)
{
    struct policy_call call = {.chain = chain, .is_mutating = true, .run = run};

    return chain->request.object == NULL ? ERR_OK : admission_policy_dispatch(&call);
}
