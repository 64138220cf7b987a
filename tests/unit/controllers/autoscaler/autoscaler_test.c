/* SPDX-License-Identifier: Apache-2.0 */
#include <stdio.h>

#include "base/auto.h"
#include "base/base64.h"
#include "base/text.h"
#include "base/uuid.h"
#include "controllers/roster.h"
#include "schema/groups/metrics/measurement.h"
#include "schema/moment.h"
#include "support/crew_rig.h"
#include "unit/unit.h"

#define CPU(amount) "resources: {requests: {cpu: " amount "}}"

enum { WINDOW_MS = 10000 };

static struct crew_rig rig;
static uint64_t window_ms;
static const char *pod_spec;
static char ready_since[MOMENT_TEXT_MAX];

static int setup(void **cmocka_state)
{
    static const struct reactor *const reactors[] = {&autoscaler_reactor};

    (void)cmocka_state;
    window_ms = WINDOW_MS;
    pod_spec = "containers: [{name: c, image: i, " CPU("100m") "}]";
    (void)snprintf(ready_since, sizeof ready_since, "2020-01-01T00:00:09Z");
    crew_rig_lead(&rig, reactors, 1);
    crew_rig_put(&rig, "{apiVersion: v1, kind: Node, metadata: {name: n1}}");
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    assert_int_equal(rig.failures, 0);
    crew_rig_deinit(&rig);
    return 0;
}

static void put_target(int replicas)
{
    char yaml[400];

    (void)snprintf(yaml, sizeof yaml,
        "{apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: web}, spec: {replicas: %d, "
        "selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}}, spec: "
        "{containers: [{name: c, image: i}]}}}, status: {replicas: %d}}",
        replicas, replicas);
    crew_rig_put(&rig, yaml);
}

static void put_autoscaler(const char *target, const char *metrics)
{
    char yaml[600];

    (void)snprintf(yaml, sizeof yaml,
        "{apiVersion: autoscaling/v2, kind: HorizontalPodAutoscaler, metadata: {name: web}, spec: "
        "{minReplicas: 1, maxReplicas: 5, scaleTargetRef: {apiVersion: apps/v1, kind: ReplicaSet, "
        "name: %s}, metrics: [%s]}}",
        target, metrics);
    crew_rig_put(&rig, yaml);
    crew_rig_settle(&rig);
}

#define HALF                                                                                       \
    "{type: Resource, resource: {name: cpu, target: {type: Utilization, averageUtilization: 50}}}"
#define HALF_OF_C                                                                                  \
    "{type: ContainerResource, containerResource: {name: cpu, container: c, "                      \
    "target: {type: Utilization, averageUtilization: 50}}}"

/* Create pods that each use `millis` millicores in their container "c". */
static void put_pods(int count, uint64_t millis)
{
    AUTO(buffer_deinit) struct buffer figures = {.size_max = 4096};
    AUTO(buffer_deinit) struct buffer text = {.size_max = 4096};
    const struct measurement_container container = {
        bytes_of_string("c"), {window_ms, millis * 1000000, 1 << 20}};
    struct pack_writer writer;
    char yaml[2048];

    pack_writer_init(&writer, &figures);
    measurement_write(&writer, rig.now_ms, &container.use, (uint32_t)count);
    for (int i = 0; i < count; i++) {
        char uid_text[64];
        uint8_t uid[UUID_SIZE];

        (void)snprintf(uid_text, sizeof uid_text, "11111111-1111-4111-8111-1111111111%02d", i);
        assert_true(uuid_read(bytes_of_string(uid_text), uid));
        (void)snprintf(yaml, sizeof yaml,
            "{apiVersion: v1, kind: Pod, metadata: {name: web-%d, uid: %s, labels: {app: web}}, "
            "spec: {nodeName: n1, %s}, status: {phase: Running, startTime: \"%s\", conditions: "
            "[{type: Ready, status: \"True\", lastTransitionTime: \"%s\"}]}}",
            i, uid_text, pod_spec, ready_since, ready_since);
        crew_rig_put(&rig, yaml);
        measurement_write_pod(&writer, uid, 1);
        measurement_write_container(&writer, &container);
    }
    assert_int_equal(pack_writer_result(&writer), ERR_OK);
    assert_int_equal(base64_encode(buffer_bytes(&figures), &text), ERR_OK);
    (void)snprintf(yaml, sizeof yaml,
        "{apiVersion: reckon.dev/v1, kind: Measurement, metadata: {name: n1}, status: {figures: "
        "\"%.*s\"}}",
        (int)text.size, (const char *)text.base);
    crew_rig_put(&rig, yaml);
}

