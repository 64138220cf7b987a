/* SPDX-License-Identifier: Apache-2.0 */
#include "security/rbac.h"

#include <stdio.h>

#include "base/auto.h"
#include "base/text.h"
#include "support/alloc_fault.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

#define PODS "{verbs: [get], apiGroups: [''], resources: [pods]"
#define READ(resources) "{verbs: [get], apiGroups: [''], resources: ['" resources "']}"
#define PATH(path) "{verbs: [get], nonResourceURLs: ['" path "']}"
#define AGGREGATES "aggregationRule: {clusterRoleSelectors: [{matchLabels: {part: x}}]}"

static struct rbac_action action_of(const char *yaml)
{
    const struct doc *doc = yaml_doc("{%s}", yaml);

    return (struct rbac_action){.verb = bytes_of_string("get"),
        .resource = tree_text(doc, "resource"),
        .subresource = tree_text(doc, "subresource"),
        .namespace = tree_text(doc, "namespace"),
        .name = tree_text(doc, "name"),
        .path = tree_text(doc, "path")};
}

TEST(a_rule_matches_only_what_it_names)
{
    static const struct {
        const char *rule, *action;
        bool is_allowed;
    } cases[] = {
        {READ("pods/log"), "resource: pods, subresource: log", true},
        {READ("*/log"), "resource: pods, subresource: log", true},
        {READ("*/log"), "resource: pods", false},
        {READ("pods/logs"), "resource: pods, subresource: log", false},
        {READ("pods-log"), "resource: pods, subresource: log", false},
        {READ("jobs/log"), "resource: pods, subresource: log", false},
        {READ("pods/status"), "resource: pods, subresource: attach", false},
        {PODS ", resourceNames: [a]}", "resource: pods, name: a", true},
        {PODS ", resourceNames: ['*']}", "resource: pods, name: a", false},
        {PATH("/at*"), "path: /at/1", true},
        {PATH("/at"), "path: /at/1", false},
    };
    struct rbac_action action;

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        action = action_of(cases[i].action);
        if (rbac_rule_allows(yaml_doc("%s", cases[i].rule), &action) != cases[i].is_allowed) {
            fail_msg("%s for %s", cases[i].rule, cases[i].action);
        }
    }
    action.path = bytes_of("/at/1", 2);
    assert_false(rbac_rule_allows(yaml_doc(PATH("/at*")), &action));
}

TEST(a_held_rule_covers_only_narrower_rules)
{
    static const struct {
        const char *held, *wanted;
        bool is_covered;
    } cases[] = {
        {PODS "}", PODS ", resourceNames: [a]}", true},
        {PODS ", resourceNames: [a]}", PODS ", resourceNames: [a]}", true},
        {PODS ", resourceNames: [a]}", PODS ", resourceNames: [b]}", false},
        {PODS ", resourceNames: ['']}", PODS "}", false},
        {READ("pods"), READ("pods/"), false},
        {READ("*/log"), READ("pods/log"), true},
        {PATH("/at/*"), PATH("/at/1"), true},
        {READ("*"), PATH("/at/1"), false},
    };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const struct doc *wanted = yaml_doc("[%s]", cases[i].wanted);
        struct doc missing = doc_array();

        assert_int_equal(
            rbac_missing(yaml_doc("[%s]", cases[i].held), wanted, yaml_doc_arena(), &missing),
            ERR_OK);
        if (cases[i].is_covered ? missing.count > 0 : !doc_is_equal(&missing, wanted)) {
            fail_msg("%s for %s", cases[i].held, cases[i].wanted);
        }
    }
}

TEST(every_resource_name_of_a_granted_rule_must_be_held)
{
    struct doc missing = doc_array();

    assert_int_equal(
        rbac_missing(yaml_doc("[" PODS ", resourceNames: [a]}]"),
            yaml_doc("[" PODS ", resourceNames: [a, b]}]"), yaml_doc_arena(), &missing),
        ERR_OK);
    yaml_doc_assert(&missing, "[" PODS ", resourceNames: [b]}]");
}

static void add_role(struct rbac *rbac, const char *namespace, const char *yaml)
{
    assert_int_equal(
        rbac_add_role(rbac, bytes_of_string(namespace), yaml_doc("{%s}", yaml)), ERR_OK);
}

static void add_binding(
    struct rbac *rbac, const char *namespace, const char *role, const char *subject)
{
    assert_int_equal(rbac_add_binding(rbac, bytes_of_string(namespace),
                         yaml_doc("{roleRef: {%s}, subjects: [{%s}]}", role, subject)),
        ERR_OK);
}

