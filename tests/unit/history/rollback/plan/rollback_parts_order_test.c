/* SPDX-License-Identifier: Apache-2.0 */
#include "base/text.h"
#include "history/rollback/plan/rollback_parts.h"
#include "support/plan_script.h"
#include "unit/unit.h"

#define PARTS(commands, parts) assert_string_equal(divide(commands), parts)

enum { STEPS_MAX = 8 };

/* The names in the smallest possible parts: "a b | c". Admission postpones the objects whose names
 * begin with "late", and the webhook server in the namespace "hook" is down. */
static const char *divide(const char *commands)
{
    static const size_t sizes[STEPS_MAX] = {1, 1, 1, 1, 1, 1, 1, 1};
    struct rollback_parts_options options = {
        .sizes = sizes, .size_max = 1, .webhook_namespaces = doc_array()};
    struct rollback *plan = &script.plan;
    struct bytes text = bytes_of_string("");
    uint32_t parts[STEPS_MAX], count;

    script_run(commands);
    assert_int_equal(script_plan(), ERR_OK);
    assert_in_range(plan->count, 1, STEPS_MAX);
    for (uint32_t i = 0; i < plan->count; i++) {
        plan->steps[i].awaits_admission = text_begins(plan->steps[i].key.name, "late");
    }
    options.restarts = script.options.restarts;
    options.recreates = script.options.recreates;
    options.is_cluster = script.scopes->kind == NULL;
    tree_append(&plan->tree, &options.webhook_namespaces, doc_text("hook"));
    assert_int_equal(rollback_parts_assign(plan, &options, parts, &count), ERR_OK);
    for (uint32_t part = 0; part < count; part++) {
        text = text_format(plan->tree.arena, "%.*s |", TEXT_OF(text));
        for (uint32_t i = 0; i < plan->count; i++) {
            if (parts[i] == part) {
                text = text_format(
                    plan->tree.arena, "%.*s %.*s", TEXT_OF(text), TEXT_OF(plan->steps[i].key.name));
            }
        }
    }
    return (const char *)text.base + strlen(" | ");
}

#define RULE "validatingadmissionpolicy/rule"

/* With "now; OBJECTS; then", the plan recreates the objects. */

TEST_WITH(rules_follow_workloads_and_precede_deletions, NULL, script_teardown)
{
    PARTS("role/role; cm/new; crd/widgets; now; delete cm/new; role/role metadata.labels.k: old; "
          "pod/pod; widget/widget; then",
        "pod | widget | role | new");
    PARTS("now; " RULE "; pod/pod; then", "pod | rule");
    PARTS("then; " RULE "; cm/new", "new | rule");
    PARTS("cm/late; then; delete cm/late; " RULE "; cm/new", "rule | late | new");
    PARTS("then; cm/a; cm/late", "a | late");
    PARTS("cm/late; then; cm/late immutable: true; cm/new; --replace", "new | late");
    PARTS("now; cm/late1; validatingadmissionpolicy/late2; then", "late1 | late2");
    PARTS("now; pod/pod; sts/set; pvc/claim; controls sts/set pvc/claim; then", "claim set | pod");
    PARTS("now; cm/a; ns/shop; shop:pod/pod; owns ns/shop shop:pod/pod; then", "shop pod | a");
}

TEST_WITH(finalizers_come_before_other_deletions, NULL, script_teardown)
{
    PARTS("then; crd/widgets; pod/pod; widget/w", "widgets.example.com | pod | w");
    assert_null(rollback_parts_wait(&script.plan));
    PARTS("then; crd/widgets; pod/pod; widget/w metadata.finalizers: [a/b]",
        "w | widgets.example.com | pod");
    assert_non_null(rollback_parts_wait(&script.plan));
}

TEST_WITH(a_custom_resource_waits_for_the_data_of_its_namespace, NULL, script_teardown)
{
    script_given("crd/widgets; widget/w; hook:widget/h; pvc/late-old; now; quota/q");
    PARTS("widget/w spec.size: 1; pvc/late; then", "q | late | w");
    PARTS("widget/w spec.size: 1; secret/late; then", "q | late | w");
    PARTS("widget/w spec.size: 1; pvc/c; secret/s; then", "c | s | w | q");
    PARTS("widget/w spec.size: 1; svc/late; then", "w | q | late");
    PARTS("widget/w spec.size: 1; pvc/late-old metadata.labels.k: old; then", "w | q | late-old");
    PARTS("hook:widget/h spec.size: 1; hook:secret/late; then", "h | q | late");
}