static void assert_text(const char *resource, const char *path, const char *expected)
{
    struct doc doc = crew_rig_get(&rig, resource, "web");

    assert_string_equal(crew_rig_text(&rig, &doc, path), expected);
}

TEST_WITH(high_usage_scales_up, setup, teardown)
{
    put_target(2);
    put_pods(2, 80);
    put_autoscaler("web", HALF);
    assert_text("replicasets", "spec.replicas", "4");
    assert_text("horizontalpodautoscalers", "status.desiredReplicas", "4");
    assert_text("horizontalpodautoscalers",
        "status.currentMetrics.0.resource.current.averageUtilization", "80");
    assert_text("horizontalpodautoscalers", "status.conditions.0.reason", "SucceededRescale");
    assert_text("horizontalpodautoscalers", "status.conditions.1.status", "True");
}

TEST_WITH(a_tolerance_above_one_is_obeyed, setup, teardown)
{
    static const char *const cases[][2] = {{"1E", "2"}, {"10", "2"}, {"2", "5"}};
    char yaml[600];

    put_target(2);
    put_pods(2, 200);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        (void)snprintf(yaml, sizeof yaml,
            "{apiVersion: autoscaling/v2, kind: HorizontalPodAutoscaler, metadata: {name: web}, "
            "spec: {minReplicas: 1, maxReplicas: 5, scaleTargetRef: {apiVersion: apps/v1, kind: "
            "ReplicaSet, name: web}, metrics: [" HALF "], behavior: {scaleUp: {tolerance: '%s'}}}}",
            cases[i][0]);
        crew_rig_put(&rig, yaml);
        crew_rig_settle(&rig);
        assert_text("replicasets", "spec.replicas", cases[i][1]);
    }
}

TEST_WITH(low_usage_scales_down_after_five_minutes, setup, teardown)
{
    put_target(4);
    put_pods(4, 50);
    put_autoscaler("web", HALF);
    put_pods(4, 10);
    crew_rig_wait(&rig, 60000);
    assert_text("replicasets", "spec.replicas", "4");
    assert_text("horizontalpodautoscalers", "status.conditions.0.reason", "ScaleDownStabilized");
    crew_rig_wait(&rig, 300000);
    assert_text("replicasets", "spec.replicas", "1");
}

TEST_WITH(a_new_autoscaler_does_not_scale_down_at_once, setup, teardown)
{
    put_target(4);
    put_pods(4, 10);
    put_autoscaler("web", HALF);
    assert_text("replicasets", "spec.replicas", "4");
    assert_text("horizontalpodautoscalers", "status.conditions.0.reason", "ScaleDownStabilized");
}

TEST_WITH(small_metric_changes_are_not_written, setup, teardown)
{
    uint32_t entries;

    put_target(2);
    put_pods(2, 50);
    put_autoscaler("web", HALF);
    crew_rig_wait(&rig, 10000);
    entries = rig.entries;
    put_pods(2, 52);
    crew_rig_wait(&rig, 60000);
    assert_int_equal(rig.entries, entries);
}

