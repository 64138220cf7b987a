/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The HorizontalPodAutoscaler (HPA) controller: scales the target to the number of replicas that
 * its load requires.
 *
 * Pod resource metrics are not stored in the log. measure() records the metrics of the pods that
 * count, and the log entry of the decision carries them (state/origin.h). The state needed between
 * two reconcile runs, the recommendations and scale events of the last few minutes, is stored in a
 * condition of the HPA's status.
 */
#include "controllers/autoscaler/autoscaler.h"

#include <stdio.h>

#include "base/auto.h"
#include "base/text.h"
#include "base/try.h"
#include "controllers/autoscaler/autoscaler_metric.h"
#include "controllers/autoscaler/autoscaler_rule.h"
#include "controllers/common/reaction_write.h"
#include "controllers/lookup.h"
#include "controllers/pod_facts.h"
#include "controllers/reaction.h"
#include "controllers/status/status_condition.h"
#include "schema/builtin.h"
#include "schema/field/condition.h"
#include "schema/field/field.h"
#include "schema/groups/autoscaling/scale.h"
#include "schema/groups/metrics/measurement.h"
#include "schema/pod/pod_resources.h"
#include "schema/quantity.h"
#include "state/object_doc.h"
#include "state/object_figures.h"
#include "state/object_peek.h"

#define MEMORY "reckon.dev/ScalingHistory"
#define OLD_MEMORY "reckon.dev/autoscaler" /* The annotation of releases up to 0.3.0. */

enum {
    SYNC_PERIOD_MS = 5000,
    NEW_POD_S = 300,      /* Kubernetes' CPU initialization period. */
    WINDOW_MIN_MS = 5000, /* A shorter CPU sample reflects container startup. */
    FIRST_READY_S = 30,   /* Kubernetes' initial readiness delay. */
    TOLERANCE = 100000000 /* The default tolerance of 0.1, in billionths. */
};

/* -- Change handlers --------------------------------------------------------------------------- */

static void on_change(const struct change *change, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch)
{
    (void)view;
    if (kind->builtin == KIND_HORIZONTAL_POD_AUTOSCALER && change->after != NULL) {
        reactor_touch(touch, change_key(change));
    }
}

/* -- Recorded measurements --------------------------------------------------------------------- */

/* Append the measurement of one pod, if it has one. */
static enum err write_pod(
    const struct view *view, const struct object *object, struct buffer *out_measured)
{
    AUTO(buffer_deinit) struct buffer figures = {.size_max = MEASUREMENT_SIZE_MAX};
    const struct measurement_usage nothing = {0};
    struct measurement_container container;
    struct measurement measurement;
    struct measurement_pod pod;
    struct pack_writer writer;
    enum err err =
        object_metrics_read(view, object_peek_text(object, "spec", "nodeName"), &figures);

    if (err == ERR_OK) {
        err = measurement_read(buffer_bytes(&figures), &measurement);
    }
    if (err != ERR_OK || !measurement_find(buffer_bytes(&figures), object_uid(object), &pod)) {
        return err == ERR_NO_MEMORY ? err : ERR_OK;
    }
    pack_writer_init(&writer, out_measured);
    measurement_write(&writer, measurement.taken_ms, &nothing, 1);
    measurement_write_pod(&writer, object_uid(object), pod.left);
    while (measurement_next_container(&pod, &container)) {
        measurement_write_container(&writer, &container);
    }
    return pack_writer_result(&writer);
}

static enum err measure(const struct reactor_input *input, struct buffer *out_measured)
{
    struct scaling scaling;

    TRY(autoscaler_begin(&scaling, input));
    for (uint32_t i = 0; i < scaling.pods_count; i++) {
        TRY(write_pod(input->view, scaling.pods[i], out_measured));
    }
    return autoscaler_metric_append_values(input->view, input->key, input->now_ms, out_measured);
}

/* Find the pod in the recorded measurements. Returns false if it is missing. */
static bool find_measured(const struct scaling *scaling, const struct object *pod,
    struct measurement *out_measurement, struct measurement_pod *out_pod)
{
    struct pack_reader reader;

