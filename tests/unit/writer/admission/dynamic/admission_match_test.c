/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/builtin.h"
#include "support/admission_rig.h"
#include "support/case_text.h"
#include "unit/unit.h"
#include "writer/admission/dynamic/admission_match.h"

#define RULE(resources, more)                                                                      \
    "[{apiGroups: [''], apiVersions: [v1], operations: [CREATE], resources: [" resources           \
    "], " more "}]"
#define EVENT "{apiVersion: events.k8s.io/v1, kind: Event, metadata: {name: e, namespace: default}}"

/* The group of the version that matches; "-" if none does. */
static const char *match(
    struct admission_rig *rig, const char *source, const char *object, const char *part)
{
    struct admission_chain chain = admission_rig_chain(rig, object);
    struct doc doc = admission_rig_yaml(rig, source);
    const struct schema_kind *resource;
    struct admission_match compiled;

    chain.request.subresource =
        schema_subresource_find(chain.request.resource, bytes_of_string(part));
    assert_int_equal(admission_match_read(&doc, false, &rig->crew.arena, &compiled), ERR_OK);
    assert_int_equal(admission_match_test(&compiled, &chain, &resource), ERR_OK);
    return resource == NULL ? "-" : resource->group;
}

TEST_WITH(resources_have_wildcards_on_both_sides, admission_rig_setup, admission_rig_teardown)
{
    struct admission_rig *rig = *cmocka_state;
    static const char pod[] =
        "{apiVersion: v1, kind: Pod, metadata: {name: p, namespace: default}}";

    assert_string_equal(match(rig, "{resourceRules: " RULE("'*'", "") "}", pod, ""), "");
    assert_string_equal(match(rig, "{resourceRules: " RULE("'*'", "") "}", pod, "exec"), "-");
    assert_string_equal(match(rig, "{resourceRules: " RULE("'*/exec'", "") "}", pod, "exec"), "");
    assert_string_equal(match(rig, "{resourceRules: " RULE("pods/*", "") "}", pod, ""), "");
    assert_string_equal(
        match(rig, "{resourceRules: " RULE("pods", "scope: Cluster") "}", pod, ""), "-");
    assert_string_equal(
        match(rig, "{resourceRules: " RULE("pods", "resourceNames: [q]") "}", pod, ""), "-");
    assert_string_equal(
        match(rig, "{excludeResourceRules: " RULE("pods", "resourceNames: [p]") "}", pod, ""), "-");
    assert_string_equal(match(rig, "{}", pod, ""), "");
}

TEST_WITH(an_equivalent_resource_matches_unless_the_policy_is_exact, admission_rig_setup,
    admission_rig_teardown)
{
    struct admission_rig *rig = *cmocka_state;

    assert_string_equal(match(rig, "{resourceRules: " RULE("events", "") "}", EVENT, ""), "");
    assert_string_equal(
        match(rig, "{matchPolicy: Exact, resourceRules: " RULE("events", "") "}", EVENT, ""), "-");
}

TEST_WITH(
    selectors_look_at_the_object_and_its_namespace, admission_rig_setup, admission_rig_teardown)
{
    struct admission_rig *rig = *cmocka_state;
    static const char by_namespace[] = "{namespaceSelector: {matchLabels: {a: b}}}";

    assert_string_equal(
        match(rig, "{objectSelector: {matchLabels: {a: b}}}", ADMISSION_RIG_MAP, ""), "-");
    assert_string_equal(match(rig, by_namespace, ADMISSION_RIG_MAP, ""), "-");
    assert_string_equal(
        match(rig, by_namespace, "{apiVersion: v1, kind: Node, metadata: {name: one}}", ""), "");
    assert_string_equal(
        match(rig, by_namespace, "{apiVersion: v1, kind: Namespace, metadata: {name: one}}", ""),
        "-");
    assert_string_equal(
        match(rig, by_namespace,
            "{apiVersion: v1, kind: Namespace, metadata: {name: one, labels: {a: b}}}", ""),
        "");
    crew_rig_put(
        &rig->crew, "{apiVersion: v1, kind: Namespace, metadata: {name: default, labels: {a: b}}}");
    assert_string_equal(match(rig, by_namespace, ADMISSION_RIG_MAP, ""), "");
}

#define LABELED "{metadata: {labels: {a: b}}}"
#define PLAIN "{metadata: {}}"

TEST(selectors_see_the_old_or_the_new_version_of_a_namespace)
{
    static const struct {
        const char *match, *object, *old, *part;
        bool holds;
    } rows[] = {
        {"objectSelector: {matchLabels: {a: b}}", LABELED, PLAIN, "", true},
        {"objectSelector: {matchLabels: {a: b}}", PLAIN, LABELED, "", true},
        {"objectSelector: {matchLabels: {a: b}}", PLAIN, PLAIN, "", false},
        {"objectSelector: {matchExpressions: [{key: a, operator: DoesNotExist}]}", NULL, LABELED,
            "", false},
        {"", NULL, "{}", "", true},
        {"namespaceSelector: {matchLabels: {a: b}}", PLAIN, LABELED, "", false},
        {"namespaceSelector: {matchLabels: {a: b}}", PLAIN, LABELED, "status", true},
        {"namespaceSelector: {matchLabels: {a: b}}", NULL, LABELED, "", true},
    };
    struct admission_request request = {.resource = builtin_kind(KIND_NAMESPACE)};
    struct admission_match compiled;

    FOR_ROWS (rows) {
        request.object = rows[row].object == NULL ? NULL : yaml_doc("%s", rows[row].object);
        request.old = yaml_doc("%s", rows[row].old);
        request.subresource =
            schema_subresource_find(request.resource, bytes_of_string(rows[row].part));
        ASSERT_ROW(admission_match_read(yaml_doc("{%s}", rows[row].match), false, yaml_doc_arena(),
                       &compiled) == ERR_OK);
        ASSERT_ROW(admission_match_holds(&compiled, &request, NULL) == rows[row].holds);
    }
    /* Unlike a binding, a webhook without rules matches nothing. */
    assert_int_equal(
        admission_match_read(yaml_doc("{}"), true, yaml_doc_arena(), &compiled), ERR_OK);
    assert_false(admission_match_holds(&compiled, &request, NULL));
}

#define EVENTS_OF(group)                                                                           \
    "{apiGroups: ['" group "'], apiVersions: [v1], operations: [CREATE], resources: [events]}"

TEST_WITH(
    only_an_exact_rule_replaces_an_equivalent_match, admission_rig_setup, admission_rig_teardown)
{
    struct admission_rig *rig = *cmocka_state;

    assert_string_equal(
        match(
            rig, "{resourceRules: [" EVENTS_OF("") "," EVENTS_OF("events.k8s.io") "]}", EVENT, ""),
        "events.k8s.io");
    assert_string_equal(
        match(rig, "{resourceRules: [" EVENTS_OF("") "," EVENTS_OF("other") "]}", EVENT, ""), "");
    assert_string_equal(match(rig, "{resourceRules: " RULE("pods, ''", "") "}", EVENT, ""), "-");
}
