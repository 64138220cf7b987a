/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "controllers/roster.h"
#include "support/crew_rig.h"

static struct crew_rig rig;

static int setup(void **cmocka_state)
{
    static const struct reactor *const reactors[] = {&pod_garbage_reactor};

    (void)cmocka_state;
    crew_rig_init(&rig, reactors, 1);
    rig.now_ms = 1767225600000; /* 2026-01-01T00:00:00Z */
    crew_mail_begin(&rig.mail);
    crew_rig_settle(&rig);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    crew_rig_deinit(&rig);
    return 0;
}

static void put_pod(const char *name, const char *node, const char *created)
{
    char yaml[512];

    (void)snprintf(yaml, sizeof yaml,
        "{apiVersion: v1, kind: Pod, metadata: {name: %s, creationTimestamp: '%s'}, spec: "
        "{nodeName: '%s', containers: [{name: c, image: i}]}}",
        name, created, node);
    crew_rig_put(&rig, yaml);
}

static void pods_of_a_node_that_stays_away_go(void **cmocka_state)
{
    (void)cmocka_state;
    crew_rig_put(&rig, "{apiVersion: v1, kind: Node, metadata: {name: node1}}");
    crew_rig_put(&rig, "{apiVersion: v1, kind: Node, metadata: {name: node2}}");
    put_pod("a", "node1", "2025-01-01T00:00:00Z");
    put_pod("b", "node2", "2025-01-01T00:00:00Z");
    put_pod("c", "", "2025-01-01T00:00:00Z");
    crew_rig_wait(&rig, 100000);
    assert_int_equal(crew_rig_count(&rig, "pods"), 3);
    crew_rig_drop(&rig, "nodes", "node1");
    crew_rig_wait(&rig, 39000);
    assert_int_equal(crew_rig_count(&rig, "pods"), 3);
    crew_rig_wait(&rig, 2000);
    assert_int_equal(crew_rig_count(&rig, "pods"), 2);
    assert_true(crew_is_idle(rig.crew));
}

/* Its containers run on: of a StatefulSet's pod there would be two. */
static void pods_stay_where_the_agent_registers_its_node_again(void **cmocka_state)
{
    (void)cmocka_state;
    crew_rig_put(&rig, "{apiVersion: v1, kind: Node, metadata: {name: node1}}");
    put_pod("a", "node1", "2025-01-01T00:00:00Z");
    crew_rig_settle(&rig);
    crew_rig_drop(&rig, "nodes", "node1");
    crew_rig_wait(&rig, 5000);
    crew_rig_put(&rig, "{apiVersion: v1, kind: Node, metadata: {name: node1}}");
    crew_rig_wait(&rig, 100000);
    assert_int_equal(crew_rig_count(&rig, "pods"), 1);
}

static void a_young_pod_waits_for_its_node(void **cmocka_state)
{
    (void)cmocka_state;
    put_pod("a", "node1", "2026-01-01T00:00:00Z");
    put_pod("b", "node2", "2026-01-01T00:00:00Z");
    crew_rig_wait(&rig, 39000);
    assert_int_equal(crew_rig_count(&rig, "pods"), 2);
    crew_rig_put(&rig, "{apiVersion: v1, kind: Node, metadata: {name: node1}}");
    crew_rig_wait(&rig, 2000);
    assert_int_equal(crew_rig_count(&rig, "pods"), 1);
}

