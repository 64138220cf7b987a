/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/doc_json.h"
#include "base/text.h"
#include "security/rbac.h"

struct fixture {
    struct arena arena;
    struct rbac *rbac;
};

static const struct doc *parse(struct fixture *fixture, const char *text)
{
    struct doc *doc = arena_alloc(&fixture->arena, sizeof *doc);

    assert_non_null(doc);
    if (doc_json_decode(bytes_of_string(text), &fixture->arena, doc, NULL) != ERR_OK) {
        fail_msg("%s", text);
    }
    return doc;
}

static void add_role(struct fixture *fixture, const char *namespace, const char *text)
{
    assert_int_equal(
        rbac_add_role(fixture->rbac, bytes_of_string(namespace), parse(fixture, text)), ERR_OK);
}

static void add_binding(struct fixture *fixture, const char *namespace, const char *text)
{
    assert_int_equal(
        rbac_add_binding(fixture->rbac, bytes_of_string(namespace), parse(fixture, text)), ERR_OK);
}

static int set_up(void **cmocka_state)
{
    struct fixture *fixture = test_malloc(sizeof *fixture);

    arena_init(&fixture->arena, 1 << 20);
    fixture->rbac = rbac_create();
    assert_non_null(fixture->rbac);
    add_role(fixture, "",
        "{\"metadata\":{\"name\":\"reader\",\"labels\":{\"up\":\"1\"}},\"rules\":[{\"verbs\":"
        "[\"get\",\"list\"],\"apiGroups\":[\"\"],\"resources\":[\"pods\",\"pods/log\"]},"
        "{\"verbs\":[\"get\"],\"nonResourceURLs\":[\"/api/*\",\"/version\"]}]}");
    add_role(fixture, "",
        "{\"metadata\":{\"name\":\"sum\"},\"aggregationRule\":{\"clusterRoleSelectors\":"
        "[{\"matchLabels\":{\"up\":\"1\"}}]}}");
    add_role(fixture, "one",
        "{\"metadata\":{\"name\":\"one-map\"},\"rules\":[{\"verbs\":[\"*\"],\"apiGroups\":[\"\"],"
        "\"resources\":[\"configmaps\"],\"resourceNames\":[\"m\"]}]}");
    add_role(fixture, "",
        "{\"metadata\":{\"name\":\"scaler\"},\"rules\":[{\"verbs\":[\"update\"],\"apiGroups\":"
        "[\"*\"],\"resources\":[\"*/scale\"]}]}");
    add_binding(fixture, "",
        "{\"roleRef\":{\"kind\":\"ClusterRole\",\"name\":\"sum\"},\"subjects\":"
        "[{\"kind\":\"Group\",\"name\":\"staff\"}]}");
    add_binding(fixture, "one",
        "{\"roleRef\":{\"kind\":\"Role\",\"name\":\"one-map\"},\"subjects\":"
        "[{\"kind\":\"User\",\"name\":\"ann\"}]}");
    add_binding(fixture, "two",
        "{\"roleRef\":{\"kind\":\"ClusterRole\",\"name\":\"reader\"},\"subjects\":"
        "[{\"kind\":\"ServiceAccount\",\"name\":\"bot\",\"namespace\":\"one\"}]}");
    add_binding(fixture, "",
        "{\"roleRef\":{\"kind\":\"ClusterRole\",\"name\":\"scaler\"},\"subjects\":"
        "[{\"kind\":\"User\",\"name\":\"eve\"}]}");
    add_binding(fixture, "",
        "{\"roleRef\":{\"kind\":\"ClusterRole\",\"name\":\"gone\"},\"subjects\":"
        "[{\"kind\":\"User\",\"name\":\"eve\"}]}");
    assert_int_equal(rbac_seal(fixture->rbac), ERR_OK);
    *cmocka_state = fixture;
    return 0;
}

static int tear_down(void **cmocka_state)
{
    struct fixture *fixture = *cmocka_state;

    rbac_destroy(&fixture->rbac);
    arena_deinit(&fixture->arena);
    test_free(fixture);
    return 0;
}

/* `what` is "verb group/resource/subresource namespace name", with "-" for none, or "verb PATH". */
static bool allows(struct fixture *fixture, const char *name, const char *group, const char *what)
{
    struct bytes groups[] = {bytes_of_string(group)};
    struct rbac_user user = {.name = bytes_of_string(name), .groups = groups, .groups_count = 1};
    struct bytes rest = bytes_of_string(what);
    struct bytes parts[6] = {0};
    struct rbac_action action;

    for (int i = 0; i < 6 && text_next(&rest, ' ', &parts[i]); i++) {
        parts[i].size = text_is(parts[i], "-") ? 0 : parts[i].size;
    }
    action = (struct rbac_action){.verb = parts[0]};
    if (parts[1].size > 0 && parts[1].base[0] == '/') {
        action.path = parts[1];
    } else {
        action.group = parts[1];
        action.resource = parts[2];
        action.subresource = parts[3];
        action.namespace = parts[4];
        action.name = parts[5];
    }
    return rbac_allows(fixture->rbac, &user, &action);
}

