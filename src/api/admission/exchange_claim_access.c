/* SPDX-License-Identifier: Apache-2.0 */
#include "api/admission/exchange_claim_access.h"

#include "api/exchange_access.h"
#include "api/exchange_write_impl.h"
#include "api/identity/exchange_authorizer.h"
#include "base/text.h"
#include "schema/builtin.h"
#include "schema/field/field.h"

struct check {
    struct exchange *exchange;
    struct issues issues;
    bool is_suspended;
};

/* `action` has the request's verb, to which `prefix` is added. */
static bool is_allowed(struct check *check, struct rbac_action action, const char *prefix)
{
    enum exchange_verdict verdict;

    if (check->is_suspended) {
        return false;
    }
    action.verb = text_format(&check->exchange->arena, "%s%.*s", prefix, TEXT_OF(action.verb));
    verdict = exchange_decide(check->exchange, &action, exchange_resume_attempt);
    check->is_suspended = verdict == EXCHANGE_SUSPENDED;
    return verdict == EXCHANGE_ALLOWED;
}

static void check_binding(struct check *check, const struct doc *before, const struct doc *after)
{
    const struct location at = location_field(NULL, "status.allocation");
    struct rbac_action action = exchange_action(check->exchange);

    action.subresource = bytes_of_string("binding");
    action.namespace = action.name = bytes_of(NULL, 0);
    if ((!doc_is_equal(GET(before, ResourceClaimStatus.allocation),
             GET(after, ResourceClaimStatus.allocation)) ||
            !doc_is_equal(GET(before, ResourceClaimStatus.reservedFor),
                GET(after, ResourceClaimStatus.reservedFor))) &&
        !is_allowed(check, action, "") && !check->is_suspended) {
        issues_forbidden(&check->issues, &at,
            "changing status.allocation or status.reservedFor requires the request's verb on "
            "resourceclaims/binding in all namespaces");
    }
}

/* Whether the actor is a service account whose token is bound to the only node of the allocation.
 */
static bool is_on_node(const struct exchange *exchange, const struct doc *status)
{
    const struct doc *terms =
        GET(status, ResourceClaimStatus.allocation.nodeSelector.nodeSelectorTerms);
    const struct doc *term = tree_count(terms) == 1 ? &terms->elements[0] : NULL;
    const struct doc *fields = GET(term, NodeSelectorTerm.matchFields);
    const struct doc *field = tree_count(fields) == 1 ? &fields->elements[0] : NULL;
    const struct doc *nodes =
        doc_get(&exchange->user_extra, bytes_of_string("authentication.kubernetes.io/node-name"));

    return text_begins(exchange->actor.user, "system:serviceaccount:") && tree_count(nodes) == 1 &&
           GET_COUNT(term, NodeSelectorTerm.matchExpressions) == 0 &&
           TEXT_IS(field, NodeSelectorRequirement.operator, "In") &&
           doc_is_equal(GET(field, NodeSelectorRequirement.values), nodes);
}

/* Check the driver of each device in `status` that `other` does not have in the same form. */
static void check_drivers(struct check *check, const struct doc *status, const struct doc *other)
{
    struct exchange *exchange = check->exchange;
    const struct location at = location_field(NULL, "status.devices");
    const bool is_associated =
        is_on_node(exchange, GET(&exchange->doc, ResourceResourceClaim.status));

    FOR_EACH (device, GET_LIST(status, ResourceClaimStatus.devices)) {
        struct rbac_action action;

        if (check->is_suspended || check->issues.count > 0 ||
            tree_has(GET(other, ResourceClaimStatus.devices), device)) {
            continue;
        }
        action = exchange_action(exchange);
        action.subresource = bytes_of_string("driver");
        action.name = GET_TEXT(device, AllocatedDeviceStatus.driver);
        if (!(is_associated && is_allowed(check, action, "associated-node:")) &&
            !is_allowed(check, action, "arbitrary-node:") && !check->is_suspended) {
            issues_forbidden(&check->issues, &at,
                "changing status.devices requires the request's verb with the prefix "
                "arbitrary-node: on resourceclaims/driver for the driver's name, or "
                "associated-node: on the claim's node");
        }
    }
}

bool exchange_claim_access_check(struct exchange *exchange, const struct doc *old)
{
    const struct doc *before, *after;
    struct check check;

    if (exchange->route.kind->builtin != KIND_RESOURCE_CLAIM ||
        !exchange_is_part(exchange, "status")) {
        return true;
    }
    before = GET(old, ResourceResourceClaim.status);
    after = GET(&exchange->doc, ResourceResourceClaim.status);
    check = (struct check){.exchange = exchange};
    issues_init(&check.issues, &exchange->arena);
    check_binding(&check, before, after);
    /* The devices go with the allocation. */
    if (HAS(after, ResourceClaimStatus.allocation)) {
        check_drivers(&check, after, before);
        check_drivers(&check, before, after);
    }
    return !check.is_suspended &&
           exchange_judge(exchange, exchange->route.kind, &check.issues, exchange->route.name);
}