    pack_reader_init(&reader, scaling->input->measured);
    while (pack_reader_next(&reader) == PACK_ARRAY) {
        struct bytes one = pack_read_value(&reader);

        if (measurement_find(one, object_uid(pod), out_pod)) {
            return measurement_read(one, out_measurement) == ERR_OK;
        }
    }
    return false;
}

/* -- Metrics ----------------------------------------------------------------------------------- */

/* A Resource or ContainerResource metric. */
struct resource {
    struct bytes name, container; /* An empty `container` means all containers. */
    bool is_cpu;
    struct autoscaler_target target;
};

/* Sum the pod's usage, in thousandths. Returns false if a selected container has no sample. */
static bool read_usage(const struct resource *resource, struct measurement_pod *pod,
    int64_t *out_used, uint64_t *out_window_ms)
{
    struct measurement_container container;
    bool is_found = false;

    *out_used = 0;
    *out_window_ms = 0;
    while (measurement_next_container(pod, &container)) {
        if (resource->container.size > 0 && !bytes_are_equal(resource->container, container.name)) {
            continue;
        }
        if (container.use.window_ms == 0) {
            return false;
        }
        is_found = true;
        *out_used += resource->is_cpu ? (int64_t)(container.use.cpu / 1000000)
                                      : (int64_t)container.use.memory * 1000;
        *out_window_ms = container.use.window_ms;
    }
    return is_found;
}

static bool is_pending(const struct object *pod)
{
    struct pod_facts facts;

    pod_facts_read(pod, &facts);
    return facts.phase_rank == 0;
}

/* Whether to ignore the pod's usage, because it may reflect startup or predate readiness. */
static bool is_unready(const struct scaling *scaling, const struct resource *resource,
    const struct object *pod, uint64_t taken_ms, uint64_t window_ms)
{
    int64_t now_s = (int64_t)(scaling->input->now_ms / 1000);
    int64_t started_s = lookup_seconds(object_peek_text(pod, "status", "startTime"));
    struct pod_facts facts;

    pod_facts_read(pod, &facts);
    if (!resource->is_cpu) {
        return false;
    }
    if (started_s == 0 || facts.ready_since == 0 || window_ms < WINDOW_MIN_MS) {
        return true;
    }
    /* ready_since is truncated to seconds, so assume the end of that second. */
    return started_s + NEW_POD_S > now_s
               ? !facts.is_ready ||
                     (int64_t)taken_ms < (facts.ready_since + 1) * 1000 + (int64_t)window_ms
               : !facts.is_ready && started_s + FIRST_READY_S > facts.ready_since;
}

/* Sum the requests of the selected containers and sidecars, in thousandths. Pod-level requests take
 * precedence unless the metric names a container. Returns the name of the first selected container
 * that has no request, or empty if all have one. */
static struct bytes read_request(
    const struct resource *resource, const struct doc *spec, int64_t *out_requested)
{
    static const field_id lists[] = {FIELD(PodSpec.containers), FIELD(PodSpec.initContainers)};
    struct bytes not_found = resource->container;
    char name[64];

    (void)snprintf(name, sizeof name, "%.*s", TEXT_OF(resource->name));
    if (resource->container.size == 0 && tree_count(GET(spec, PodSpec.resources.requests)) > 0) {
        struct pod_resources total = pod_resources_of_pod(spec, "requests", name);

        if (total.is_any) {
            *out_requested = quantity_millis(&total.amount);
            return not_found;
        }
    }
    *out_requested = 0;
    for (size_t k = 0; k < sizeof lists / sizeof lists[0]; k++) {
        FOR_EACH (container, field_get(spec, lists[k])) {
            struct bytes own_name = GET_TEXT(container, Container.name);
            struct bytes text = tree_text(GET(container, Container.resources.requests), name);
            struct quantity amount;

            if ((k > 0 && !TEXT_IS(container, Container.restartPolicy, "Always")) ||
                (resource->container.size > 0 && !bytes_are_equal(resource->container, own_name))) {
                continue;
            }
            if (text.size == 0 || quantity_parse(text, &amount) != ERR_OK) {
                return own_name;
            }
            if (__builtin_add_overflow(*out_requested, quantity_millis(&amount), out_requested)) {
                *out_requested = INT64_MAX;
            }
            not_found = bytes_of(NULL, 0);
        }
    }
    return not_found;
}