static void rights_follow_bindings_and_namespaces(void **cmocka_state)
{
    struct fixture *fixture = *cmocka_state;

    assert_true(allows(fixture, "bob", "staff", "get - pods - one p"));
    assert_true(allows(fixture, "bob", "staff", "list - pods - -"));
    assert_true(allows(fixture, "bob", "staff", "get - pods log one p"));
    assert_false(allows(fixture, "bob", "staff", "get - pods exec one p"));
    assert_false(allows(fixture, "bob", "staff", "delete - pods - one p"));
    assert_false(allows(fixture, "bob", "staff", "get apps pods - one p"));
    assert_false(allows(fixture, "bob", "other", "get - pods - one p"));
    assert_true(allows(fixture, "system:serviceaccount:one:bot", "g", "get - pods - two p"));
    assert_false(allows(fixture, "system:serviceaccount:one:bot", "g", "get - pods - one p"));
    assert_false(allows(fixture, "system:serviceaccount:one:bot", "g", "list - pods - -"));
}

static void names_and_stars_count(void **cmocka_state)
{
    struct fixture *fixture = *cmocka_state;

    assert_true(allows(fixture, "ann", "g", "delete - configmaps - one m"));
    assert_false(allows(fixture, "ann", "g", "delete - configmaps - one n"));
    assert_false(allows(fixture, "ann", "g", "list - configmaps - one -"));
    assert_false(allows(fixture, "ann", "g", "delete - configmaps - two m"));
    assert_true(allows(fixture, "eve", "g", "update apps deployments scale one d"));
    assert_false(allows(fixture, "eve", "g", "update apps deployments - one d"));
    assert_true(allows(fixture, "who", "system:masters", "delete any thing - x y"));
}

static void an_empty_name_allows_requests_without_a_name(void **cmocka_state)
{
    const struct doc *rule = parse(*cmocka_state,
        "{\"verbs\":[\"*\"],\"apiGroups\":[\"\"],\"resources\":[\"secrets\",\"pods/\"],"
        "\"resourceNames\":[\"\"]}");
    struct rbac_action action = {
        .verb = bytes_of_string("list"), .resource = bytes_of_string("pods")};

    assert_false(rbac_rule_allows(rule, &action));
    action.resource = bytes_of_string("secrets");
    assert_true(rbac_rule_allows(rule, &action));
    action.name = bytes_of_string("db");
    assert_false(rbac_rule_allows(rule, &action));
}

static void paths_are_no_resources(void **cmocka_state)
{
    struct fixture *fixture = *cmocka_state;

    assert_true(allows(fixture, "bob", "staff", "get /version"));
    assert_true(allows(fixture, "bob", "staff", "get /api/v1"));
    assert_false(allows(fixture, "bob", "staff", "get /apis"));
    assert_false(allows(fixture, "bob", "staff", "post /version"));
    assert_false(allows(fixture, "system:serviceaccount:one:bot", "g", "get /version"));
}

static void what_is_not_held_is_missing(void **cmocka_state)
{
    struct fixture *fixture = *cmocka_state;
    struct doc missing = doc_array();
    const struct doc *held =
        parse(fixture, "[{\"verbs\":[\"get\"],\"apiGroups\":[\"*\"],\"resources\":[\"pods\"]},"
                       "{\"verbs\":[\"*\"],\"apiGroups\":[\"apps\"],\"resources\":[\"*\"]}]");
    const struct doc *wanted = parse(fixture,
        "[{\"verbs\":[\"get\",\"delete\"],\"apiGroups\":[\"\",\"apps\"],\"resources\":[\"pods\"]},"
        "{\"verbs\":[\"get\"],\"apiGroups\":[\"\"],\"resources\":[\"*\"]}]");

    assert_int_equal(rbac_missing(held, wanted, &fixture->arena, &missing), ERR_OK);
    assert_int_equal(missing.count, 2);
    assert_true(text_is(doc_bytes(doc_lookup(&missing, "0.verbs.0")), "delete"));
    assert_true(text_is(doc_bytes(doc_lookup(&missing, "0.apiGroups.0")), ""));
    assert_true(text_is(doc_bytes(doc_lookup(&missing, "1.resources.0")), "*"));
}