TEST_WITH(
    a_recreated_crd_stays_with_the_objects_that_a_new_plan_would_not_find, NULL, script_teardown)
{
    script_given("now; crd/widgets");
    PARTS("widget/w; then", "widgets.example.com w");
    PARTS("widget/late; then", "widgets.example.com | late");
    PARTS("widget/w; cm/late; then", "widgets.example.com | late | w");
    PARTS("widget/late; then; name crd/widgets", "widgets.example.com late");
    PARTS("now; crd/widgets metadata.labels.k: old; widget/w; then", "widgets.example.com | w");
    PARTS("now; cm/widgets.example.com; widget/w; then", "widgets.example.com | w");
}

TEST_WITH(a_restart_stays_with_all_its_causes, NULL, script_teardown)
{
    script_given("cm/a; cm/b; cm/c; ds/d; ds/gone; "
                 "pod/p spec.containers: [{name: c, envFrom: [{configMapRef: {name: a}}, "
                 "{configMapRef: {name: b}}]}]; controls ds/d pod/p; then; cm/a data.k: new; "
                 "cm/b data.k: new; cm/c data.k: new; delete cm/a ds/gone");
    PARTS("", "a | b | c | gone");
    PARTS("--restart", "c | a b d | gone");
}

#define PORT(number) "spec: {type: NodePort, ports: [{port: 80, nodePort: " #number "}]}"

TEST_WITH(services_that_exchange_ports_stay_together, NULL, script_teardown)
{
    script_given("nodeport/30001 spec: {namespace: default, name: b}; cm/c; cm/late; svc/a " PORT(
        30001) "; then; delete cm/c svc/a");
    PARTS("svc/b " PORT(30002), "c | a | b");
    PARTS("svc/b " PORT(30001), "c | a b");
    PARTS("svc/b " PORT(30001) "; delete cm/late", "c | a | late | b");
}

#define USES(name) "spec.template.spec.imagePullSecrets: [{name: " name "}]"

TEST_WITH(a_workload_waits_for_each_late_input, NULL, script_teardown)
{
    script_given("crd/widgets; now");
    PARTS("secret/late; ds/d " USES("late") "; then", "late d");
    PARTS("secret/late; ds/d " USES("late") "; then; --recreate", "late d");
    PARTS("secret/late; ds/d " USES("other") "; then; --recreate", "d | late");
    PARTS("secret/s; ds/d " USES("s") "; then", "s | d");
    PARTS(
        "secret/late; pod/p spec.volumes: [{name: v, secret: {secretName: late}}]; then", "p late");
    PARTS("sa/late; pod/p spec.serviceAccountName: late; then", "late p");
    PARTS("secret/late; sa/a imagePullSecrets: [{name: late}]; then", "a | late");
    PARTS("ns/shop; shop:sa/late; shop:pod/p spec.serviceAccountName: late; then", "shop late | p");
    PARTS("ns/shop; shop:secret/late; shop:ds/d " USES("late") "; owns ns/shop shop:ds/d; then",
        "shop d | late");
    PARTS("secret/late; ds/d " USES("late") "; quota/q; owns ds/d quota/q; then", "q d | late");
}

TEST_WITH(a_replaced_workload_is_deleted_with_its_replaced_input, NULL, script_teardown)
{
    PARTS("secret/s; ds/d " USES(
              "s") "; then; secret/s immutable: true; ds/d spec.selector.matchLabels.a: c; "
                   "--replace --recreate",
        "s d");
}

TEST_WITH(a_protected_newer_claim_stays_with_its_owner, NULL, script_teardown)
{
    PARTS("sts/s; then; pvc/c; controls sts/s pvc/c; delete sts/s", "c s");
}

TEST_WITH(a_quota_with_room_admits_a_later_part, NULL, script_teardown)
{
    script_run("then");
    assert_int_equal(
        rollback_parts_check_quota(script.latest, 1 << 20, 1, bytes_of(NULL, 0)), ERR_OK);
    assert_int_equal(
        rollback_parts_check_quota(script.latest, 1 << 20, 2 << 20, bytes_of(NULL, 0)), ERR_QUOTA);
}
