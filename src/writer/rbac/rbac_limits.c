/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/rbac/rbac_limits.h"

#include <inttypes.h>

#include "base/auto.h"
#include "base/text.h"
#include "base/try.h"
#include "schema/field/field.h"
#include "state/object_doc.h"

/* The cost that `object` has when it is stored; 0 for NULL. */
static enum err find_cost(
    const struct admission *admission, const struct doc *object, uint64_t *out_cost)
{
    AUTO(buffer_deinit) struct buffer body = {.size_max = DOC_SIZE_MAX};
    struct rbac_usage usage = {0};

    if (object != NULL) {
        TRY(object_doc_pack(object, admission->writing->source.arena, &body));
        (void)rbac_usage_read(
            bytes_of_string(admission->kind->plural), buffer_bytes(&body), &usage);
    }
    *out_cost = usage.cost;
    return ERR_OK;
}

static enum err refuse(
    const struct admission *admission, const char *what, uint64_t total, uint64_t limit)
{
    return admission_forbid(
        admission, text_format(admission->writing->source.arena,
                       "exceeded the RBAC size limit of %" PRIu64
                       " MiB for %s: they would take %" PRIu64 " KiB; delete or shrink some",
                       limit >> 20, what, (total + 1023) >> 10));
}

static enum err check_growth(const struct admission *admission, uint64_t growth)
{
    const struct index *index = view_index(admission->writing->source.view);
    const uint64_t all = rbac_usage_of_namespaces(index) + growth;
    uint64_t own;

    if (!admission->kind->is_namespaced) {
        own = rbac_usage_of_scope(index, bytes_of(NULL, 0)) + growth;
        return own > RBAC_USAGE_CLUSTER_MAX
                   ? refuse(admission, "ClusterRoles and ClusterRoleBindings", own,
                         RBAC_USAGE_CLUSTER_MAX)
                   : ERR_OK;
    }
    own =
        rbac_usage_of_scope(index, GET_TEXT(admission->object, Object.metadata.namespace)) + growth;
    if (own > RBAC_USAGE_NAMESPACE_MAX) {
        return refuse(admission, "the Roles and RoleBindings of one namespace", own,
            RBAC_USAGE_NAMESPACE_MAX);
    }
    if (all > RBAC_USAGE_NAMESPACES_MAX) {
        return refuse(admission, "the Roles and RoleBindings of all namespaces", all,
            RBAC_USAGE_NAMESPACES_MAX);
    }
    if (all > RBAC_LIMITS_SHARED_MAX && own > RBAC_LIMITS_SMALL_MAX) {
        return refuse(admission,
            "the Roles and RoleBindings of all namespaces, above which only small namespaces may "
            "grow",
            all, RBAC_LIMITS_SHARED_MAX);
    }
    return ERR_OK;
}

enum err rbac_limits_check(const struct admission *admission)
{
    uint64_t before, after;

    /* A new leader must be able to restore the built-in roles. */
    if (admission->writing->source.caller.user.size == 0) {
        return ERR_OK;
    }
    TRY(find_cost(admission, admission->old, &before));
    TRY(find_cost(admission, admission->object, &after));
    return after <= before ? ERR_OK : check_growth(admission, after - before);
}
