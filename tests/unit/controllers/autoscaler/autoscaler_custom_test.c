/* SPDX-License-Identifier: Apache-2.0 */
/* The controller with custom and external metrics. The rig replays each of its decisions. */
#include "base/auto.h"
#include "base/base64.h"
#include "base/text.h"
#include "base/uuid.h"
#include "controllers/autoscaler/autoscaler_sample.h"
#include "controllers/roster.h"
#include "schema/field/field.h"
#include "support/crew_rig.h"
#include "unit/unit.h"

#define HPA "horizontalpodautoscalers"
#define UID "22222222-2222-4222-8222-222222222222"
#define QUEUE(name)                                                                                \
    "{type: External, external: {metric: {name: " name "}, target: {type: AverageValue, "          \
    "averageValue: '10'}}}"
#define AT_ONCE "behavior: {scaleDown: {stabilizationWindowSeconds: 0}}, "

enum { FAILS = -1, MISSING = -2, SYNC_MS = 5000 };

static struct crew_rig rig;

static int setup(void **cmocka_state)
{
    static const struct reactor *const reactors[] = {&autoscaler_reactor};

    (void)cmocka_state;
    crew_rig_lead(&rig, reactors, 1);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    assert_int_equal(rig.failures, 0);
    crew_rig_deinit(&rig);
    return 0;
}

#define PUT(...) crew_rig_put(&rig, (const char *)text_format(&rig.arena, __VA_ARGS__).base)

static void put_target(int replicas)
{
    PUT("{apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: web}, spec: {replicas: %d, "
        "selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}}, spec: "
        "{containers: [{name: c, image: i}]}}}}",
        replicas);
}

/* An edit keeps the status. */
static void put_autoscaler(const char *fields, const char *metrics)
{
    struct doc old = crew_rig_get(&rig, HPA, "web"), now;
    struct tree tree = {.arena = &rig.arena};

    PUT("{apiVersion: autoscaling/v2, kind: HorizontalPodAutoscaler, metadata: {name: web, "
        "uid: " UID
        "}, spec: {%smaxReplicas: 20, scaleTargetRef: {apiVersion: apps/v1beta2, kind: ReplicaSet, "
        "name: web}, metrics: [%s]}}",
        fields, metrics);
    if (old.type == DOC_OBJECT) {
        now = crew_rig_get(&rig, HPA, "web");
        SET_FIELD(&tree, &now, Object.status, *GET(&old, Object.status));
        crew_rig_put_doc(&rig, schema_kind_named(bytes_of_string(HPA)), now);
    }
    crew_rig_settle(&rig);
}

/* Publish samples of the first two metrics, taken `age_ms` ago, and let the controller see them. */
static void put_samples(int first, int second, uint64_t age_ms)
{
    AUTO(buffer_deinit) struct buffer figures = {.size_max = 4096};
    AUTO(buffer_deinit) struct buffer text = {.size_max = 4096};
    struct doc autoscaler = crew_rig_get(&rig, HPA, "web");
    struct doc target = crew_rig_get(&rig, "replicasets", "web");
    const struct doc *metrics = GET(&autoscaler, HorizontalPodAutoscaler.spec.metrics);
    struct autoscaler_sample sample = {.replicas = GET_INT(&target, ReplicaSet.spec.replicas),
        .taken_ms = rig.now_ms - age_ms,
        .received_ms = rig.now_ms};
    const int values[] = {first, second};
    struct pack_writer writer;

    assert_true(uuid_read(GET_TEXT(&target, Object.metadata.uid), sample.target));
    pack_writer_init(&writer, &figures);
    autoscaler_sample_begin(&writer, second == MISSING ? 1 : 2);
    for (uint32_t i = 0; i < 2 && values[i] != MISSING; i++) {
        AUTO(buffer_deinit) struct buffer value = {.size_max = 64};
        struct pack_writer value_writer;

        pack_writer_init(&value_writer, &value);
        if (values[i] == FAILS) {
            pack_write_str(&value_writer, bytes_of_string("down"));
        } else {
            pack_write_int(&value_writer, (int64_t)values[i] * 1000);
        }
        assert_int_equal(autoscaler_sample_identify(&metrics->elements[i], sample.metric), ERR_OK);
        sample.value = buffer_bytes(&value);
        autoscaler_sample_write(&writer, &sample);
    }
    assert_int_equal(base64_encode(buffer_bytes(&figures), &text), ERR_OK);
    PUT("{apiVersion: reckon.dev/v1, kind: Measurement, metadata: {name: autoscaler-" UID
        "}, status: {figures: \"%.*s\"}}",
        TEXT_OF(buffer_bytes(&text)));
    crew_rig_wait(&rig, SYNC_MS);
}

