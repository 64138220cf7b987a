/* SPDX-License-Identifier: Apache-2.0 */
#include <stdio.h>

#include "controllers/roster.h"
#include "schema/moment.h"
#include "support/crew_rig.h"
#include "unit/unit.h"

static struct crew_rig rig;

static int setup(void **cmocka_state)
{
    static const struct reactor *const reactors[] = {&disruption_reactor};

    (void)cmocka_state;
    crew_rig_lead(&rig, reactors, 1);
    crew_rig_put(&rig, "{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: db, uid: "
                       "11111111-1111-4111-8111-111111111111}, spec: {replicas: 4, serviceName: d, "
                       "selector: {matchLabels: {app: db}}, template: {metadata: {labels: {app: "
                       "db}}, spec: {containers: [{name: c, image: i}]}}}}");
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    assert_int_equal(rig.failures, 0);
    crew_rig_deinit(&rig);
    return 0;
}

static void put_pod(int number, const char *ready)
{
    char yaml[640];

    (void)snprintf(yaml, sizeof yaml,
        "{apiVersion: v1, kind: Pod, metadata: {name: db-%d, labels: {app: db}, ownerReferences: "
        "[{apiVersion: apps/v1, kind: StatefulSet, name: db, controller: true, uid: "
        "11111111-1111-4111-8111-111111111111}]}, spec: {containers: [{name: c, image: i}]}, "
        "status: {phase: Running, conditions: [{type: Ready, status: \"%s\"}]}}",
        number, ready);
    crew_rig_put(&rig, yaml);
    crew_rig_settle(&rig);
}

static void put_budget(const char *rule)
{
    char yaml[256];

    (void)snprintf(yaml, sizeof yaml,
        "{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: b, generation: 1}, "
        "spec: {%s, selector: {matchLabels: {app: db}}}}",
        rule);
    crew_rig_put(&rig, yaml);
    crew_rig_settle(&rig);
}

static void assert_status(
    const char *allowed, const char *healthy, const char *desired, const char *expected)
{
    struct doc budget = crew_rig_get(&rig, "poddisruptionbudgets", "b");

    assert_string_equal(crew_rig_text(&rig, &budget, "status.disruptionsAllowed"), allowed);
    assert_string_equal(crew_rig_text(&rig, &budget, "status.currentHealthy"), healthy);
    assert_string_equal(crew_rig_text(&rig, &budget, "status.desiredHealthy"), desired);
    assert_string_equal(crew_rig_text(&rig, &budget, "status.expectedPods"), expected);
}

TEST_WITH(pods_above_min_available_may_be_evicted, setup, teardown)
{
    put_budget("minAvailable: 2");
    assert_status("0", "0", "2", "0");
    put_pod(0, "True");
    put_pod(1, "True");
    assert_status("0", "2", "2", "2");
    put_pod(2, "True");
    assert_status("1", "3", "2", "3");
    put_pod(0, "False");
    assert_status("0", "2", "2", "3");
}

TEST_WITH(pods_that_have_ended_are_expected_but_not_healthy, setup, teardown)
{
    put_budget("minAvailable: 1");
    put_pod(0, "True");
    put_pod(1, "True");
    crew_rig_put(&rig, "{apiVersion: v1, kind: Pod, metadata: {name: old, labels: {app: db}}, "
                       "spec: {containers: [{name: c, image: i}]}, status: {phase: Succeeded}}");
    crew_rig_settle(&rig);
    assert_status("1", "2", "1", "3");
}

TEST_WITH(missing_pods_count_against_the_desired_replicas, setup, teardown)
{
    put_budget("maxUnavailable: 25%");
    put_pod(0, "True");
    put_pod(1, "True");
    put_pod(2, "True");
    assert_status("0", "3", "3", "4");
    put_pod(3, "True");
    assert_status("1", "4", "3", "4");
}

static void put_workload_with_two_pods(int number)
{
    char yaml[640];

    (void)snprintf(yaml, sizeof yaml,
        "{apiVersion: v1, kind: ReplicationController, metadata: {name: w%d, uid: "
        "22222222-2222-4222-8222-%012d}, spec: {replicas: 2, selector: {app: db}, template: "
        "{metadata: {labels: {app: db}}, spec: {containers: [{name: c, image: i}]}}}}",
        number, number);
    crew_rig_put(&rig, yaml);
    for (int i = 0; i < 2; i++) {
        (void)snprintf(yaml, sizeof yaml,
            "{apiVersion: v1, kind: Pod, metadata: {name: w%d-%d, labels: {app: db}, "
            "ownerReferences: [{apiVersion: v1, kind: ReplicationController, name: w%d, "
            "controller: "
            "true, uid: 22222222-2222-4222-8222-%012d}]}, spec: {containers: [{name: c, image: "
            "i}]}, "
            "status: {phase: Running, conditions: [{type: Ready, status: \"True\"}]}}",
            number, i, number, number);
        crew_rig_put(&rig, yaml);
    }
}

TEST_WITH(a_budget_covers_256_workloads_and_names_the_limit_beyond, setup, teardown)
{
    struct doc budget;

    for (int i = 0; i < 256; i++) {
        put_workload_with_two_pods(i);
    }
    put_budget("maxUnavailable: 1");
    assert_status("1", "512", "511", "512");
    put_workload_with_two_pods(256);
    crew_rig_settle(&rig);
    budget = crew_rig_get(&rig, "poddisruptionbudgets", "b");
    assert_string_equal(crew_rig_text(&rig, &budget, "status.disruptionsAllowed"), "0");
    assert_non_null(strstr(crew_rig_text(&rig, &budget, "status.conditions.0.message"), "256"));
}

TEST_WITH(a_pod_that_a_client_lists_as_disrupted_is_unhealthy_for_two_minutes, setup, teardown)
{
    const struct moment now = {.seconds = (int64_t)(rig.now_ms / 1000)};
    char time[MOMENT_TEXT_MAX], yaml[400];

    put_pod(0, "True");
    put_pod(1, "True");
    (void)snprintf(yaml, sizeof yaml,
        "{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: b}, spec: "
        "{minAvailable: 1, selector: {}}, status: {disruptedPods: {db-0: '%.*s'}}}",
        (int)moment_write(&now, false, time), time);
    crew_rig_put(&rig, yaml);
    crew_rig_wait(&rig, 119000);
    assert_status("0", "1", "1", "2");
    crew_rig_wait(&rig, 1000);
    assert_status("1", "2", "1", "2");
}

/* An operator's scale may count shards or groups, and not pods. */
TEST_WITH(the_scale_of_a_stateful_sets_owner_does_not_count, setup, teardown)
{
    crew_rig_put(&rig,
        "{apiVersion: v1, kind: ReplicationController, metadata: {name: shards, uid: "
        "22222222-2222-4222-8222-222222222222}, spec: {replicas: 1}}");
    crew_rig_put(&rig,
        "{apiVersion: apps/v1, kind: StatefulSet, spec: {replicas: 2}, metadata: {name: db, uid: "
        "11111111-1111-4111-8111-111111111111, ownerReferences: [{apiVersion: v1, kind: "
        "ReplicationController, "
        "name: shards, controller: true, uid: 22222222-2222-4222-8222-222222222222}]}}");
    put_budget("maxUnavailable: 1");
    put_pod(0, "True");
    put_pod(1, "True");
    assert_status("1", "2", "1", "2");
}

TEST_WITH(a_budget_without_a_bound_allows_nothing, setup, teardown)
{
    put_budget("unhealthyPodEvictionPolicy: IfHealthyBudget");
    put_pod(0, "True");
    assert_status("0", "1", "0", "0");
}
