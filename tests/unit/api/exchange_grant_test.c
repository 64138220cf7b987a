/* SPDX-License-Identifier: Apache-2.0 */
#include "unit/api/access_rig.h"

#define ROLES RBAC "/namespaces/shop/roles"
#define BINDINGS RBAC "/namespaces/shop/rolebindings"
#define READER "{metadata: {name: reader}, rules: [" RULE("get, list", "secrets, pods") "]}"
#define BINDING(role) "{metadata: {name: b}, roleRef: {kind: ClusterRole, name: " role "}}"

ACCESS_TEST(a_role_needs_its_permissions_or_escalate)
{
    (void)grant_everywhere(RULE("create", "roles, clusterroles, configmaps"));
    request(ANN, "POST", SHOP "/configmaps", "metadata: {name: a}", 201);
    request(ANN, "POST", ROLES, "metadata: {name: empty}", 201);
    request(ANN, "POST", RBAC "/clusterroles", READER, 403);
    request(ANN, "POST", ROLES, READER, 403);
    assert_says("Resources:[\\\"secrets\\\"], Verbs:[\\\"get\\\" \\\"list\\\"]}", true);
    assert_says("Resources:[\\\"pods\\\"], Verbs:[\\\"get\\\" \\\"list\\\"]}", true);
    request(ANN, "POST", ROLES,
        FORMAT("{metadata: {name: long}, rules: [" RULE("get", "x%02000d") "]}", 0), 403);
    assert_says("x000", false);
    (void)grant_in_shop(RULE("escalate", "roles"));
    request(ANN, "POST", ROLES, READER, 201);
}

ACCESS_TEST(a_binding_needs_its_permissions_or_bind)
{
    (void)grant_in_shop(
        RULE("create", "rolebindings") "," NAMED_RULE("bind", "clusterroles", "view"));
    request(ANN, "POST", BINDINGS, BINDING("admin"), 403);
    request(ANN, "POST", BINDINGS, BINDING("missing"), 404);
    assert_field("details.name", "missing");
    request(ANN, "POST", BINDINGS, BINDING("view"), 201);
}

ACCESS_TEST(a_rollback_restores_no_permission_that_the_user_lacks)
{
    static const char *const objects[] = {"roles/reader", "rolebindings/b"};

    rollback_rig_add_tenant(RULE("get, create, update", "roles, rolebindings"));
    request(ADMIN, "POST", ROLES, READER, 201);
    request(ADMIN, "POST", BINDINGS, BINDING("admin"), 201);
    rollback_rig_mark();
    for (size_t i = 0; i < sizeof objects / sizeof objects[0]; i++) {
        rollback_rig_delete(objects[i]);
        rollback_rig.user = "tenant";
        rollback_rig_ask(ROLLBACK_RIG_SHOP, 403);
        assert_says("attempting to grant", true);
        assert_string_equal(rollback_rig_field(objects[i], "kind"), "absent");
        rollback_rig.user = NULL;
        rollback_rig_ask(ROLLBACK_RIG_SHOP, 200);
    }
    rollback_rig_mark();
    rollback_rig_patch("roles/reader", "{\"rules\":[]}");
    rollback_rig.user = "tenant";
    rollback_rig_ask(ROLLBACK_RIG_SHOP, 403);
    assert_string_equal(rollback_rig_field("roles/reader", "rules.0.verbs.0"), "");
}

ACCESS_TEST(the_role_for_checks_permits_only_dry_runs)
{
    static const char items[] =
        "\"items\":[{\"apiVersion\":\"rbac.authorization.k8s.io/v1\",\"kind\":\"Role\","
        "\"metadata\":{\"name\":\"r\",\"namespace\":\"shop\"},"
        "\"rules\":[{\"apiGroups\":[\"\"],\"resources\":[\"secrets\"],\"verbs\":[\"get\"]}]}]";

    rollback_rig.user = "ann";
    (void)grant_in_shop(RULE("get", "roles"));
    rollback_rig_post("apply", FORMAT("\"dryRun\":true,%s", items), 400);
    (void)grant_everywhere(PATH_RULE("/record/check"));
    rollback_rig_post("apply", FORMAT("\"dryRun\":true,%s", items), 200);
    rollback_rig_post("apply", items, 400);
    assert_says("cannot patch", true);
}