static const char *text_at(const char *resource, const char *path)
{
    struct doc doc = crew_rig_get(&rig, resource, "web");

    return crew_rig_text(&rig, &doc, path);
}

#define assert_replicas(count) assert_string_equal(text_at("replicasets", "spec.replicas"), #count)
#define assert_status(path, expected) assert_string_equal(text_at(HPA, "status." path), expected)

TEST_WITH(an_empty_queue_scales_to_zero, setup, teardown)
{
    put_target(1);
    put_autoscaler(AT_ONCE "minReplicas: 0, ", QUEUE("a"));
    put_samples(0, MISSING, 0);
    assert_replicas(0);
    crew_rig_wait(&rig, SYNC_MS);
    put_samples(25, MISSING, 0);
    assert_replicas(3);
    assert_status("conditions.1.reason", "ValidMetricFound");
    crew_rig_wait(&rig, AUTOSCALER_SAMPLE_LIFE_MS);
    assert_replicas(3);
    assert_status("conditions.1.message",
        "the HPA was unable to compute the replica count: unable to get external metric a: no "
        "sample has arrived in the last 90 s");
}

static void scale_to_zero(void)
{
    put_target(1);
    put_autoscaler(AT_ONCE "minReplicas: 0, ", QUEUE("a"));
    put_samples(0, MISSING, 0);
    assert_replicas(0);
    assert_status("conditions.4.type", "ScaledToZero");
    assert_status("conditions.4.status", "True");
}

TEST_WITH(a_higher_minimum_starts_what_the_autoscaler_has_stopped, setup, teardown)
{
    scale_to_zero();
    put_autoscaler(AT_ONCE "minReplicas: 2, ", QUEUE("a"));
    assert_replicas(2);
    assert_status("conditions.4.status", "False");
    assert_status("conditions.4.reason", "NotScaledToZero");
}

TEST_WITH(what_a_user_has_stopped_stays_stopped, setup, teardown)
{
    scale_to_zero();
    put_target(2);
    put_samples(20, MISSING, 0);
    put_target(0);
    for (int i = 0; i < 3; i++) {
        put_samples(50, MISSING, 0);
        assert_replicas(0);
        assert_status("conditions.1.reason", "ScalingDisabled");
    }
}

TEST_WITH(what_a_user_stops_while_metrics_fail_stays_stopped, setup, teardown)
{
    put_target(1);
    put_autoscaler(AT_ONCE "minReplicas: 0, ", QUEUE("a"));
    crew_rig_wait(&rig, AUTOSCALER_SAMPLE_LIFE_MS + SYNC_MS);
    assert_status("conditions.1.reason", "FailedGetExternalMetric");
    put_target(0);
    put_samples(50, MISSING, 0);
    assert_replicas(0);
}

/* Without its last condition, the status is the one that 0.11.0 writes. */
static void drop_zero_condition(void)
{
    struct doc autoscaler = crew_rig_get(&rig, HPA, "web");
    struct doc conditions = *GET(&autoscaler, HorizontalPodAutoscaler.status.conditions);
    struct doc status = *GET(&autoscaler, Object.status);
    struct tree tree = {.arena = &rig.arena};

    assert_int_equal(conditions.count, 5);
    conditions.count--;
    SET_FIELD(&tree, &status, HorizontalPodAutoscalerStatus.conditions, conditions);
    SET_FIELD(&tree, &autoscaler, Object.status, status);
    crew_rig_put_doc(&rig, schema_kind_named(bytes_of_string(HPA)), autoscaler);
}

TEST_WITH(what_an_earlier_release_has_stopped_is_started_again, setup, teardown)
{
    scale_to_zero();
    assert_status("conditions.0.reason", "SucceededRescale");
    drop_zero_condition();
    put_samples(0, MISSING, 0);
    put_samples(0, MISSING, 0);
    assert_status("conditions.0.reason", "ReadyForNewScale");
    drop_zero_condition();
    put_samples(25, MISSING, 0);
    assert_replicas(3);
}

TEST_WITH(a_sample_must_be_newer_than_the_last_scaling, setup, teardown)
{
    put_target(10);
    put_autoscaler(AT_ONCE, QUEUE("a"));
    put_samples(40, MISSING, 0);
    assert_replicas(4);
    crew_rig_wait(&rig, SYNC_MS);
    put_samples(80, MISSING, SYNC_MS + 1);
    assert_replicas(4);
    put_samples(20, MISSING, 0); /* Too soon for scaling down. */
    assert_replicas(4);
    assert_status("conditions.0.reason", "SucceededRescale");
    assert_int_equal(crew_rig_count_events(&rig, "FailedGetExternalMetric"), 0);
    put_samples(20, MISSING, 0);
    assert_replicas(2);
}