/* Record why a metric is unavailable. Always returns false. */
static bool fail(struct scaling *scaling, const char *reason, struct doc message)
{
    scaling->failures++;
    if (scaling->failure.type != DOC_STRING) {
        scaling->failure = message;
        scaling->failure_reason = reason;
    }
    return false;
}

/* Classify each pod as counted, unready or missing metrics. Returns false if a utilization target
 * needs a request that a pod lacks. */
static bool classify_pods(
    struct scaling *scaling, const struct resource *resource, struct autoscaler_pod *pods)
{
    for (uint32_t i = 0; i < scaling->pods_count; i++) {
        const struct object *object = scaling->pods[i];
        struct measurement measurement = {0};
        struct measurement_pod measured;
        uint64_t window_ms = 0;
        struct bytes without_request;
        bool is_known = find_measured(scaling, object, &measurement, &measured) &&
                        read_usage(resource, &measured, &pods[i].used, &window_ms);
        struct doc pod;

        if (is_pending(object) ||
            (is_known && is_unready(scaling, resource, object, measurement.taken_ms, window_ms))) {
            pods[i].part = AUTOSCALER_UNREADY;
        } else {
            pods[i].part = is_known ? AUTOSCALER_COUNTS : AUTOSCALER_MISSING;
        }
        if (!resource->target.is_percent || object_doc_of(object, builtin_kind(KIND_POD), 0,
                                                scaling->input->arena, &pod) != ERR_OK) {
            continue;
        }
        without_request = read_request(resource, GET(&pod, Pod.spec), &pods[i].requested);
        if (without_request.size > 0) {
            return fail(scaling, "FailedGetResourceMetric",
                tree_format(&scaling->tree,
                    "failed to get %.*s utilization: missing request for %.*s in container %.*s of "
                    "Pod %.*s",
                    TEXT_OF(resource->name), TEXT_OF(resource->name), TEXT_OF(without_request),
                    TEXT_OF(lookup_key(object).name)));
        }
    }
    return true;
}

/* Add the measured value to status.currentMetrics. */
static void add_status(struct scaling *scaling, const struct doc *metric,
    const struct resource *resource, const struct autoscaler_outcome *outcome)
{
    struct tree *tree = &scaling->tree;
    struct quantity average = {.nanos = (__int128)outcome->average * 1000000,
        .form = resource->is_cpu ? QUANTITY_DECIMAL : QUANTITY_BINARY};
    struct doc status = doc_object(), source = doc_object(), current = doc_object();
    char text[QUANTITY_TEXT_MAX];

    if (outcome->percent >= 0) {
        SET_FIELD(tree, &current, MetricValueStatus.averageUtilization, doc_int(outcome->percent));
    }
    SET_FIELD(tree, &current, MetricValueStatus.averageValue,
        tree_copy_text(tree, bytes_of(text, quantity_write(&average, text))));
    SET_FIELD(tree, &source, ContainerResourceMetricStatus.name, doc_string(resource->name));
    SET_FIELD(tree, &source, ContainerResourceMetricStatus.current, current);
    tree_set_some(tree, &source, "container", resource->container);
    SET_FIELD(tree, &status, MetricStatus.type, doc_string(GET_TEXT(metric, MetricSpec.type)));
    tree_set(
        tree, &status, resource->container.size > 0 ? "containerResource" : "resource", source);
    tree_append(tree, &scaling->metrics, status);
}

static int64_t tolerance_of(const struct scaling *scaling, field_id field)
{
    const struct doc *value = field_get(&scaling->doc, field);
    const int64_t most = INT64_MAX - AUTOSCALER_NANOS;
    struct quantity quantity;

    if (value == NULL || quantity_parse(doc_bytes(value), &quantity) != ERR_OK ||
        quantity.nanos < 0) {
        return TOLERANCE;
    }
    return quantity.nanos < most ? (int64_t)quantity.nanos : most;
}

