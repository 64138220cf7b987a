/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/roster.h"
#include "support/crew_rig.h"
#include "unit/unit.h"

/* `node` is the YAML of the pod's node, or NULL if it does not exist. */
static void assert_deleted(const char *node, const char *phase, const char *reason)
{
    static const struct reactor *const reactors[] = {&node_eviction_reactor, &pod_garbage_reactor};
    static struct crew_rig rig;
    struct doc pod;

    crew_rig_init(&rig, reactors, 2);
    rig.now_ms = 1767225600000; /* 2026-01-01T00:00:00Z */
    crew_mail_begin(&rig.mail);
    if (node != NULL) {
        crew_rig_put(&rig, node);
    }
    crew_rig_put(&rig,
        "{apiVersion: v1, kind: Pod, metadata: {name: a, finalizers: [a.example/b]}, spec: "
        "{nodeName: node1, containers: [{name: c, image: i}]}, status: {phase: Running}}");
    crew_rig_wait(&rig, 41000);
    pod = crew_rig_get(&rig, "pods", "a");
    assert_string_equal(crew_rig_text(&rig, &pod, "status.phase"), phase);
    assert_string_equal(crew_rig_text(&rig, &pod, "status.conditions.0.type"), "DisruptionTarget");
    assert_string_equal(crew_rig_text(&rig, &pod, "status.conditions.0.status"), "True");
    assert_string_equal(crew_rig_text(&rig, &pod, "status.conditions.0.reason"), reason);
    assert_string_not_equal(crew_rig_text(&rig, &pod, "metadata.deletionTimestamp"), "");
    assert_true(crew_is_idle(rig.crew));
    assert_int_equal(rig.failures, 0);
    crew_rig_deinit(&rig);
}

#define TAINTED(key)                                                                               \
    "{apiVersion: v1, kind: Node, metadata: {name: node1}, spec: {taints: [{key: " key             \
    ", effect: NoExecute, timeAdded: '2026-01-01T00:00:00Z'}]}}"

TEST(a_pod_that_a_taint_evicts_is_a_disruption_target)
{
    assert_deleted(TAINTED("a"), "Running", "DeletionByTaintManager");
}

TEST(a_pod_of_a_lost_node_fails_too)
{
    assert_deleted(NULL, "Failed", "DeletionByPodGC");
    assert_deleted(
        TAINTED("node.kubernetes.io/out-of-service"), "Failed", "DeletionByTaintManager");
}