TEST_WITH(a_scale_time_in_the_future_does_not_stop_scaling, setup, teardown)
{
    put_target(2);
    crew_rig_put(&rig,
        "{apiVersion: autoscaling/v2, kind: HorizontalPodAutoscaler, metadata: {name: web, "
        "uid: " UID "}, spec: {maxReplicas: 9}, status: {lastScaleTime: '2999-01-01T00:00:00Z'}}");
    put_autoscaler("", QUEUE("a"));
    put_samples(40, MISSING, 0);
    assert_replicas(4);
}

TEST_WITH(a_value_stays_with_its_metric, setup, teardown)
{
    put_target(2);
    put_autoscaler(AT_ONCE, QUEUE("a") "," QUEUE("b"));
    put_samples(FAILS, 20, 0);
    assert_status("currentMetrics.0.type", "");
    assert_status("currentMetrics.1.external.metric.name", "b");
    assert_int_equal(crew_rig_count_events(&rig, "FailedGetExternalMetric"), 1);
    put_autoscaler(AT_ONCE, QUEUE("b"));
    assert_status("currentMetrics.0.external.metric.name", "b");
    put_autoscaler(AT_ONCE, QUEUE("c"));
    assert_status("currentMetrics.0.type", "");
    assert_status("conditions.1.reason", "ValidMetricFound");
    crew_rig_wait(&rig, AUTOSCALER_SAMPLE_LIFE_MS);
    assert_status("conditions.1.reason", "FailedGetExternalMetric");
}

TEST_WITH(a_pending_metric_delays_only_scaling_down, setup, teardown)
{
    put_target(3);
    put_autoscaler(AT_ONCE, QUEUE("a") "," QUEUE("b"));
    put_samples(10, MISSING, 0);
    assert_replicas(3);
    assert_status("conditions.0.type", "");
    put_samples(50, MISSING, 0);
    assert_replicas(5);
}

TEST_WITH(an_old_sample_does_not_scale_down, setup, teardown)
{
    put_target(3);
    put_autoscaler("behavior: {scaleDown: {stabilizationWindowSeconds: 45}}, ", QUEUE("a"));
    put_samples(30, MISSING, 0);
    put_samples(10, MISSING, 0);
    crew_rig_wait(&rig, 70000);
    assert_replicas(3);
    put_samples(10, MISSING, 0);
    assert_replicas(1);
}

TEST_WITH(a_metric_beyond_the_limit_is_reported, setup, teardown)
{
    struct bytes metrics = bytes_of_string(QUEUE("last"));

    for (int i = 0; i < AUTOSCALER_METRICS_MAX; i++) {
        metrics = text_format(&rig.arena, QUEUE("a") ",%.*s", TEXT_OF(metrics));
    }
    put_target(3);
    put_autoscaler(AT_ONCE, (const char *)metrics.base);
    put_samples(10, MISSING, 0);
    assert_replicas(3);
    assert_non_null(strstr(text_at(HPA, "status.conditions.1.message"), "last: only the first 64"));
}

TEST_WITH(a_workload_that_is_woken_does_not_wait_for_the_window, setup, teardown)
{
    put_target(1);
    put_autoscaler("behavior: {scaleUp: {stabilizationWindowSeconds: 60}}, ", QUEUE("a"));
    put_samples(10, MISSING, 0);
    put_target(0);
    crew_rig_wait(&rig, SYNC_MS);
    assert_status("conditions.1.reason", "ScalingDisabled");
    crew_rig_wait(&rig, 60000);
    put_target(1);
    put_samples(40, MISSING, 0);
    assert_replicas(4);
}

TEST_WITH(a_refused_scaling_is_in_the_status, setup, teardown)
{
    crew_rig_put(&rig,
        "{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicy, metadata: "
        "{name: p}, spec: {matchConstraints: {resourceRules: [{apiGroups: [apps], apiVersions: "
        "[v1], operations: [UPDATE], resources: [replicasets/scale]}]}, validations: [{expression: "
        "'object.spec.replicas < 4', message: too many}]}}");
    crew_rig_put(&rig,
        "{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicyBinding, "
        "metadata: {name: p}, spec: {policyName: p, validationActions: [Deny]}}");
    put_target(2);
    put_autoscaler("", QUEUE("a"));
    put_samples(40, MISSING, 0);
    assert_replicas(2);
    assert_status("conditions.0.reason", "FailedUpdateScale");
    assert_non_null(strstr(text_at(HPA, "status.conditions.0.message"), "too many"));
    assert_status("lastScaleTime", "");
    assert_int_equal(crew_rig_count_events(&rig, "FailedRescale"), 1);
    assert_int_equal(crew_rig_count_events(&rig, "SuccessfulRescale"), 0);
    put_samples(30, MISSING, 0);
    assert_replicas(3);
}
