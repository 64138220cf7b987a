/* SPDX-License-Identifier: Apache-2.0 */
/* The Resource and ContainerResource metrics of a HorizontalPodAutoscaler. */
#include <stdio.h>

#include "base/auto.h"
#include "base/text.h"
#include "base/try.h"
#include "controllers/autoscaler/autoscaler.h"
#include "controllers/lookup.h"
#include "controllers/pod_facts.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "schema/groups/metrics/measurement.h"
#include "schema/pod/pod_resources.h"
#include "schema/quantity.h"
#include "state/object_doc.h"
#include "state/object_figures.h"
#include "state/object_peek.h"

enum {
    NEW_POD_S = 300,      /* Kubernetes' CPU initialization period. */
    WINDOW_MIN_MS = 5000, /* A shorter CPU sample reflects container startup. */
    FIRST_READY_S = 30,   /* Kubernetes' initial readiness delay. */
    /* This long after a scaling, every node has measured again, even if its clock is behind. */
    MEASURED_AGAIN_MS = 30000
};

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

enum err autoscaler_measure_pods(const struct scaling *scaling, struct buffer *out_measured)
{
    for (uint32_t i = 0; i < scaling->pods_count; i++) {
        TRY(write_pod(scaling->input->view, scaling->pods[i], out_measured));
    }
    return ERR_OK;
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

/* Classify each pod as counted, unready or missing metrics, and find the time of the oldest sample
 * that counts. Returns false if a utilization target needs a request that a pod lacks. */
static bool classify_pods(struct scaling *scaling, const struct resource *resource,
    struct autoscaler_pod *pods, struct proposal *proposal)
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
        } else if (!is_known) {
            pods[i].part = AUTOSCALER_MISSING;
        } else if (measurement.taken_ms < proposal->taken_ms) {
            proposal->taken_ms = measurement.taken_ms;
        }
        if (!resource->target.is_percent || object_doc_of(object, builtin_kind(KIND_POD), 0,
                                                scaling->input->arena, &pod) != ERR_OK) {
            continue;
        }
        without_request = read_request(resource, GET(&pod, Pod.spec), &pods[i].requested);
        if (without_request.size > 0) {
            proposal->text = tree_format(&scaling->tree,
                "failed to get %.*s utilization: missing request for %.*s in container %.*s of "
                "Pod %.*s",
                TEXT_OF(resource->name), TEXT_OF(resource->name), TEXT_OF(without_request),
                TEXT_OF(lookup_key(object).name));
            return false;
        }
    }
    return true;
}

/* An element of status.currentMetrics. */
static struct doc status_of(struct scaling *scaling, const struct doc *metric,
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
    return status;
}

static struct resource read_resource(const struct scaling *scaling, const struct doc *metric)
{
    const struct doc *one = GET(metric, MetricSpec.containerResource);
    const struct doc *source = one != NULL ? one : GET(metric, MetricSpec.resource);
    const struct doc *percent =
        GET(source, ContainerResourceMetricSource.target.averageUtilization);
    struct resource resource = {.name = GET_TEXT(source, ContainerResourceMetricSource.name),
        .container = GET_TEXT(source, ContainerResourceMetricSource.container),
        .target = {.is_percent = percent != NULL, .more = scaling->more, .less = scaling->less}};
    struct quantity value = {0};

    resource.is_cpu = text_is(resource.name, "cpu");
    (void)!quantity_parse(
        GET_TEXT(source, ContainerResourceMetricSource.target.averageValue), &value);
    resource.target.value = percent != NULL ? percent->integer : quantity_millis(&value);
    return resource;
}

struct proposal autoscaler_propose_resource(struct scaling *scaling, const struct doc *metric)
{
    struct resource resource = read_resource(scaling, metric);
    struct autoscaler_pod *pods =
        arena_alloc_array(scaling->input->arena, scaling->pods_count + 1, sizeof *pods);
    struct proposal proposal = {.state = PROPOSAL_FAILED,
        .taken_ms = UINT64_MAX,
        .text = doc_text("the metric cannot be read")};
    struct autoscaler_outcome outcome;

    if (pods == NULL || resource.target.value <= 0) {
        return proposal;
    }
    memset(pods, 0, (scaling->pods_count + 1) * sizeof *pods);
    if (!classify_pods(scaling, &resource, pods, &proposal)) {
        return proposal;
    }
    if (autoscaler_rule_count(pods, scaling->pods_count, &resource.target, scaling->target.replicas,
            &outcome) != ERR_OK) {
        proposal.text = tree_format(&scaling->tree,
            "failed to get %.*s %s: did not receive metrics for targeted pods (pods might be "
            "unready)",
            TEXT_OF(resource.name), resource.target.is_percent ? "utilization" : "usage");
        return proposal;
    }
    if (scaling->input->now_ms >= scaling->scaled_ms + MEASURED_AGAIN_MS) {
        proposal.taken_ms = scaling->input->now_ms;
    }
    proposal.state = proposal.taken_ms < scaling->scaled_ms ? PROPOSAL_PENDING : PROPOSAL_VALID;
    proposal.replicas = outcome.replicas;
    proposal.status = status_of(scaling, metric, &resource, &outcome);
    proposal.text = tree_format(&scaling->tree, "%.*s %sresource%s", TEXT_OF(resource.name),
        HAS(metric, MetricSpec.containerResource) ? "container " : "",
        outcome.percent >= 0 ? " utilization (percentage of request)" : "");
    return proposal;
}
