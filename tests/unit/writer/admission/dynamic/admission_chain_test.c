/* SPDX-License-Identifier: Apache-2.0 */
#include "base/text.h"
#include "support/admission_rig.h"
#include "unit/unit.h"

#define POD(metadata, spec)                                                                        \
    "{apiVersion: v1, kind: Pod, metadata: {namespace: default, " metadata "}, spec: {" spec       \
    " containers: [{name: c, image: i}]}}"

#define APPEND(letter) "Object{data: {'a': object.data.a + '" letter "'}}"
#define NEVER "validations: [{expression: 'false'}],"

TEST_WITH(a_rule_runs_again_only_if_it_asks_and_the_object_changed_since, admission_rig_setup,
    admission_rig_teardown)
{
    struct admission_rig *rig = *cmocka_state;

    admission_rig_mutate(rig, "p", APPEND("p"), "reinvocationPolicy: IfNeeded,");
    assert_int_equal(admission_rig_write(rig, ADMISSION_RIG_MAP), ERR_OK);
    admission_rig_assert_doc(rig, tree_at(&rig->object, "data.a"), "bp");
    admission_rig_mutate(rig, "q", APPEND("q"), "reinvocationPolicy: Never,");
    assert_int_equal(admission_rig_write(rig, ADMISSION_RIG_MAP), ERR_OK);
    admission_rig_assert_doc(rig, tree_at(&rig->object, "data.a"), "bpqp");
}

TEST_WITH(built_in_admission_applies_to_what_rules_add, admission_rig_setup, admission_rig_teardown)
{
    struct admission_rig *rig = *cmocka_state;

    admission_rig_mutate(rig, "p",
        "[JSONPatch{op: 'add', path: '/spec/containers/0', value: Object.spec.containers{name: "
        "'s', image: 'j'}}]",
        "");
    assert_int_equal(admission_rig_write(rig, POD("name: a", "")), ERR_OK);
    admission_rig_assert_doc(
        rig, tree_at(&rig->object, "spec.containers.0.imagePullPolicy"), "Always");
    admission_rig_assert_doc(rig, &rig->report.first_mutation->paths, "[/spec/containers/0]");
    assert_true(doc_is_equal(tree_at(&rig->object, "spec.containers.0.volumeMounts"),
        tree_at(&rig->object, "spec.containers.1.volumeMounts")));
    crew_rig_put(&rig->crew, "{apiVersion: v1, kind: Namespace, metadata: {name: default, labels: "
                             "{pod-security.kubernetes.io/enforce: baseline}}}");
    admission_rig_mutate(rig, "p", "Object{spec: Object.spec{hostPID: true}}", "");
    admission_rig_assert_refused(rig, POD("name: a", ""), "(hostPID=true)");
}

TEST_WITH(a_rule_sees_the_version_that_it_names, admission_rig_setup, admission_rig_teardown)
{
    struct admission_rig *rig = *cmocka_state;

    admission_rig_mutate(rig, "p", "Object{spec: Object.spec{targetCPUUtilizationPercentage: 40}}",
        "matchConstraints: {resourceRules: [{apiGroups: [autoscaling], apiVersions: [v1], "
        "operations: [CREATE], resources: ['*']}]},");
    assert_int_equal(admission_rig_write(rig,
                         "{apiVersion: autoscaling/v2, kind: HorizontalPodAutoscaler, "
                         "metadata: {name: h, namespace: default}, spec: {maxReplicas: 2, "
                         "scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: d}}}"),
        ERR_OK);
    admission_rig_assert_doc(
        rig, tree_at(&rig->object, "spec.metrics.0.resource.target.averageUtilization"), "40");
}