static void rules_are_listed(void **cmocka_state)
{
    struct fixture *fixture = *cmocka_state;
    struct bytes groups[] = {bytes_of_string("staff")};
    struct rbac_user ann = {.name = bytes_of_string("ann"), .groups = groups, .groups_count = 1};
    struct doc rules = doc_array();

    assert_int_equal(
        rbac_rules_of_user(fixture->rbac, &ann, bytes_of_string("one"), &fixture->arena, &rules),
        ERR_OK);
    assert_int_equal(rules.count, 3);
    rules = doc_array();
    assert_int_equal(rbac_rules_of_role(fixture->rbac, bytes_of_string(""), bytes_of_string("sum"),
                         &fixture->arena, &rules),
        ERR_OK);
    assert_int_equal(rules.count, 2);
    assert_int_equal(rbac_rules_of_role(fixture->rbac, bytes_of_string("one"),
                         bytes_of_string("sum"), &fixture->arena, &rules),
        ERR_NOT_FOUND);
}

static void roles_that_aggregate_each_other_are_one(void **cmocka_state)
{
    struct fixture *fixture = *cmocka_state;
    struct rbac *sealed = fixture->rbac;

    fixture->rbac = rbac_create();
    add_role(fixture, "",
        "{\"metadata\":{\"name\":\"left\",\"labels\":{\"l\":\"1\"}},\"aggregationRule\":"
        "{\"clusterRoleSelectors\":[{\"matchLabels\":{\"r\":\"1\"}}]}}");
    /* What stands in its own rules is a copy, and may be of yesterday. */
    add_role(fixture, "",
        "{\"metadata\":{\"name\":\"right\",\"labels\":{\"r\":\"1\"}},\"aggregationRule\":"
        "{\"clusterRoleSelectors\":[{\"matchLabels\":{\"l\":\"1\"}}]},\"rules\":[{\"verbs\":"
        "[\"get\"],\"apiGroups\":[\"\"],\"resources\":[\"secrets\"]}]}");
    add_role(fixture, "",
        "{\"metadata\":{\"name\":\"leaf\",\"labels\":{\"l\":\"1\"}},\"rules\":[{\"verbs\":"
        "[\"get\"],\"apiGroups\":[\"\"],\"resources\":[\"pods\"]}]}");
    add_binding(fixture, "",
        "{\"roleRef\":{\"kind\":\"ClusterRole\",\"name\":\"left\"},\"subjects\":"
        "[{\"kind\":\"User\",\"name\":\"ann\"}]}");
    assert_int_equal(rbac_seal(fixture->rbac), ERR_OK);
    assert_true(allows(fixture, "ann", "g", "get - pods - one p"));
    assert_false(allows(fixture, "ann", "g", "get - secrets - one p"));
    rbac_destroy(&fixture->rbac);
    fixture->rbac = sealed;
}

static void an_account_without_a_namespace_is_one_of_the_binding(void **cmocka_state)
{
    struct fixture *fixture = *cmocka_state;
    static const char binding[] = "{\"roleRef\":{\"kind\":\"ClusterRole\",\"name\":\"reader\"},"
                                  "\"subjects\":[{\"kind\":\"ServiceAccount\",\"name\":\"cat\"}]}";

    add_binding(fixture, "two", binding);
    add_binding(fixture, "", binding);
    assert_int_equal(rbac_seal(fixture->rbac), ERR_OK);
    assert_true(allows(fixture, "system:serviceaccount:two:cat", "g", "get - pods - two p"));
    assert_false(allows(fixture, "system:serviceaccount:two:cat", "g", "get - pods - one p"));
    assert_false(allows(fixture, "system:serviceaccount:one:cat", "g", "get - pods - two p"));
    assert_false(allows(fixture, "system:serviceaccount::cat", "g", "get - pods - two p"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(rights_follow_bindings_and_namespaces, set_up, tear_down),
        cmocka_unit_test_setup_teardown(names_and_stars_count, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            an_empty_name_allows_requests_without_a_name, set_up, tear_down),
        cmocka_unit_test_setup_teardown(paths_are_no_resources, set_up, tear_down),
        cmocka_unit_test_setup_teardown(what_is_not_held_is_missing, set_up, tear_down),
        cmocka_unit_test_setup_teardown(rules_are_listed, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            an_account_without_a_namespace_is_one_of_the_binding, set_up, tear_down),
        cmocka_unit_test_setup_teardown(roles_that_aggregate_each_other_are_one, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
