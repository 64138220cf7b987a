/* SPDX-License-Identifier: Apache-2.0 */
#include "takeover/first_writes.h"

#include "base/auto.h"
#include "base/env_posix.h"
#include "support/crew_rig.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

#define SPEC "spec: {containers: [{name: c, image: i}]}"
#define ORPHAN                                                                                     \
    "{apiVersion: v1, kind: Pod, metadata: {name: p, namespace: default, ownerReferences: "        \
    "[{apiVersion: apps/v1, kind: ReplicaSet, name: gone, uid: "                                   \
    "11111111-1111-4111-8111-111111111111}]}, " SPEC

static struct findings predict(const char *object)
{
    AUTO(env_posix_destroy) struct env *env = NULL;
    AUTO(view_release) struct view *view = NULL;
    struct findings findings = {.tree = *yaml_doc_tree()};
    struct crew_rig rig;

    crew_rig_init(&rig, NULL, 0);
    crew_rig_put(&rig, object);
    view = state_view(rig.state);
    assert_int_equal(env_posix_create(&env), ERR_OK);
    assert_int_equal(
        first_writes_predict(env, view, bytes_of_string("ca"), bytes_of_string(""), &findings),
        ERR_OK);
    crew_rig_deinit(&rig);
    return findings;
}

TEST(deleting_a_pod_blocks_unless_it_has_finished)
{
    struct findings findings = predict(ORPHAN ", status: {phase: Running}}");

    assert_int_equal(findings.lines[FINDING_BLOCKER].count, 1);
    yaml_doc_assert_text((const char *)findings.lines[FINDING_BLOCKER].elements[0].text,
        "would delete pods default/p");
    findings = predict(ORPHAN ", status: {phase: Succeeded}}");
    assert_int_equal(findings.lines[FINDING_BLOCKER].count, 0);
    assert_true(tree_has(
        &findings.lines[FINDING_WRITE], yaml_doc("bootstrap creates namespaces kube-system")));
}

TEST(a_rollout_blocks)
{
    struct findings findings = predict(
        "{apiVersion: apps/v1, kind: Deployment, metadata: {name: d, namespace: default}, spec: "
        "{selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}}, " SPEC "}}}");

    assert_int_equal(findings.lines[FINDING_BLOCKER].count, 2);
    yaml_doc_assert_text((const char *)findings.lines[FINDING_BLOCKER].elements[0].text,
        "would start a rollout by creating replicasets.apps default/d-");
}

TEST(creating_a_pod_blocks_unless_it_starts_a_job)
{
    struct findings findings = predict(
        "{apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r, namespace: default}, spec: "
        "{selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}}, " SPEC "}}}");

    assert_int_equal(findings.lines[FINDING_BLOCKER].count, 1);
    yaml_doc_assert_text((const char *)findings.lines[FINDING_BLOCKER].elements[0].text,
        "would create pods default/r-");
    findings =
        predict("{apiVersion: batch/v1, kind: Job, metadata: {name: j, namespace: default}, spec: "
                "{selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}}, spec: "
                "{restartPolicy: Never, containers: [{name: c, image: i}]}}}}");
    assert_int_equal(findings.lines[FINDING_BLOCKER].count, 0);
}