static struct resource read_resource(const struct scaling *scaling, const struct doc *metric)
{
    const struct doc *one = GET(metric, MetricSpec.containerResource);
    const struct doc *source = one != NULL ? one : GET(metric, MetricSpec.resource);
    const struct doc *percent =
        GET(source, ContainerResourceMetricSource.target.averageUtilization);
    struct resource resource = {.name = GET_TEXT(source, ContainerResourceMetricSource.name),
        .container = GET_TEXT(source, ContainerResourceMetricSource.container),
        .target = {.is_percent = percent != NULL,
            .more = tolerance_of(
                scaling, FIELD(HorizontalPodAutoscaler.spec.behavior.scaleUp.tolerance)),
            .less = tolerance_of(
                scaling, FIELD(HorizontalPodAutoscaler.spec.behavior.scaleDown.tolerance))}};
    struct quantity value = {0};

    resource.is_cpu = text_is(resource.name, "cpu");
    (void)!quantity_parse(
        GET_TEXT(source, ContainerResourceMetricSource.target.averageValue), &value);
    resource.target.value = percent != NULL ? percent->integer : quantity_millis(&value);
    return resource;
}

/* Compute the desired replica count of a resource metric. Returns false if it is unavailable. */
static bool count_for_resource(
    struct scaling *scaling, const struct doc *metric, struct autoscaler_outcome *out_outcome)
{
    struct resource resource = read_resource(scaling, metric);
    struct autoscaler_pod *pods =
        arena_alloc_array(scaling->input->arena, scaling->pods_count + 1, sizeof *pods);
    enum err err;

    if (pods == NULL || resource.target.value <= 0) {
        return fail(scaling, "FailedGetResourceMetric", doc_text("the metric cannot be read"));
    }
    memset(pods, 0, (scaling->pods_count + 1) * sizeof *pods);
    if (!classify_pods(scaling, &resource, pods)) {
        return false;
    }
    err = autoscaler_rule_count(
        pods, scaling->pods_count, &resource.target, scaling->current, out_outcome);
    if (err != ERR_OK) {
        return fail(scaling, "FailedGetResourceMetric",
            tree_format(&scaling->tree,
                "failed to get %.*s %s: did not receive metrics for targeted pods (pods might be "
                "unready)",
                TEXT_OF(resource.name), resource.target.is_percent ? "utilization" : "usage"));
    }
    add_status(scaling, metric, &resource, out_outcome);
    return true;
}

/* Compute the desired replica count of a custom or external metric. Returns false if it is
 * unavailable. */
static bool count_for_custom(struct scaling *scaling, const struct doc *metrics, uint32_t place,
    int64_t *out_replicas, struct doc *out_cause)
{
    struct arena *arena = scaling->input->arena;
    struct bytes *names = arena_alloc_array(arena, scaling->pods_count + 1, sizeof *names);
    struct autoscaler_metric metric = {.metric = &metrics->elements[place],
        .values = autoscaler_metric_find_values(scaling->input->measured),
        .place = place,
        .pods = arena_alloc_array(arena, scaling->pods_count + 1, sizeof *metric.pods),
        .names = names,
        .pods_count = scaling->pods_count,
        .current = scaling->current,
        .more =
            tolerance_of(scaling, FIELD(HorizontalPodAutoscaler.spec.behavior.scaleUp.tolerance)),
        .less = tolerance_of(
            scaling, FIELD(HorizontalPodAutoscaler.spec.behavior.scaleDown.tolerance))};
    struct doc status;

    if (names == NULL || metric.pods == NULL) {
        return fail(scaling, autoscaler_metric_failure(metric.metric), doc_text("out of memory"));
    }
    for (uint32_t i = 0; i < scaling->pods_count; i++) {
        struct pod_facts facts;

        pod_facts_read(scaling->pods[i], &facts);
        names[i] = lookup_key(scaling->pods[i]).name;
        metric.pods[i] = (struct autoscaler_pod){
            .part = facts.phase_rank == 0 ? AUTOSCALER_UNREADY : AUTOSCALER_MISSING};
        metric.ready += facts.is_ready;
    }
    if (autoscaler_metric_count(&metric, &scaling->tree, out_replicas, &status, out_cause) !=
        ERR_OK) {
        return fail(scaling, autoscaler_metric_failure(metric.metric), *out_cause);
    }
    tree_append(&scaling->tree, &scaling->metrics, status);
    return true;
}