TEST_WITH(bounds_apply_without_metrics, setup, teardown)
{
    put_target(9);
    put_autoscaler("web", HALF);
    assert_text("replicasets", "spec.replicas", "5");
    put_target(0); /* Zero replicas disables autoscaling. */
    crew_rig_wait(&rig, 10000);
    assert_text("replicasets", "spec.replicas", "0");
    assert_text("horizontalpodautoscalers", "status.conditions.1.reason", "ScalingDisabled");
}

TEST_WITH(scaling_and_metric_failures_are_reported, setup, teardown)
{
    put_autoscaler("web", HALF);
    assert_text("horizontalpodautoscalers", "status.conditions.0.reason", "FailedGetScale");
    put_target(2);
    crew_rig_wait(&rig, 10000);
    assert_text(
        "horizontalpodautoscalers", "status.conditions.1.reason", "FailedGetResourceMetric");
    put_autoscaler("web", HALF_OF_C);
    assert_text("horizontalpodautoscalers", "status.conditions.1.reason",
        "FailedGetContainerResourceMetric");
}

TEST_WITH(usage_from_before_a_scaling_is_not_applied_again, setup, teardown)
{
    put_target(5);
    put_pods(5, 30);
    crew_rig_put(&rig,
        "{apiVersion: autoscaling/v2, kind: HorizontalPodAutoscaler, metadata: {name: web}, spec: "
        "{maxReplicas: 5, scaleTargetRef: {apiVersion: apps/v1, kind: ReplicaSet, name: web}, "
        "behavior: {scaleDown: {stabilizationWindowSeconds: 0}}, metrics: [" HALF "]}}");
    crew_rig_settle(&rig);
    assert_text("replicasets", "spec.replicas", "3");
    crew_rig_drop(&rig, "pods", "web-3");
    crew_rig_drop(&rig, "pods", "web-4");
    crew_rig_wait(&rig, 5000);
    put_pods(3, 32); /* Half of this window is before the scaling. */
    crew_rig_wait(&rig, 20000);
    assert_text("replicasets", "spec.replicas", "3");
    crew_rig_wait(&rig, 10000); /* By now, only a node's clock can explain the old time. */
    assert_text("replicasets", "spec.replicas", "2");
}

TEST_WITH(startup_usage_is_ignored, setup, teardown)
{
    struct moment ready = {.seconds = (int64_t)(rig.now_ms / 1000) - 9};

    put_target(2);
    window_ms = 1500; /* Containers that have just restarted. */
    put_pods(2, 900);
    put_autoscaler("web", HALF);
    assert_text("replicasets", "spec.replicas", "2");
    ready_since[moment_write(&ready, false, ready_since)] = '\0';
    /* The sample began in the second in which the pod became ready. */
    window_ms = rig.now_ms - (uint64_t)ready.seconds * 1000 - 300;
    put_pods(2, 900);
    put_autoscaler("web", HALF);
    assert_text("replicasets", "spec.replicas", "2");
    window_ms -= 1000;
    put_pods(2, 900);
    put_autoscaler("web", HALF);
    assert_text("replicasets", "spec.replicas", "4");
}

TEST_WITH(the_history_of_an_earlier_release_moves_into_the_status, setup, teardown)
{
    struct doc doc;

    put_target(4);
    put_pods(4, 1);
    crew_rig_put(&rig,
        "{apiVersion: autoscaling/v2, kind: HorizontalPodAutoscaler, metadata: {name: web, "
        "annotations: {reckon.dev/autoscaler: '=3'}}, spec: {minReplicas: 1, maxReplicas: 5, "
        "scaleTargetRef: {apiVersion: apps/v1, kind: ReplicaSet, name: web}, metrics: [" HALF
        "]}}");
    crew_rig_settle(&rig);
    assert_text("replicasets", "spec.replicas", "3");
    assert_text(
        "horizontalpodautoscalers", "status.conditions.3.type", "reckon.dev/ScalingHistory");
    doc = crew_rig_get(&rig, "horizontalpodautoscalers", "web");
    assert_null(doc_lookup(&doc, "metadata.annotations"));
}

