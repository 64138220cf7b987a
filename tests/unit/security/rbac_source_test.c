/* SPDX-License-Identifier: Apache-2.0 */
#include "security/rbac_source.h"

#include "base/auto.h"
#include "base/text.h"
#include "support/case_text.h"
#include "unit/unit.h"

#define READER "rules: [{verbs: [get], apiGroups: [''], resources: [pods], nonResourceURLs: [/a]}]"

static void append(void *data, const struct rbac_source *source)
{
    const char **found = data;

    *found = PRINTED("%s%.*s/%.*s=%.*s/%.*s ", *found, TEXT_OF(source->binding_namespace),
        TEXT_OF(source->binding), TEXT_OF(source->role_namespace), TEXT_OF(source->role));
}

static void bind_role(
    struct rbac *rbac, const char *namespace, const char *name, const char *role, const char *who)
{
    assert_int_equal(
        rbac_add_binding(rbac, bytes_of_string(namespace),
            yaml_doc("{metadata: {name: %s}, roleRef: {%s}, subjects: [{%s}]}", name, role, who)),
        ERR_OK);
}

TEST(only_the_bindings_that_give_the_permission_are_found)
{
    AUTO(rbac_destroy) struct rbac *rbac = rbac_create();
    const struct doc *role = yaml_doc("{metadata: {name: r}, " READER "}");
    const struct bytes group = bytes_of_string("team");
    const struct rbac_user user = {bytes_of_string("ann"), &group, 1};
    struct rbac_action action = {.verb = bytes_of_string("get"),
        .resource = bytes_of_string("pods"),
        .namespace = bytes_of_string("one")};
    const char *found = "";

    assert_int_equal(rbac_add_role(rbac, bytes_of(NULL, 0), role), ERR_OK);
    assert_int_equal(rbac_add_role(rbac, action.namespace, role), ERR_OK);
    bind_role(rbac, "", "a", "kind: ClusterRole, name: r", "kind: User, name: ann");
    bind_role(rbac, "one", "b", "kind: Role, name: r", "kind: User, name: ann");
    bind_role(rbac, "one", "c", "kind: ClusterRole, name: r", "kind: Group, name: team");
    bind_role(rbac, "one", "d", "kind: Role, name: absent", "kind: User, name: ann");
    bind_role(rbac, "two", "e", "kind: ClusterRole, name: r", "kind: User, name: ann");
    bind_role(rbac, "one", "f", "kind: Role, name: r", "kind: User, name: bob");
    assert_int_equal(rbac_seal(rbac), ERR_OK);
    rbac_source_find(rbac, &user, &action, &found, append);
    assert_string_equal(found, "/a=/r one/b=one/r one/c=/r ");
    found = "";
    action.path = bytes_of_string("/a");
    rbac_source_find(rbac, &user, &action, &found, append);
    action.verb = bytes_of_string("post");
    rbac_source_find(rbac, &user, &action, &found, append);
    assert_string_equal(found, "/a=/r ");
}