TEST_WITH(a_rule_cannot_move_an_object, admission_rig_setup, admission_rig_teardown)
{
    struct admission_rig *rig = *cmocka_state;

    admission_rig_mutate(rig, "p", "Object{metadata: Object.metadata{namespace: 'other'}}", "");
    admission_rig_assert_refused(rig, ADMISSION_RIG_MAP, "metadata.namespace must not be changed");
    admission_rig_mutate(rig, "p", "Object{metadata: Object.metadata{name: 'other'}}", "");
    assert_int_equal(admission_rig_write(rig, ADMISSION_RIG_MAP), ERR_OK);
    assert_true(text_is(rig->writing.operations[0].key.name, "other"));
    crew_rig_put(&rig->crew, ADMISSION_RIG_MAP);
    admission_rig_assert_refused(rig, ADMISSION_RIG_MAP, "metadata.name must not be changed");
}

TEST_WITH(
    the_server_and_the_means_of_repair_are_exempt, admission_rig_setup, admission_rig_teardown)
{
    struct admission_rig *rig = *cmocka_state;

    admission_rig_validate(rig, "p", NEVER, "");
    assert_int_equal(
        admission_rig_write(rig,
            "{apiVersion: admissionregistration.k8s.io/v1, kind: "
            "MutatingAdmissionPolicyBinding, metadata: {name: b}, spec: {policyName: a}}"),
        ERR_OK);
    assert_int_equal(admission_rig_write(
                         rig, "{apiVersion: reckon.dev/v1, kind: Revocation, metadata: {name: a}}"),
        ERR_OK);
    assert_int_equal(admission_rig_write(rig, ADMISSION_RIG_MAP), ERR_FORBIDDEN);
    rig->caller.user = bytes_of(NULL, 0);
    assert_int_equal(admission_rig_write(rig, ADMISSION_RIG_MAP), ERR_OK);
}

TEST_WITH(a_write_is_stale_once_the_rules_have_changed, admission_rig_setup, admission_rig_teardown)
{
    struct admission_rig *rig = *cmocka_state;
    struct buffer early;

    assert_int_equal(admission_rig_write(rig, ADMISSION_RIG_MAP), ERR_OK);
    early = rig->command;
    buffer_init(&rig->command, COMMAND_SIZE_MAX);
    assert_int_equal(
        admission_rig_write(rig,
            "{apiVersion: admissionregistration.k8s.io/v1, kind: "
            "MutatingAdmissionPolicyBinding, metadata: {name: b}, spec: {policyName: a}}"),
        ERR_OK);
    assert_int_equal(crew_rig_apply(&rig->crew, buffer_bytes(&rig->command)), ERR_OK);
    assert_int_equal(crew_rig_apply(&rig->crew, buffer_bytes(&early)), ERR_STALE);
    buffer_deinit(&early);
    assert_int_equal(admission_rig_write(rig, ADMISSION_RIG_MAP), ERR_OK);
    assert_int_equal(crew_rig_apply(&rig->crew, buffer_bytes(&rig->command)), ERR_OK);
}

TEST_WITH(changed_paths_are_json_pointers, admission_rig_setup, admission_rig_teardown)
{
    struct admission_rig *rig = *cmocka_state;
    struct doc before =
        admission_rig_yaml(rig, "{same: 1, gone: 1, a/b: {c~: 1}, grown: [1, 2], cut: [1, 2]}");
    struct doc after =
        admission_rig_yaml(rig, "{same: 1, a/b: {c~: 2}, grown: [1, 3, 2], cut: [1]}");
    struct doc paths;

    admission_rig_begin(rig);
    paths = admission_chain_paths(&rig->writing.tree, &before, &after);
    admission_rig_assert_doc(rig, &paths, "[/a~1b/c~0, /grown/1, /cut, /gone]");
}

TEST_WITH(a_chain_is_active_only_with_rules_and_reports_a_denial, admission_rig_setup,
    admission_rig_teardown)
{
    struct admission_rig *rig = *cmocka_state;

    assert_false(admission_rig_chain(rig, ADMISSION_RIG_MAP).is_active);
    admission_rig_validate(rig, "p", NEVER, "");
    assert_int_equal(admission_rig_write(rig, ADMISSION_RIG_MAP), ERR_FORBIDDEN);
    assert_true(rig->report.is_denied);
}
