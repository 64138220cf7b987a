/* SPDX-License-Identifier: Apache-2.0 */
#include "history/rollback/prediction/rollback_sequence.h"

#include "state/level.h"
#include "support/rollback_rig.h"
#include "unit/unit.h"

#define SEQUENCE "\"sequence\":true,\"replace\":true,\"dryRun\":true"
#define MATCH                                                                                      \
    "matchConstraints: {resourceRules: [{apiGroups: [''], apiVersions: [v1], "                     \
    "operations: [UPDATE], resources: [secrets]}]}, "
#define NEVER "spec: {" MATCH "validations: [{expression: 'false'}]}"

static void break_config(void)
{
    api_rig_put_level(&rollback_rig.api, LEVEL_CLUSTER, "test", LEVEL_NEWEST);
    rollback_rig_create("configmaps/a", "data: {k: v}");
    rollback_rig_create("secrets/b", "");
    rollback_rig_mark();
    rollback_rig_patch("configmaps/a", "{\"data\":{\"k\":\"w\"},\"immutable\":true}");
    rollback_rig_patch("secrets/b", "{\"stringData\":{\"k\":\"w\"}}");
}

TEST_WITH(all_entries_are_listed_and_keep_lines_once, rollback_rig_setup, rollback_rig_teardown)
{
    break_config();
    rollback_rig_patch("nodes/n", "{\"metadata\":{\"labels\":{\"disk\":\"slow\"}}}");
    rollback_rig_ask(SEQUENCE, 200);
    assert_string_equal(rollback_rig_listed("changes"),
        "replace configmap/a, restore secret/b, undelete configmap/a");
    assert_string_equal(rollback_rig_listed("consequences"), "keep node/n");
    assert_true(rollback_rig_says("data.k: w → v"));
    assert_false(rollback_rig_says("\"next\""));
}

TEST_WITH(a_warning_is_listed_once, rollback_rig_setup, rollback_rig_teardown)
{
    rollback_rig_create("configmaps/c", "");
    break_config();
    rollback_rig_patch("configmaps/c", "{\"metadata\":{\"annotations\":{\"kustomize.toolkit.fluxcd."
                                       "io/reconcile\":\"disabled\"}}}");
    rollback_rig_ask(SEQUENCE, 200);
    assert_string_equal(rollback_rig_listed("consequences"), "warning configmap/c");
}

TEST_WITH(a_second_policy_refuses_the_dry_run, rollback_rig_setup, rollback_rig_teardown)
{
    break_config();
    rollback_rig_create("validatingadmissionpolicies/p", NEVER);
    rollback_rig_create("validatingadmissionpolicies/q", NEVER);
    rollback_rig_create(
        "validatingadmissionpolicybindings/p", "spec: {policyName: p, validationActions: [Deny]}");
    rollback_rig_create(
        "validatingadmissionpolicybindings/q", "spec: {policyName: q, validationActions: [Deny]}");
    rollback_rig_ask(SEQUENCE, 200);
    assert_true(rollback_rig_says("\"entries\":3"));
    rollback_rig_ask(SEQUENCE ",\"objects\":[{\"type\":\"ns\",\"name\":\"shop\"},"
                              "{\"type\":\"validatingadmissionpolicies\",\"name\":\"p\"}]",
        422);
    assert_true(rollback_rig_says("step 2 would be refused"));
}

TEST_WITH(a_mutated_object_is_written_once, rollback_rig_setup, rollback_rig_teardown)
{
    break_config();
    rollback_rig_create("mutatingadmissionpolicies/m",
        "spec: {" MATCH "reinvocationPolicy: Never, mutations: [{patchType: JSONPatch, jsonPatch: "
        "{expression: \"[JSONPatch{op: 'add', path: '/metadata/labels', value: {'a': 'b'}}]\"}}]}");
    rollback_rig_create("mutatingadmissionpolicybindings/m", "spec: {policyName: m}");
    rollback_rig_ask(SEQUENCE "," ROLLBACK_RIG_SHOP, 200);
    assert_string_equal(rollback_rig_listed("changes"),
        "replace configmap/a, restore secret/b, undelete configmap/a");
    assert_string_equal(rollback_rig_listed("consequences"), "keep secret/b");
}

TEST_WITH(readers_of_a_recreated_object_are_listed, rollback_rig_setup, rollback_rig_teardown)
{
    break_config();
    rollback_rig_create("pods/reader",
        "spec: {containers: [{name: c, image: i, envFrom: [{configMapRef: {name: a}}]}]}");
    rollback_rig_settle();
    rollback_rig_ask(SEQUENCE ",\"keepNew\":true,\"restart\":false", 200);
    assert_true(rollback_rig_says("\"keptBy\":[\"reader\"]"));
    rollback_rig_delete("configmaps/a");
    rollback_rig_ask("\"onlyGone\":true,\"restart\":false", 200);
    assert_true(rollback_rig_says("\"keptBy\":[\"reader\"]"));
    rollback_rig_delete("configmaps/a"); /* Its last values are now those of the target. */
    rollback_rig_ask("\"onlyGone\":true,\"restart\":false", 200);
    assert_false(rollback_rig_says("keptBy"));
}
