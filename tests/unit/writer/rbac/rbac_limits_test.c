/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/rbac/rbac_limits.h"

#include "support/admission_rig.h"
#include "support/rbac_objects.h"

#define OBJECT(kind, metadata, fields)                                                             \
    "{apiVersion: rbac.authorization.k8s.io/v1, kind: " kind ", metadata: {" metadata "}, " fields \
    "}"
#define IN_DEFAULT "name: new, namespace: default"
#define BINDS "roleRef: {kind: ClusterRole, name: r}, subjects: [{kind: User, name: u}]"
#define ROLE OBJECT("Role", IN_DEFAULT, RBAC_OBJECTS_READER)
#define LARGER "rules: [{verbs: [get, list], apiGroups: [''], resources: [pods]}]"
#define CLUSTER_ROLE OBJECT("ClusterRole", "name: new", RBAC_OBJECTS_READER)

#define CASE(name) TEST_WITH(name, admission_rig_setup, admission_rig_teardown)

static uint64_t role_cost(void)
{
    return rbac_objects_cost("roles", rbac_objects_body(RBAC_OBJECTS_READER));
}

static void store(struct admission_rig *rig, const char *namespace, const char *name, uint64_t cost)
{
    AUTO(buffer_deinit)
    struct buffer command = rbac_objects_command(
        namespace[0] != '\0' ? "roles" : "clusterroles", namespace, name, rbac_objects_role(cost));

    assert_int_equal(crew_rig_apply(&rig->crew, buffer_bytes(&command)), ERR_OK);
}

/* Store roles of this cost in other namespaces than "default". */
static void fill_namespaces(struct admission_rig *rig, uint64_t cost)
{
    for (unsigned i = 0; cost > 0; i++) {
        uint64_t part = cost < RBAC_USAGE_NAMESPACE_MAX ? cost : RBAC_USAGE_NAMESPACE_MAX;

        store(rig, PRINTED("other-%u", i), "filler", part);
        cost -= part;
    }
}

static void assert_refused(struct admission_rig *rig, const char *yaml, const char *why)
{
    assert_int_equal(admission_rig_write(rig, yaml), ERR_FORBIDDEN);
    yaml_doc_assert_text(case_string(rig->writing.failure.message), why);
}

CASE(a_namespace_is_refused_one_byte_above_its_limit)
{
    struct admission_rig *rig = *cmocka_state;

    store(rig, "default", "filler", RBAC_USAGE_NAMESPACE_MAX - role_cost());
    assert_int_equal(admission_rig_write(rig, ROLE), ERR_OK);
    store(rig, "default", "filler", RBAC_USAGE_NAMESPACE_MAX - role_cost() + 1);
    assert_refused(rig, ROLE,
        "exceeded the RBAC size limit of 16 MiB for the Roles and RoleBindings of one namespace: "
        "they would take 16385 KiB");
    assert_refused(rig, OBJECT("RoleBinding", IN_DEFAULT, BINDS), "of one namespace");
    assert_int_equal(admission_rig_write(rig, CLUSTER_ROLE), ERR_OK);
}

CASE(cluster_scoped_objects_have_their_own_limit)
{
    struct admission_rig *rig = *cmocka_state;

    store(rig, "", "a", RBAC_USAGE_CLUSTER_MAX / 2);
    store(rig, "", "b", RBAC_USAGE_CLUSTER_MAX / 2 - role_cost());
    assert_int_equal(admission_rig_write(rig, CLUSTER_ROLE), ERR_OK);
    crew_rig_put(&rig->crew, CLUSTER_ROLE);
    assert_refused(rig, OBJECT("ClusterRole", "name: other", ""), "64 MiB for ClusterRoles and");
    assert_refused(rig, OBJECT("ClusterRole", "name: new", LARGER), "64 MiB");
    assert_refused(rig, OBJECT("ClusterRoleBinding", "name: new", BINDS), "64 MiB");
    crew_rig_put(&rig->crew,
        OBJECT("ClusterRoleBinding", "name: new", "roleRef: {kind: ClusterRole, name: r}"));
    assert_refused(rig, OBJECT("ClusterRoleBinding", "name: new", BINDS), "64 MiB");
    assert_int_equal(admission_rig_write(rig, ROLE), ERR_OK);
}

CASE(the_last_quarter_is_kept_for_small_namespaces)
{
    struct admission_rig *rig = *cmocka_state;
    const uint64_t own = RBAC_LIMITS_SMALL_MAX - role_cost();

    store(rig, "default", "filler", own + 1);
    fill_namespaces(rig, RBAC_LIMITS_SHARED_MAX - RBAC_LIMITS_SMALL_MAX - 1);
    assert_int_equal(admission_rig_write(rig, ROLE), ERR_OK);
    store(rig, "last", "filler", 1000);
    assert_refused(
        rig, ROLE, "96 MiB for the Roles and RoleBindings of all namespaces, above which");
    store(rig, "default", "filler", own);
    assert_int_equal(admission_rig_write(rig, ROLE), ERR_OK);
}

CASE(all_namespaces_together_have_a_limit)
{
    struct admission_rig *rig = *cmocka_state;

    fill_namespaces(rig, RBAC_USAGE_NAMESPACES_MAX - role_cost());
    assert_int_equal(admission_rig_write(rig, ROLE), ERR_OK);
    assert_refused(rig, OBJECT("Role", IN_DEFAULT, LARGER),
        "128 MiB for the Roles and RoleBindings of all namespaces:");
    assert_int_equal(admission_rig_write(rig, CLUSTER_ROLE), ERR_OK);
}

CASE(above_a_limit_only_growth_is_refused)
{
    struct admission_rig *rig = *cmocka_state;

    crew_rig_put(&rig->crew, ROLE);
    crew_rig_put(
        &rig->crew, OBJECT("RoleBinding", IN_DEFAULT, "roleRef: {kind: ClusterRole, name: r}"));
    store(rig, "default", "filler", RBAC_USAGE_NAMESPACE_MAX);
    assert_refused(rig, OBJECT("Role", IN_DEFAULT, LARGER), "16 MiB");
    assert_refused(rig, OBJECT("RoleBinding", IN_DEFAULT, BINDS), "16 MiB");
    assert_int_equal(admission_rig_write(rig, OBJECT("Role", IN_DEFAULT, "")), ERR_OK);
    assert_int_equal(
        admission_rig_write(
            rig, OBJECT("Role", IN_DEFAULT ", finalizers: [example.com/a]", RBAC_OBJECTS_READER)),
        ERR_OK);
}

CASE(the_server_can_restore_built_in_roles_above_a_limit)
{
    struct admission_rig *rig = *cmocka_state;

    store(rig, "default", "filler", RBAC_USAGE_NAMESPACE_MAX);
    rig->caller.user = bytes_of(NULL, 0);
    assert_int_equal(admission_rig_write(rig, ROLE), ERR_OK);
}
