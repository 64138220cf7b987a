/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "api/genesis_rights.h"
#include "base/text.h"
#include "schema/issues.h"
#include "schema/schema_decode.h"
#include "schema/schema_validate.h"
#include "security/rbac.h"

static void every_role_and_binding_is_valid_and_whole(void **cmocka_state)
{
    struct arena arena;
    struct tree tree;
    (void)cmocka_state;

    arena_init(&arena, 4 << 20);
    for (unsigned i = 0; i < genesis_rights_count(); i++) {
        const struct schema_kind *kind;
        struct issues issues;
        struct doc made, decoded;
        const char *plural;

        arena_reset(&arena);
        tree_init(&tree, &arena);
        issues_init(&issues, &arena);
        plural = genesis_rights_make(&tree, i, &made);
        kind = schema_resource_find(bytes_of_string("rbac.authorization.k8s.io"),
            bytes_of_string("v1"), bytes_of_string(plural));
        assert_int_equal(
            schema_decode(kind->object, &made, &arena, &decoded, &issues, NULL), ERR_OK);
        schema_validate(kind, &decoded, NULL, &issues);
        assert_int_equal(issues.count, 0);
        assert_true(doc_is_equal(&made, &decoded));
        assert_false(genesis_rights_mend(&tree, &made, &decoded));
    }
    arena_deinit(&arena);
}

static void what_was_taken_out_comes_back(void **cmocka_state)
{
    struct arena arena;
    struct tree tree;
    struct doc wanted, there;
    (void)cmocka_state;

    arena_init(&arena, 1 << 20);
    tree_init(&tree, &arena);
    (void)genesis_rights_make(&tree, 0, &wanted);
    assert_true(text_is(doc_bytes(doc_lookup(&wanted, "metadata.name")), "cluster-admin"));
    (void)genesis_rights_make(&tree, 0, &there);
    tree_set(&tree, &there, "rules", doc_array());
    assert_true(genesis_rights_mend(&tree, &wanted, &there));
    assert_int_equal(doc_lookup(&there, "rules")->count, 2);
    tree_set(&tree, tree_member(tree_member(&there, "metadata"), "annotations"),
        "rbac.authorization.kubernetes.io/autoupdate", doc_text("false"));
    tree_set(&tree, &there, "rules", doc_array());
    assert_false(genesis_rights_mend(&tree, &wanted, &there));
    arena_deinit(&arena);
}

static bool may(const struct rbac *rbac, const char *user, const char *verb, const char *resource)
{
    const struct rbac_user who = {.name = bytes_of_string(user)};
    const struct rbac_action action = {.verb = bytes_of_string(verb),
        .group = bytes_of_string(
            text_is(bytes_of_string(resource), "roles") ? "rbac.authorization.k8s.io" : ""),
        .resource = bytes_of_string(resource),
        .namespace = bytes_of_string("one")};

    return rbac_allows(rbac, &who, &action);
}

/* User "edit" has the role "edit", and so on. */
static void bind_to(struct rbac *rbac, struct tree *tree, const char *role)
{
    struct doc *binding = arena_alloc(tree->arena, sizeof *binding);
    struct doc ref = doc_object(), subject = doc_object(), subjects = doc_array();

    tree_set(tree, &ref, "kind", doc_text("ClusterRole"));
    tree_set(tree, &ref, "name", doc_text(role));
    tree_set(tree, &subject, "kind", doc_text("User"));
    tree_set(tree, &subject, "name", doc_text(role));
    tree_append(tree, &subjects, subject);
    *binding = doc_object();
    tree_set(tree, binding, "roleRef", ref);
    tree_set(tree, binding, "subjects", subjects);
    assert_int_equal(rbac_add_binding(rbac, bytes_of_string("one"), binding), ERR_OK);
}

static void who_may_edit_may_view_and_an_admin_may_both(void **cmocka_state)
{
    struct rbac *rbac = rbac_create();
    struct arena arena;
    struct tree tree;
    (void)cmocka_state;

    arena_init(&arena, 4 << 20);
    tree_init(&tree, &arena);
    for (unsigned i = 0; i < genesis_rights_count(); i++) {
        struct doc *made = arena_alloc(&arena, sizeof *made);
        if (strcmp(genesis_rights_make(&tree, i, made), "clusterroles") == 0) {
            assert_int_equal(rbac_add_role(rbac, bytes_of(NULL, 0), made), ERR_OK);
        }
    }
    bind_to(rbac, &tree, "view");
    bind_to(rbac, &tree, "edit");
    bind_to(rbac, &tree, "admin");
    assert_int_equal(rbac_seal(rbac), ERR_OK);
    assert_true(may(rbac, "view", "list", "pods"));
    assert_false(may(rbac, "view", "create", "pods"));
    assert_true(may(rbac, "edit", "list", "pods"));
    assert_true(may(rbac, "edit", "create", "pods"));
    assert_false(may(rbac, "edit", "create", "roles"));
    assert_true(may(rbac, "admin", "list", "pods"));
    assert_true(may(rbac, "admin", "create", "pods"));
    assert_true(may(rbac, "admin", "create", "roles"));
    rbac_destroy(&rbac);
    arena_deinit(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_role_and_binding_is_valid_and_whole),
        cmocka_unit_test(what_was_taken_out_comes_back),
        cmocka_unit_test(who_may_edit_may_view_and_an_admin_may_both),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