/* Like count_for_resource(), but also describes the metric in `out_cause`. */
static bool count_for_use(
    struct scaling *scaling, const struct doc *metric, int64_t *out_replicas, struct doc *out_cause)
{
    struct autoscaler_outcome outcome = {0};

    if (!count_for_resource(scaling, metric, &outcome)) {
        return false;
    }
    *out_replicas = outcome.replicas;
    *out_cause = tree_format(&scaling->tree, "%.*s %sresource%s",
        TEXT_OF(read_resource(scaling, metric).name),
        HAS(metric, MetricSpec.containerResource) ? "container " : "",
        outcome.percent >= 0 ? " utilization (percentage of request)" : "");
    return true;
}

/* Return the highest replica count of all metrics. Returns -1 instead of scaling down if a metric
 * failed, because that metric might need more replicas. */
static int64_t desired_replicas(struct scaling *scaling)
{
    const struct doc *metrics = GET(&scaling->doc, HorizontalPodAutoscaler.spec.metrics);
    int64_t replicas_needed = -1;

    for (uint32_t i = 0; i < tree_count(metrics); i++) {
        const struct doc *metric = &metrics->elements[i];
        int64_t replicas = -1;
        struct doc cause = doc_null();

        if ((autoscaler_metric_is_custom(metric)
                    ? count_for_custom(scaling, metrics, i, &replicas, &cause)
                    : count_for_use(scaling, metric, &replicas, &cause)) &&
            replicas > replicas_needed) {
            replicas_needed = replicas;
            scaling->cause = doc_bytes(&cause);
        }
    }
    return scaling->failure.type == DOC_STRING && replicas_needed < scaling->current
               ? -1
               : replicas_needed;
}

/* -- The status -------------------------------------------------------------------------------- */

static void add_condition(
    struct scaling *scaling, const char *type, bool is_true, const char *reason, struct doc message)
{
    struct tree *tree = &scaling->tree;
    const struct condition_fields fields = {.type = type,
        .is_true = is_true,
        .now = lookup_now(scaling->input, tree),
        .reason = doc_text(reason),
        .message = message};
    const struct doc *previous = NULL;

    FOR_EACH (old, GET_LIST(&scaling->doc, HorizontalPodAutoscaler.status.conditions)) {
        if (TEXT_IS(old, Condition.type, type) &&
            TEXT_IS(old, Condition.status, is_true ? "True" : "False")) {
            previous = old;
        }
    }
    tree_append(tree, &scaling->conditions, condition_build(tree, previous, &fields));
}

/* Return the value of an element of status.currentMetrics, whatever its metric type. */
static struct quantity read_current(const struct doc *status)
{
    static const field_id paths[] = {FIELD(MetricStatus.resource.current.averageValue),
        FIELD(MetricStatus.containerResource.current.averageValue),
        FIELD(MetricStatus.pods.current.averageValue), FIELD(MetricStatus.object.current.value),
        FIELD(MetricStatus.object.current.averageValue), FIELD(MetricStatus.external.current.value),
        FIELD(MetricStatus.external.current.averageValue)};
    struct quantity value = {0};

    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++) {
        const struct doc *found = field_get(status, paths[i]);
        if (found != NULL && quantity_parse(doc_bytes(found), &value) == ERR_OK) {
            break;
        }
    }
    return value;
}

/* Whether a metric has changed by more than 10%. Smaller changes do not justify a log entry. */
static bool have_metrics_changed(const struct scaling *scaling)
{
    const struct doc *before = GET(&scaling->doc, HorizontalPodAutoscaler.status.currentMetrics);

    if (tree_count(before) != scaling->metrics.count) {
        return true;
    }
    for (uint32_t i = 0; i < scaling->metrics.count; i++) {
        struct quantity old = read_current(&before->elements[i]);
        struct quantity new = read_current(&scaling->metrics.elements[i]);
        __int128 moved = new.nanos > old.nanos ? new.nanos - old.nanos : old.nanos - new.nanos;

        if (moved * 10 > old.nanos) {
            return true;
        }
    }
    return false;
}

