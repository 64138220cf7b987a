/* SPDX-License-Identifier: Apache-2.0 */
#include "security/rbac_source.h"

#include "base/auto.h"
#include "schema/field/field.h"
#include "security/rbac_impl.h"

enum { KEY_MAX = 128 << 10 };

struct search {
    const struct rbac *rbac;
    const struct rbac_action *action;
    void *data;
    rbac_source_fn on_source_found;
};

static bool has_rule(const struct rbac_role *role, const struct rbac_action *action)
{
    for (uint32_t i = 0; i < role->givers.count; i++) {
        FOR_EACH (rule, GET_LIST(role->givers.roles[i], ClusterRole.rules)) {
            if (rbac_rule_allows(rule, action)) {
                return true;
            }
        }
    }
    return false;
}

static void search_subject(
    const struct search *search, enum rbac_key_kind kind, struct bytes namespace, struct bytes name)
{
    AUTO(arena_deinit) struct arena scratch = {.size_max = KEY_MAX};
    const struct bytes key = rbac_key(&scratch, kind, namespace, name);
    const struct rbac_subject *subject =
        key.size > 0 ? map_get(&search->rbac->subjects, key) : NULL;

    if (subject == NULL) {
        return;
    }
    for (struct list *link = subject->grants.next; link != &subject->grants; link = link->next) {
        const struct rbac_grant *grant = LIST_ITEM(link, struct rbac_grant, link);
        const bool is_cluster_role = !list_is_empty(&grant->role->link);

        if (has_rule(grant->role, search->action)) {
            search->on_source_found(search->data,
                &(struct rbac_source){.binding_namespace = namespace,
                    .binding = bytes_of(grant->name, grant->name_size),
                    .role_namespace = is_cluster_role ? bytes_of(NULL, 0) : namespace,
                    .role = GET_TEXT(grant->role->doc, Object.metadata.name),
                    .is_aggregated = HAS(grant->role->doc, ClusterRole.aggregationRule)});
        }
    }
}

void rbac_source_find(const struct rbac *rbac, const struct rbac_user *user,
    const struct rbac_action *action, void *data, rbac_source_fn on_source_found)
{
    const struct search search = {rbac, action, data, on_source_found};

    for (unsigned i = 0; i <= user->groups_count; i++) {
        const enum rbac_key_kind kind = i == 0 ? RBAC_KEY_USER : RBAC_KEY_GROUP;
        const struct bytes name = i == 0 ? user->name : user->groups[i - 1];

        search_subject(&search, kind, bytes_of(NULL, 0), name);
        if (action->path.size == 0 && action->namespace.size > 0) {
            search_subject(&search, kind, action->namespace, name);
        }
    }
}
