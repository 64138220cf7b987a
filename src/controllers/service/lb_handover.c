/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/service/lb_handover.h"

#include <xxhash.h>

#include "base/auto.h"
#include "base/text.h"
#include "controllers/lookup/lookup_view.h"
#include "schema/builtin.h"
#include "schema/field/condition.h"
#include "schema/field/field.h"
#include "state/object_doc.h"
#include "state/object_peek.h"

#define STATUS "services/status"
#define ASSIGNED                                                                                   \
    "the nodes serve this Service's ports" /* The whole message up to version 0.6.0.               \
                                            */

enum { ROLE_SIZE_MAX = 64 << 20 };

static bool has(const struct doc *list, const char *text)
{
    const struct doc value = doc_text(text);

    return tree_has(list, &value);
}

bool lb_handover_is_addon_role(const struct object *role)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ROLE_SIZE_MAX};
    struct bytes label;
    struct doc doc;

    if (role == NULL ||
        memmem(object_body(role).base, object_body(role).size, STATUS, sizeof STATUS - 1) == NULL ||
        object_peek_label(role, bytes_of_string("kubernetes.io/bootstrapping"), &label) ||
        object_doc_of(role, builtin_kind(KIND_CLUSTER_ROLE), 0, &arena, &doc) != ERR_OK) {
        return false;
    }
    FOR_EACH (rule, GET_LIST(&doc, ClusterRole.rules)) {
        const struct doc *verbs = GET(rule, PolicyRule.verbs);

        if (has(GET(rule, PolicyRule.resources), STATUS) &&
            (has(verbs, "update") || has(verbs, "patch") || has(verbs, "*"))) {
            return true;
        }
    }
    return false;
}

bool lb_handover_has_addon(const struct view *view)
{
    const struct object *role;
    struct view_list list;

    lookup_list_all(&list, view, KIND_CLUSTER_ROLE);
    while ((role = view_list_next(&list)) != NULL) {
        if (lb_handover_is_addon_role(role)) {
            return true;
        }
    }
    return false;
}

struct status_condition lb_handover_assigned(struct tree *tree, const struct doc *ingress)
{
    uint32_t hash = 0;

    FOR_EACH (item, ingress) {
        const struct bytes ip = GET_TEXT(item, LoadBalancerIngress.ip);

        hash = XXH32(ip.base, ip.size, hash + tree_count(item));
    }
    return (struct status_condition){.type = LB_HANDOVER_CONDITION,
        .is_true = true,
        .reason = "PortsAssigned",
        .message = tree_format(tree, ASSIGNED " (address hash %08x)", hash)};
}

bool lb_handover_yields(struct tree *tree, const struct doc *service, bool has_addon,
    struct status_condition *out_condition)
{
    const struct doc *condition = condition_find(service, LB_HANDOVER_CONDITION);
    const struct doc *ingress = GET(service, Service.status.loadBalancer.ingress);
    const struct doc unchanged = lb_handover_assigned(tree, ingress).message;

    *out_condition = (struct status_condition){0};
    if (TEXT_IS(condition, Condition.status, "False")) {
        return TEXT_IS(condition, Condition.reason, "LeftToAddOn") ? has_addon
                                                                   : tree_count(ingress) > 0;
    }
    if (!text_begins(GET_TEXT(condition, Condition.message), ASSIGNED " (") ||
        doc_is_equal(GET(condition, Condition.message), &unchanged) ||
        (!has_addon && tree_count(ingress) == 0)) {
        return false;
    }
    *out_condition = (struct status_condition){.type = LB_HANDOVER_CONDITION,
        .reason = has_addon ? "LeftToAddOn" : "AddressesReplaced",
        .message = tree_format(tree,
            "another controller has changed the addresses; the nodes serve this Service again when "
            "%s",
            has_addon ? "no add-on has a ClusterRole that can update " STATUS : "it has none")};
    return true;
}