/* Update the HPA's status. currentMetrics keeps its old values unless one changed by more than
 * 10%. */
static enum err write_status(
    struct scaling *scaling, const struct autoscaler_memory *memory, int64_t desired)
{
    struct tree *tree = &scaling->tree;
    const struct doc *old = GET(&scaling->doc, HorizontalPodAutoscaler.status);
    const struct doc *measured = GET(old, HorizontalPodAutoscalerStatus.currentMetrics);
    struct doc status = tree_shallow(tree, old);
    struct doc after = tree_shallow(tree, &scaling->doc);
    int64_t replicas =
        scaling->target_kind == NULL ? 0 : scale_observed(scaling->target_kind, &scaling->target);

    (void)doc_object_remove(&status, bytes_of_string("currentReplicas"));
    if (replicas > 0) {
        SET_FIELD(tree, &status, HorizontalPodAutoscalerStatus.currentReplicas, doc_int(replicas));
    }
    SET_FIELD(tree, &status, HorizontalPodAutoscalerStatus.desiredReplicas, doc_int(desired));
    if (memory->recommended >= 0) {
        add_condition(scaling, MEMORY, true, "Recorded", autoscaler_memory_write(tree, memory));
    }
    status_condition_keep_others(tree, &scaling->doc,
        (const char *const[]){"AbleToScale", "ScalingActive", "ScalingLimited", MEMORY, NULL},
        &scaling->conditions);
    SET_FIELD(tree, &status, HorizontalPodAutoscalerStatus.conditions, scaling->conditions);
    SET_FIELD(tree, &status, HorizontalPodAutoscalerStatus.currentMetrics,
        measured != NULL && !have_metrics_changed(scaling) ? *measured : scaling->metrics);
    if (desired != scaling->current && scaling->target.type == DOC_OBJECT) {
        SET_FIELD(tree, &status, HorizontalPodAutoscalerStatus.lastScaleTime,
            lookup_now(scaling->input, tree));
    }
    SET_FIELD(tree, &after, HorizontalPodAutoscaler.status, status);
    status_condition_drop_annotation(tree, &after, OLD_MEMORY);
    return reaction_update(scaling->reaction, tree, KIND_HORIZONTAL_POD_AUTOSCALER, after);
}

/* -- Scaling ----------------------------------------------------------------------------------- */

static enum err scale(struct scaling *scaling, int64_t replicas)
{
    struct tree *tree = &scaling->tree;
    struct doc after = scale_set(tree, scaling->target_kind, &scaling->target, replicas);

    TRY(tree->err);
    return reaction_decide(scaling->reaction, DECISION_UPDATE, scaling->target_kind, after);
}

static void record_event(
    struct scaling *scaling, bool is_warning, const char *reason, struct bytes message)
{
    const struct reactor_event event = {.schema = builtin_kind(KIND_HORIZONTAL_POD_AUTOSCALER),
        .about = scaling->doc,
        .reason = reason};

    reaction_note(
        scaling->reaction, scaling->input->arena, &event, is_warning, "%.*s", TEXT_OF(message));
}

static void set_limited_condition(struct scaling *scaling, const char *reason)
{
    static const char *const texts[][2] = {
        {"TooManyReplicas", "the desired replica count is more than the maximum replica count"},
        {"TooFewReplicas", "the desired replica count is less than the minimum replica count"},
        {"ScaleUpLimit",
            "the desired replica count is increasing faster than the maximum scale rate"},
        {"ScaleDownLimit",
            "the desired replica count is decreasing faster than the maximum scale rate"}};

    for (size_t i = 0; reason != NULL && i < sizeof texts / sizeof texts[0]; i++) {
        if (strcmp(reason, texts[i][0]) == 0) {
            add_condition(scaling, "ScalingLimited", true, reason, doc_text(texts[i][1]));
        }
    }
    if (reason == NULL) {
        add_condition(scaling, "ScalingLimited", false, "DesiredWithinRange",
            doc_text("the desired count is within the acceptable range"));
    }
}

