/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/service/lb_handover.h"

#include <xxhash.h>

#include "base/auto.h"
#include "base/text.h"
#include "controllers/lookup.h"
#include "controllers/lookup/lookup_view.h"
#include "schema/builtin.h"
#include "schema/field/condition.h"
#include "schema/field/field.h"
#include "state/object_doc.h"
#include "state/object_peek.h"

#define STATUS "services/status"
#define YIELDED                                                                                    \
    "another controller has changed the addresses; the nodes serve this Service again when "
#define ASSIGNED                                                                                   \
    "the nodes serve this Service's ports" /* The whole message up to version 0.6.0.               \
                                            */

enum { ROLE_SIZE_MAX = 64 << 20 };

static bool has(const struct doc *list, const char *text)
{
    const struct doc value = doc_text(text);

    return tree_has(list, &value);
}

static bool is_addon_role(const struct object *role)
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

/* The name of the ClusterRole that a binding grants to someone, or an empty string. */
static struct bytes granted_role(const struct object *binding)
{
    /* An empty list is encoded as one byte. */
    return binding != NULL && object_peek_value(binding, "subjects", NULL).size > 1 &&
                   text_is(object_peek_text(binding, "roleRef", "kind"), "ClusterRole")
               ? object_peek_text(binding, "roleRef", "name")
               : bytes_of(NULL, 0);
}

bool lb_handover_is_addon_grant(
    const struct view *view, const struct schema_kind *kind, const struct object *before)
{
    if (kind->builtin == KIND_CLUSTER_ROLE_BINDING || kind->builtin == KIND_ROLE_BINDING) {
        const struct object_key key = lookup_cluster_key(KIND_CLUSTER_ROLE, granted_role(before));

        return key.name.size > 0 && is_addon_role(view_get(view, &key));
    }
    return kind->builtin == KIND_CLUSTER_ROLE && is_addon_role(before);
}

static bool is_bound(const struct view *view, enum builtin kind, const struct object *role)
{
    const struct bytes name = lookup_key(role).name;
    const struct object *binding;
    struct view_list list;

    lookup_list_all(&list, view, kind);
    while ((binding = view_list_next(&list)) != NULL) {
        if (bytes_are_equal(granted_role(binding), name)) {
            return true;
        }
    }
    return false;
}

struct bytes lb_handover_find_addon(const struct view *view)
{
    const struct object *role, *first = NULL;
    struct index_walk walk;

    lookup_walk(&walk, view, VALUE_INDEX_STATUS_ROLES);
    while ((role = index_walk_next(&walk)) != NULL) {
        if (is_addon_role(role) && (is_bound(view, KIND_CLUSTER_ROLE_BINDING, role) ||
                                       is_bound(view, KIND_ROLE_BINDING, role))) {
            first = lookup_first(first, role);
        }
    }
    return first == NULL ? bytes_of(NULL, 0) : lookup_key(first).name;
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

static struct status_condition yielded(struct tree *tree, struct bytes addon)
{
    if (addon.size == 0) {
        return (struct status_condition){.type = LB_HANDOVER_CONDITION,
            .reason = "AddressesReplaced",
            .message = doc_text(YIELDED "it has none")};
    }
    return (struct status_condition){.type = LB_HANDOVER_CONDITION,
        .reason = "LeftToAddOn",
        .message = tree_format(tree,
            YIELDED "no add-on can update " STATUS ", as the ClusterRole %.*s allows",
            TEXT_OF(addon))};
}

bool lb_handover_yields(struct tree *tree, const struct doc *service, struct bytes addon,
    struct status_condition *out_condition)
{
    const struct doc *condition = condition_find(service, LB_HANDOVER_CONDITION);
    const struct doc *ingress = GET(service, Service.status.loadBalancer.ingress);
    const struct doc unchanged = lb_handover_assigned(tree, ingress).message;
    const struct status_condition wanted = yielded(tree, addon);
    bool has_addon = addon.size > 0;

    *out_condition = (struct status_condition){0};
    if (TEXT_IS(condition, Condition.status, "False")) {
        if (!TEXT_IS(condition, Condition.reason, "LeftToAddOn")) {
            return tree_count(ingress) > 0;
        }
        if (has_addon && !doc_is_equal(GET(condition, Condition.message), &wanted.message)) {
            *out_condition = wanted;
        }
        return has_addon;
    }
    if (!text_begins(GET_TEXT(condition, Condition.message), ASSIGNED " (") ||
        doc_is_equal(GET(condition, Condition.message), &unchanged) ||
        (!has_addon && tree_count(ingress) == 0)) {
        return false;
    }
    *out_condition = wanted;
    return true;
}
