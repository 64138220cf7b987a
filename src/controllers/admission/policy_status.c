/* SPDX-License-Identifier: Apache-2.0 */
/* The controller that type-checks ValidatingAdmissionPolicies and reports it in their status. */
#include "base/try.h"
#include "controllers/common/reaction_write.h"
#include "controllers/lookup/lookup_view.h"
#include "controllers/roster.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "state/object_peek.h"
#include "writer/admission/policy/admission_policy.h"

static bool is_checked(const struct object *policy)
{
    return object_peek_int(policy, "status", "observedGeneration") ==
           object_peek_int(policy, "metadata", "generation");
}

static void on_change(const struct change *change, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch)
{
    (void)view;
    if (kind->builtin == KIND_VALIDATING_ADMISSION_POLICY && change->after != NULL &&
        !is_checked(change->after)) {
        reactor_touch(touch, change_key(change));
    }
}

static enum err react(const struct reactor_input *input, struct reaction *out_reaction)
{
    const struct object *object;
    struct object_key key;
    struct doc policy, status;
    struct tree tree = {.arena = input->arena};

    TRY(lookup_reconciled(input, &key, &policy, &object));
    if (object == NULL || is_checked(object)) {
        return ERR_OK;
    }
    status = tree_shallow(&tree, GET(&policy, ValidatingAdmissionPolicy.status));
    SET_FIELD(&tree, &status, ValidatingAdmissionPolicyStatus.observedGeneration,
        doc_int(GET_INT(&policy, Object.metadata.generation)));
    SET_FIELD(&tree, &status, ValidatingAdmissionPolicyStatus.typeChecking,
        admission_policy_check_types(&tree, input->view, &policy));
    SET_FIELD(&tree, &policy, ValidatingAdmissionPolicy.status, status);
    return reaction_update(out_reaction, &tree, KIND_VALIDATING_ADMISSION_POLICY, policy);
}

const struct reactor policy_status_reactor = {.name = "validatingadmissionpolicy-status-controller",
    .version = 1,
    .on_change = on_change,
    .react = react};
