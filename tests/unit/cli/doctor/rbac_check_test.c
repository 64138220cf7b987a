/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/doctor/rbac_check.h"

#include "support/rbac_objects.h"
#include "writer/rbac/rbac_selection.h"

static void on_finding(void *data, const struct doctor_finding *finding)
{
    static const char *const states[] = {"ok", "warning", "error"};
    const char **text = data;

    *text = PRINTED("%s%s: %s | %s\n", *text, states[finding->state], finding->text, finding->next);
}

static const char *check(const struct object_map *map, uint64_t budget)
{
    const char *text = "";

    rbac_check_objects(map, budget, on_finding, &text);
    return text;
}

TEST(ignored_objects_are_errors)
{
    AUTO(object_map_deinit) struct object_map map = {0};

    rbac_objects_put(&map, "roles", "a", "old", rbac_objects_role(1000));
    rbac_objects_put(&map, "roles", "a", "new", rbac_objects_role(1000));
    rbac_objects_put(&map, "roles", "a", "large", rbac_objects_role(2000));
    assert_string_equal(check(&map, 4000), "ok: all 3 roles and bindings are in effect | \n");
    assert_string_equal(check(&map, 1000),
        "error: 2 of 3 roles and bindings grant nothing, because the cluster has more than a "
        "server "
        "loads; delete or shrink some; for example roles/large in the namespace a | reckon history "
        "roles/large -n a\n");
    rbac_objects_put(&map, "clusterroles", "", "$(a)", rbac_objects_body("rules: a"));
    assert_string_equal(check(&map, 4000),
        "error: 1 of 4 roles and bindings grant nothing, because "
        "they are malformed; for example clusterroles/$(a) | \n");
}

TEST(a_limit_that_is_nearly_reached_is_a_warning)
{
    AUTO(object_map_deinit) struct object_map map = {0};
    const struct bytes body = rbac_objects_role(13 << 20);
    const char *text;

    rbac_objects_put(&map, "roles", "a", "r", rbac_objects_role(12 << 20));
    yaml_doc_assert_text(check(&map, RBAC_SELECTION_BUDGET), "ok: ");
    for (int i = 0; i < 5; i++) {
        rbac_objects_put(&map, "roles", PRINTED("b%d", i), "r", body);
        rbac_objects_put(&map, "clusterroles", "", PRINTED("b%d", i), body);
    }
    text = check(&map, 0); /* Nothing is decoded, which saves time. */
    yaml_doc_assert_text(text,
        "warning: the Roles and RoleBindings of the namespace b0 take 13 MiB; writes that grow "
        "them "
        "beyond 16 MiB are refused | kubectl get roles,rolebindings -n b0\n");
    yaml_doc_assert_text(text, "all namespaces take 77 MiB; writes that grow them beyond 96 MiB");
    yaml_doc_assert_text(text, "ClusterRoleBindings take 65 MiB; writes that grow them beyond 64");
}