/* Scale the target to the decided replica count, and set the AbleToScale condition. */
static enum err apply_decision(struct scaling *scaling, struct autoscaler_memory *memory,
    const struct autoscaler_decision *decision, const char *why)
{
    int64_t now_s = (int64_t)(scaling->input->now_ms / 1000);
    int64_t change = decision->replicas - scaling->current;
    struct tree *tree = &scaling->tree;
    struct doc message;

    if (change != 0) {
        TRY(scale(scaling, decision->replicas));
        autoscaler_memory_record(memory, change, now_s);
        add_condition(scaling, "AbleToScale", true, "SucceededRescale",
            tree_format(tree, "the HPA controller was able to update the target scale to %lld",
                (long long)decision->replicas));
        if (why != NULL) {
            message =
                tree_format(tree, "New size: %lld; reason: %s", (long long)decision->replicas, why);
        } else if (change > 0) {
            message = tree_format(tree, "New size: %lld; reason: %.*s above target",
                (long long)decision->replicas, TEXT_OF(scaling->cause));
        } else {
            message = tree_format(tree, "New size: %lld; reason: All metrics below target",
                (long long)decision->replicas);
        }
        record_event(scaling, false, "SuccessfulRescale", doc_bytes(&message));
    } else if (decision->stabilized != NULL) {
        add_condition(scaling, "AbleToScale", true, decision->stabilized,
            doc_text(strcmp(decision->stabilized, "ScaleUpStabilized") == 0
                         ? "recent recommendations were lower than current one, applying the "
                           "lowest recent recommendation"
                         : "recent recommendations were higher than current one, applying the "
                           "highest recent recommendation"));
    } else {
        add_condition(scaling, "AbleToScale", true, "ReadyForNewScale",
            doc_text("recommended size matches current size"));
    }
    return ERR_OK;
}

static void set_inactive(struct scaling *scaling, const char *reason, struct doc message)
{
    add_condition(scaling, "AbleToScale", true, "SucceededGetScale",
        doc_text("the HPA controller was able to get the target's current scale"));
    add_condition(scaling, "ScalingActive", false, reason, message);
}

/* Two HPAs for the same pods would undo each other's changes. Returns true if it has reported that.
 */
static bool report_duplicate(struct scaling *scaling)
{
    struct bytes other = autoscaler_find_duplicate(scaling);
    struct doc message;

    if (other.size == 0) {
        return false;
    }
    message = tree_format(
        &scaling->tree, "the target's pods are also controlled by the HPA %.*s", TEXT_OF(other));
    set_inactive(scaling, "AmbiguousSelector", message);
    record_event(scaling, true, "AmbiguousSelector", doc_bytes(&message));
    return true;
}

static enum err follow_metrics(
    struct scaling *scaling, struct autoscaler_memory *memory, int64_t *out_desired)
{
    const struct autoscaler_limits limits = {
        .least = GET_INT(&scaling->doc, HorizontalPodAutoscaler.spec.minReplicas),
        .most = GET_INT(&scaling->doc, HorizontalPodAutoscaler.spec.maxReplicas),
        .behavior = GET(&scaling->doc, HorizontalPodAutoscaler.spec.behavior),
        .now_s = (int64_t)(scaling->input->now_ms / 1000)};
    int64_t replicas_needed = desired_replicas(scaling);
    struct autoscaler_decision decision;
    enum err err;