static bool allows(const struct rbac *rbac, const char *name, const char *group, const char *yaml)
{
    const struct bytes groups[] = {bytes_of_string("first"), bytes_of_string(group)};
    const struct rbac_user user = {bytes_of_string(name), groups, 2};
    const struct rbac_action action = action_of(yaml);

    return rbac_allows(rbac, &user, &action);
}

TEST(every_binding_and_group_counts_within_its_scope)
{
    AUTO(rbac_destroy) struct rbac *rbac = rbac_create();

    add_role(rbac, "", "metadata: {name: r}, rules: [" READ("pods") ", " PATH("/metrics") "]");
    add_binding(rbac, "a", "kind: ClusterRole, name: r", "kind: Group, name: staff");
    add_binding(rbac, "b", "kind: ClusterRole, name: r", "kind: Group, name: staff");
    add_binding(rbac, "a", "kind: ClusterRole, name: r", "kind: Robot, name: bot");
    assert_int_equal(rbac_seal(rbac), ERR_OK);
    assert_true(allows(rbac, "ann", "staff", "resource: pods, namespace: a"));
    assert_true(allows(rbac, "ann", "staff", "resource: pods, namespace: b"));
    assert_false(allows(rbac, "ann", "staff", "path: /metrics, namespace: a"));
    assert_true(allows(rbac, "ann", "system:masters", "path: /metrics"));
    assert_false(allows(rbac, "ann", "system:masters-eu", "path: /metrics"));
    assert_false(allows(rbac, "system:serviceaccount:a:bot", "", "resource: pods, namespace: a"));
}

TEST(namespaced_roles_take_no_part_in_aggregation)
{
    AUTO(rbac_destroy) struct rbac *rbac = rbac_create();

    add_role(rbac, "", "metadata: {name: sum}, " AGGREGATES);
    add_role(rbac, "a", "metadata: {name: sum}, " AGGREGATES);
    add_role(rbac, "", "metadata: {name: p, labels: {part: x}}, rules: [" READ("pods") "]");
    add_role(rbac, "a", "metadata: {name: s, labels: {part: x}}, rules: [" READ("secrets") "]");
    add_binding(rbac, "", "kind: ClusterRole, name: sum", "kind: User, name: ann");
    add_binding(rbac, "a", "kind: Role, name: sum", "kind: User, name: bob");
    assert_int_equal(rbac_seal(rbac), ERR_OK);
    assert_true(allows(rbac, "ann", "", "resource: pods"));
    assert_false(allows(rbac, "ann", "", "resource: secrets"));
    assert_false(allows(rbac, "bob", "", "resource: pods, namespace: a"));
}

TEST(the_number_of_roles_is_limited)
{
    AUTO(rbac_destroy) struct rbac *rbac = rbac_create();
    const struct doc role = doc_object();

    for (unsigned i = 0; i <= RBAC_ITEMS_MAX; i++) {
        char namespace[16];

        (void)snprintf(namespace, sizeof namespace, "n%u", i);
        assert_int_equal(rbac_add_role(rbac, bytes_of_string(namespace), &role),
            i < RBAC_ITEMS_MAX ? ERR_OK : ERR_TOO_MANY);
    }
}

TEST(a_failed_allocation_never_drops_a_binding)
{
    /* The long name needs an allocation of its own. */
    const char *subject =
        (const char *)text_format(yaml_doc_arena(), "kind: User, name: u%05000d", 0).base;
    bool has_failed = true;

    for (long count = 0; has_failed; count++) {
        AUTO(rbac_destroy) struct rbac *rbac = rbac_create();
        enum err err;

        add_role(rbac, "", "metadata: {name: r}, rules: [" READ("pods") "]");
        add_binding(rbac, "", "kind: ClusterRole, name: r", subject);
        alloc_fault_after(count);
        err = rbac_seal(rbac);
        has_failed = alloc_fault_end();
        assert_int_equal(err, has_failed ? ERR_NO_MEMORY : ERR_OK);
    }
}

TEST(a_binding_to_an_overlong_role_name_affects_no_other)
{
    AUTO(rbac_destroy) struct rbac *rbac = rbac_create();

    add_role(rbac, "", "metadata: {name: r}, rules: [" READ("pods") "]");
    add_binding(rbac, "", "kind: ClusterRole, name: r", "kind: User, name: ann");
    add_binding(rbac, "a",
        (const char *)text_format(yaml_doc_arena(), "kind: Role, name: r%05000d", 0).base,
        "kind: User, name: bob");
    assert_int_equal(rbac_seal(rbac), ERR_OK);
    assert_true(allows(rbac, "ann", "", "resource: pods"));
    assert_false(allows(rbac, "bob", "", "resource: pods, namespace: a"));
}