#define SIDECAR                                                                                    \
    "initContainers: [{name: once, image: i}, "                                                    \
    "{name: c, image: i, restartPolicy: Always, " CPU("100m") "}], "
#define MAIN(name, amount) "containers: [{name: " name ", image: i, " CPU(amount) "}]"

TEST(utilization_counts_the_requests_of_sidecars_and_of_the_pod)
{
    static const char *const cases[][3] = {
        {SIDECAR MAIN("m", "100m"), HALF, "40"},
        {SIDECAR MAIN("m", "'0'"), HALF, "80"},
        {SIDECAR MAIN("m", "300m"), HALF_OF_C, "80"},
        {"containers: [{name: c, image: i}], " CPU("400m"), HALF, "20"},
        {MAIN("c", "100m") ", " CPU("400m"), HALF, "20"},
        {MAIN("c", "100m") ", " CPU("400m"), HALF_OF_C, "80"},
    };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        (void)setup(NULL);
        pod_spec = cases[i][0];
        put_target(2);
        put_pods(2, 80);
        put_autoscaler("web", cases[i][1]);
        assert_text("horizontalpodautoscalers",
            strcmp(cases[i][1], HALF) == 0
                ? "status.currentMetrics.0.resource.current.averageUtilization"
                : "status.currentMetrics.0.containerResource.current.averageUtilization",
            cases[i][2]);
        (void)teardown(NULL);
    }
}

TEST_WITH(a_pending_pod_does_not_prevent_scaling_down, setup, teardown)
{
    put_target(2);
    put_pods(1, 10);
    crew_rig_put(&rig, "{apiVersion: v1, kind: Pod, metadata: {name: waits, labels: {app: web}}, "
                       "status: {phase: Pending}, spec: {" MAIN("c", "100m") "}}");
    put_autoscaler("web", HALF);
    crew_rig_wait(&rig, 360000);
    assert_text("replicasets", "spec.replicas", "1");
}

#define SECOND(kind, name)                                                                         \
    "{apiVersion: autoscaling/v2, kind: HorizontalPodAutoscaler, metadata: {name: second}, "       \
    "spec: {minReplicas: 1, maxReplicas: 5, metrics: [" HALF                                       \
    "], scaleTargetRef: {apiVersion: apps/v1, kind: " kind ", name: " name "}}}"

TEST_WITH(two_autoscalers_of_one_target_do_not_scale_it, setup, teardown)
{
    put_target(2);
    crew_rig_put(&rig, SECOND("ReplicaSet", "web"));
    put_autoscaler("web", HALF);
    put_pods(2, 80);
    crew_rig_wait(&rig, 10000);
    assert_text("replicasets", "spec.replicas", "2");
    assert_text("horizontalpodautoscalers", "status.conditions.1.reason", "AmbiguousSelector");

    crew_rig_put(&rig, SECOND("Deployment", "web"));
    crew_rig_wait(&rig, 10000);
    assert_text("replicasets", "spec.replicas", "4");
    crew_rig_put(&rig, SECOND("ReplicaSet", "web-2"));
    put_pods(4, 80);
    crew_rig_wait(&rig, 30000);
    assert_text("replicasets", "spec.replicas", "5");
}

TEST_WITH(an_autoscaler_stops_if_another_target_selects_its_pods, setup, teardown)
{
    put_target(2);
    crew_rig_put(&rig, "{apiVersion: apps/v1, kind: Deployment, metadata: {name: all}, spec: "
                       "{selector: {matchLabels: {app: web}}, template: {metadata: {labels: "
                       "{app: web}}, spec: {containers: [{name: c, image: i}]}}}}");
    crew_rig_put(&rig, SECOND("Deployment", "all"));
    put_autoscaler("web", HALF);
    put_pods(2, 80);
    crew_rig_wait(&rig, 10000);
    assert_text("replicasets", "spec.replicas", "2");
    assert_text("horizontalpodautoscalers", "status.conditions.1.reason", "AmbiguousSelector");
}