    if (replicas_needed < 0) {
        set_inactive(scaling, scaling->failure_reason,
            tree_format(&scaling->tree, "the HPA was unable to compute the replica count: %.*s",
                TEXT_OF(doc_bytes(&scaling->failure))));
        record_event(scaling, true, scaling->failure_reason, doc_bytes(&scaling->failure));
        record_event(scaling, true, "FailedComputeMetricsReplicas",
            text_format(scaling->input->arena,
                "invalid metrics (%u invalid out of %u), first error is: %.*s", scaling->failures,
                GET_COUNT(&scaling->doc, HorizontalPodAutoscaler.spec.metrics),
                TEXT_OF(doc_bytes(&scaling->failure))));
        return ERR_OK;
    }
    decision = autoscaler_rule_decide(memory, &limits, scaling->current, replicas_needed);
    if (decision.replicas != scaling->current && report_duplicate(scaling)) {
        return ERR_OK;
    }
    *out_desired = decision.replicas;
    err = apply_decision(scaling, memory, &decision, NULL);
    add_condition(scaling, "ScalingActive", true, "ValidMetricFound",
        tree_format(&scaling->tree,
            "the HPA was able to successfully calculate a replica count from %.*s",
            TEXT_OF(scaling->cause)));
    set_limited_condition(scaling, decision.limited);
    return err;
}

/* Fall back to the annotation, because an earlier release writes it and drops the condition. */
static struct bytes stored_memory(const struct doc *autoscaler)
{
    const struct doc *condition = condition_find(autoscaler, MEMORY);

    return condition != NULL ? GET_TEXT(condition, Condition.message)
                             : tree_text(GET(autoscaler, Object.metadata.annotations), OLD_MEMORY);
}

static enum err fail_target(struct scaling *scaling, const struct autoscaler_memory *memory)
{
    const struct doc *reference = GET(&scaling->doc, HorizontalPodAutoscaler.spec.scaleTargetRef);
    struct doc text = tree_format(&scaling->tree, "%.*s \"%.*s\" not found, or it has no scale",
        TEXT_OF(GET_TEXT(reference, CrossVersionObjectReference.kind)),
        TEXT_OF(GET_TEXT(reference, CrossVersionObjectReference.name)));

    add_condition(scaling, "AbleToScale", false, "FailedGetScale",
        tree_format(&scaling->tree,
            "the HPA controller was unable to get the target's current scale: %.*s",
            TEXT_OF(doc_bytes(&text))));
    record_event(scaling, true, "FailedGetScale", doc_bytes(&text));
    return write_status(scaling, memory, 0);
}

static enum err react(const struct reactor_input *input, struct reaction *out_reaction)
{
    struct autoscaler_memory memory;
    struct scaling scaling;
    int64_t least, most, desired;

    TRY(autoscaler_begin(&scaling, input));
    if (scaling.doc.type != DOC_OBJECT) {
        return ERR_OK;
    }
    scaling.reaction = out_reaction;
    out_reaction->again_ms = input->now_ms + SYNC_PERIOD_MS;
    autoscaler_memory_read(stored_memory(&scaling.doc), &memory);
    if (scaling.target.type != DOC_OBJECT) {
        return fail_target(&scaling, &memory);
    }
    least = GET_INT(&scaling.doc, HorizontalPodAutoscaler.spec.minReplicas);
    most = GET_INT(&scaling.doc, HorizontalPodAutoscaler.spec.maxReplicas);
    desired = scaling.current;
    if (scaling.current == 0 && least != 0) {
        set_inactive(&scaling, "ScalingDisabled",
            doc_text("scaling is disabled since the replica count of the target is zero"));
    } else if (scaling.current > most || scaling.current < least) {
        struct autoscaler_decision decision = {.replicas = scaling.current > most ? most : least};

        desired = decision.replicas;
        TRY(apply_decision(&scaling, &memory, &decision,
            scaling.current > most ? "Current number of replicas above Spec.MaxReplicas"
                                   : "Current number of replicas below Spec.MinReplicas"));
    } else if (autoscaler_metric_is_awaited(
                   &scaling.doc, input->measured, (int64_t)(input->now_ms / 1000))) {
        return ERR_OK;
    } else {
        TRY(follow_metrics(&scaling, &memory, &desired));
    }
    return write_status(&scaling, &memory, desired);
}

const struct reactor autoscaler_reactor = {.name = "horizontal-pod-autoscaler",
    .version = 9,
    .simulation = REACTOR_LATE,
    .on_change = on_change,
    .measure = measure,
    .react = react};