static void who_is_to_end_on_a_node_that_is_off_has_ended(void **cmocka_state)
{
    (void)cmocka_state;
    put_pod("a", "node1", "2025-01-01T00:00:00Z");
    crew_rig_put(&rig,
        "{apiVersion: v1, kind: Pod, metadata: {name: b, deletionTimestamp: "
        "'2026-01-01T00:00:00Z', deletionGracePeriodSeconds: 30}, spec: {nodeName: node1, "
        "containers: [{name: c, image: i}]}}");
    crew_rig_put(&rig, "{apiVersion: v1, kind: Node, metadata: {name: node1}, spec: {taints: "
                       "[{key: node.kubernetes.io/out-of-service-soon, effect: NoSchedule}]}, "
                       "status: {conditions: [{type: Ready, status: 'Unknown'}]}}");
    crew_rig_wait(&rig, 100000);
    assert_int_equal(crew_rig_count(&rig, "pods"), 2);
    crew_rig_put(&rig, "{apiVersion: v1, kind: Node, metadata: {name: node1}, spec: {taints: "
                       "[{key: node.kubernetes.io/out-of-service, effect: NoExecute}]}, status: "
                       "{conditions: [{type: Ready, status: 'Unknown'}]}}");
    crew_rig_settle(&rig);
    assert_int_equal(crew_rig_count(&rig, "pods"), 1);
}

static void assert_phase(const char *name, const char *phase)
{
    struct doc pod = crew_rig_get(&rig, "pods", name);

    assert_string_equal(crew_rig_text(&rig, &pod, "status.phase"), phase);
}

static void a_deleted_pod_without_a_node_fails(void **cmocka_state)
{
#define POD(metadata, spec)                                                                        \
    "{apiVersion: v1, kind: Pod, metadata: {finalizers: [example.com/f], " metadata                \
    "}, spec: {" spec "containers: [{name: c, image: i}]}, status: {phase: Pending}}"
#define DELETED ", deletionTimestamp: '2026-01-01T00:00:00Z', deletionGracePeriodSeconds: 0"
    (void)cmocka_state;
    crew_rig_put(&rig, "{apiVersion: v1, kind: Node, metadata: {name: node1}}");
    crew_rig_put(&rig, POD("name: deleted" DELETED, ""));
    crew_rig_put(&rig, POD("name: bound" DELETED, "nodeName: node1, "));
    crew_rig_put(&rig, POD("name: waiting", ""));
    crew_rig_wait(&rig, 4000);
    assert_phase("deleted", "Pending");
    crew_rig_wait(&rig, 2000);
    assert_phase("deleted", "Failed");
    assert_phase("bound", "Pending");
    assert_phase("waiting", "Pending");
    assert_true(crew_is_idle(rig.crew));
}

static void put_target(const char *name, const char *phase, const char *reason)
{
    char yaml[512];

    (void)snprintf(yaml, sizeof yaml,
        "{apiVersion: v1, kind: Pod, metadata: {name: %s}, spec: {containers: [{name: c, image: "
        "i}]}, "
        "status: {phase: %s, conditions: [{type: DisruptionTarget, status: 'True', reason: %s, "
        "lastTransitionTime: '2026-01-01T00:00:00Z'}]}}",
        name, phase, reason);
    crew_rig_put(&rig, yaml);
}

static void assert_target(const char *name, const char *status)
{
    struct doc pod = crew_rig_get(&rig, "pods", name);

    assert_string_equal(crew_rig_text(&rig, &pod, "status.conditions.0.status"), status);
}

static void a_disruption_without_a_deletion_ends_after_two_minutes(void **cmocka_state)
{
    (void)cmocka_state;
    put_target("stale", "Running", "DeletionByNodeShutdown");
    put_target("failed", "Failed", "DeletionByNodeShutdown");
    put_target("stopping", "Running", "TerminationByKubelet");
    crew_rig_wait(&rig, 119000);
    assert_target("stale", "True");
    crew_rig_wait(&rig, 2000);
    assert_target("stale", "False");
    assert_target("failed", "True");
    assert_target("stopping", "True");
    assert_true(crew_is_idle(rig.crew));
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(pods_of_a_node_that_stays_away_go),
        TEST(pods_stay_where_the_agent_registers_its_node_again),
        TEST(a_deleted_pod_without_a_node_fails),
        TEST(a_disruption_without_a_deletion_ends_after_two_minutes),
        TEST(a_young_pod_waits_for_its_node),
        TEST(who_is_to_end_on_a_node_that_is_off_has_ended),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
