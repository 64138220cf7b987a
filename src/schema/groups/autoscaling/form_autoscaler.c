/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/groups/autoscaling/form_autoscaler.h"

#include "base/auto.h"
#include "base/doc_json.h"
#include "schema/builtin.h"
#include "schema/field/field.h"

#define ANNOTATIONS "autoscaling.alpha.kubernetes.io/"
#define METRICS ANNOTATIONS "metrics"
#define BEHAVIOR ANNOTATIONS "behavior"
#define CONDITIONS ANNOTATIONS "conditions"

enum { TEXT_MAX = 256 << 10, FIELDS = 5 };

/* Maps a field of the v1 metrics annotation to its path in v2. */
struct field {
    const char *name;
    const char *part; /* The parent of `member`; NULL for the metric source itself. */
    const char *member;
};

static const struct source {
    const char *type;
    const char *name;
    struct field fields[FIELDS];
} sources[] = {
    {"Resource", "resource",
        {{"name", NULL, "name"}, {"targetAverageUtilization", "target", "averageUtilization"},
            {"targetAverageValue", "target", "averageValue"}}},
    {"ContainerResource", "containerResource",
        {{"name", NULL, "name"}, {"targetAverageUtilization", "target", "averageUtilization"},
            {"targetAverageValue", "target", "averageValue"}, {"container", NULL, "container"}}},
    {"Pods", "pods",
        {{"metricName", "metric", "name"}, {"targetAverageValue", "target", "averageValue"},
            {"selector", "metric", "selector"}}},
    {"Object", "object",
        {{"target", NULL, "describedObject"}, {"metricName", "metric", "name"},
            {"targetValue", "target", "value"}, {"selector", "metric", "selector"},
            {"averageValue", "target", "averageValue"}}},
    {"External", "external",
        {{"metricName", "metric", "name"}, {"metricSelector", "metric", "selector"},
            {"targetValue", "target", "value"}, {"targetAverageValue", "target", "averageValue"}}}};

/* Each pair has the Go field name, which the annotation uses, and the JSON name in v2. */
static const char *const directions[][2] = {{"ScaleUp", "scaleUp"}, {"ScaleDown", "scaleDown"}};
static const char *const rule_names[][2] = {
    {"StabilizationWindowSeconds", "stabilizationWindowSeconds"}, {"SelectPolicy", "selectPolicy"},
    {"Policies", "policies"}, {"Tolerance", "tolerance"}};
static const char *const policy_names[][2] = {
    {"Type", "type"}, {"Value", "value"}, {"PeriodSeconds", "periodSeconds"}};

bool form_autoscaler_is(const struct schema_kind *kind)
{
    return kind->builtin == KIND_HORIZONTAL_POD_AUTOSCALER && strcmp(kind->version, "v1") == 0;
}

static const struct source *source_of(const struct doc *metric)
{
    for (size_t i = 0; i < sizeof sources / sizeof sources[0]; i++) {
        if (TEXT_IS(metric, MetricSpec.type, sources[i].type)) {
            return &sources[i];
        }
    }
    return NULL;
}

/* Return the CPU utilization, for which v1 has a field, or NULL for any other metric. */
static const struct doc *utilization_of(const struct doc *metric, const char *part)
{
    const struct doc *resource = GET(metric, MetricSpec.resource);

    return TEXT_IS(metric, MetricSpec.type, "Resource") &&
                   TEXT_IS(resource, ResourceMetricSource.name, "cpu")
               ? tree_at(tree_at(resource, part), "averageUtilization")
               : NULL;
}

/* -- Annotations ------------------------------------------------------------------------------- */

static void annotate(
    struct tree *tree, struct doc *annotations, const char *name, const struct doc *value)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = TEXT_MAX};

    if (tree->err == ERR_OK) {
        tree->err = doc_json_encode(value, DOC_JSON_COMPACT, &text);
    }
    tree_set(tree, annotations, name, tree_copy_text(tree, buffer_bytes(&text)));
}

/* Remove an annotation and return its parsed value, or null if it is missing or not JSON. */
static struct doc take_annotation(struct tree *tree, struct doc *annotations, const char *name)
{
    struct doc value = doc_null();
    struct bytes text = tree_text(annotations, name);

    if (text.size > 0 && doc_json_decode(text, tree->arena, &value, NULL) != ERR_OK) {
        value = doc_null();
    }
    (void)doc_object_remove(annotations, bytes_of_string(name));
    return value;
}

/* Copy `from` with its keys renamed. `to` is the index of the new name in each pair. */
static struct doc rename_all(struct tree *tree, const struct doc *from,
    const char *const (*names)[2], size_t count, unsigned to)
{
    struct doc result = doc_object();

    for (size_t i = 0; i < count; i++) {
        const struct doc *value = tree_at(from, names[i][!to]);

        if (value != NULL) {
            tree_set(tree, &result, names[i][to], *value);
        } else if (to == 0 && strcmp(names[i][0], "Tolerance") == 0) {
            tree_set(tree, &result, names[i][0], doc_null());
        }
    }
    return result;
}

static struct doc convert_behavior(struct tree *tree, const struct doc *behavior, unsigned to)
{
    struct doc result = doc_object();

    for (size_t i = 0; i < sizeof directions / sizeof directions[0]; i++) {
        const struct doc *rules = tree_at(behavior, directions[i][!to]);
        const struct doc *policies = tree_at(rules, to == 0 ? "policies" : "Policies");
        struct doc converted_rules =
            rename_all(tree, rules, rule_names, sizeof rule_names / sizeof rule_names[0], to);
        struct doc list = doc_array();

        FOR_EACH (policy, policies) {
            tree_append(tree, &list,
                rename_all(
                    tree, policy, policy_names, sizeof policy_names / sizeof policy_names[0], to));
        }
        if (policies != NULL) {
            tree_set(tree, &converted_rules, to == 0 ? "Policies" : "policies", list);
        }
        if (rules != NULL) {
            tree_set(tree, &result, directions[i][to], converted_rules);
        }
    }
    return result;
}

/* -- Metrics ----------------------------------------------------------------------------------- */

static struct doc metric_to_v1(struct tree *tree, const struct doc *metric)
{
    const struct source *source = source_of(metric);
    const struct doc *from = source == NULL ? NULL : tree_at(metric, source->name);
    struct doc result = doc_object(), fields = doc_object();

    tree_set(tree, &result, "type", doc_string(GET_TEXT(metric, MetricSpec.type)));
    for (size_t i = 0; from != NULL && i < FIELDS && source->fields[i].name != NULL; i++) {
        const struct field *field = &source->fields[i];
        const struct doc *value =
            tree_at(field->part == NULL ? from : tree_at(from, field->part), field->member);

        if (value != NULL) {
            tree_set(tree, &fields, field->name, *value);
        }
    }
    if (from != NULL) {
        tree_set(tree, &result, source->name, fields);
    }
    return result;
}

static const char *target_type(const struct doc *target)
{
    if (HAS(target, MetricTarget.averageUtilization)) {
        return "Utilization";
    }
    return HAS(target, MetricTarget.averageValue) ? "AverageValue" : "Value";
}

static struct doc metric_from_v1(struct tree *tree, const struct doc *metric)
{
    const struct source *source = source_of(metric);
    const struct doc *from = source == NULL ? NULL : tree_at(metric, source->name);
    struct doc result = doc_object(), fields = doc_object();
    struct doc *target;

    SET_FIELD(tree, &result, MetricSpec.type, doc_string(GET_TEXT(metric, MetricSpec.type)));
    for (size_t i = 0; from != NULL && i < FIELDS && source->fields[i].name != NULL; i++) {
        const struct field *field = &source->fields[i];
        const struct doc *value = tree_at(from, field->name);
        struct doc *part =
            field->part == NULL ? &fields : tree_object_in(tree, &fields, field->part);

        if (value != NULL && part != NULL) {
            tree_set(tree, part, field->member, *value);
        }
    }
    target = tree_member(&fields, "target");
    if (target != NULL) {
        SET_FIELD(tree, target, MetricTarget.type, doc_text(target_type(target)));
    }
    if (from != NULL) {
        tree_set(tree, &result, source->name, fields);
    }
    return result;
}

/* Build a CPU utilization metric. `part` is "target" for the spec, or "current" for the status. */
static struct doc cpu_metric(struct tree *tree, const char *part, const struct doc *percent)
{
    struct doc value = doc_object(), resource = doc_object(), metric = doc_object();

    if (strcmp(part, "target") == 0) {
        SET_FIELD(tree, &value, MetricTarget.type, doc_text("Utilization"));
    }
    SET_FIELD(tree, &value, MetricTarget.averageUtilization, *percent);
    SET_FIELD(tree, &resource, ResourceMetricSource.name, doc_text("cpu"));
    tree_set(tree, &resource, part, value);
    SET_FIELD(tree, &metric, MetricSpec.type, doc_text("Resource"));
    SET_FIELD(tree, &metric, MetricSpec.resource, resource);
    return metric;
}

/* -- Objects ----------------------------------------------------------------------------------- */

/* Return a copy of `doc` with the given metadata, annotations, spec and status. */
static struct doc assemble(struct tree *tree, const struct doc *doc, struct doc *metadata,
    const struct doc *annotations, const struct doc *spec, const struct doc *status)
{
    struct doc result = tree_shallow(tree, doc);

    if (annotations->count > 0) {
        SET_FIELD(tree, metadata, ObjectMeta.annotations, *annotations);
    } else {
        (void)doc_object_remove(metadata, bytes_of_string("annotations"));
    }
    SET_FIELD(tree, &result, Object.metadata, *metadata);
    SET_FIELD(tree, &result, Object.spec, *spec);
    SET_FIELD(tree, &result, Object.status, *status);
    return result;
}

struct doc form_autoscaler_to_stored(struct tree *tree, const struct doc *doc)
{
    struct doc metadata = tree_shallow(tree, GET(doc, AutoscalingHorizontalPodAutoscaler.metadata));
    struct doc annotations = tree_shallow(tree, GET(&metadata, ObjectMeta.annotations));
    struct doc spec = tree_shallow(tree, GET(doc, AutoscalingHorizontalPodAutoscaler.spec)),
               status = tree_shallow(tree, GET(doc, AutoscalingHorizontalPodAutoscaler.status));
    const struct doc *target =
        GET(&spec, AutoscalingHorizontalPodAutoscalerSpec.targetCPUUtilizationPercentage);
    const struct doc *current =
        GET(&status, AutoscalingHorizontalPodAutoscalerStatus.currentCPUUtilizationPercentage);
    struct doc kept = take_annotation(tree, &annotations, METRICS);
    struct doc behavior = take_annotation(tree, &annotations, BEHAVIOR);
    struct doc conditions = take_annotation(tree, &annotations, CONDITIONS);
    struct doc metrics = doc_array(), measured = doc_array();

    if (target != NULL) {
        tree_append(tree, &metrics, cpu_metric(tree, "target", target));
    }
    for (uint32_t i = 0; kept.type == DOC_ARRAY && i < kept.count; i++) {
        tree_append(tree, &metrics, metric_from_v1(tree, &kept.elements[i]));
    }
    if (current != NULL) {
        tree_append(tree, &measured, cpu_metric(tree, "current", current));
    }
    (void)doc_object_remove(&spec, bytes_of_string("targetCPUUtilizationPercentage"));
    (void)doc_object_remove(&status, bytes_of_string("currentCPUUtilizationPercentage"));
    if (metrics.count > 0) {
        SET_FIELD(tree, &spec, HorizontalPodAutoscalerSpec.metrics, metrics);
    }
    if (behavior.type == DOC_OBJECT) {
        SET_FIELD(tree, &spec, HorizontalPodAutoscalerSpec.behavior,
            convert_behavior(tree, &behavior, 1));
    }
    if (measured.count > 0) {
        SET_FIELD(tree, &status, HorizontalPodAutoscalerStatus.currentMetrics, measured);
    }
    if (conditions.type == DOC_ARRAY) {
        SET_FIELD(tree, &status, HorizontalPodAutoscalerStatus.conditions, conditions);
    }
    return assemble(tree, doc, &metadata, &annotations, &spec, &status);
}

struct doc form_autoscaler_from_stored(struct tree *tree, const struct doc *stored)
{
    struct doc metadata = tree_shallow(tree, GET(stored, HorizontalPodAutoscaler.metadata));
    struct doc annotations = tree_shallow(tree, GET(&metadata, ObjectMeta.annotations));
    struct doc spec = tree_shallow(tree, GET(stored, HorizontalPodAutoscaler.spec)),
               status = tree_shallow(tree, GET(stored, HorizontalPodAutoscaler.status));
    const struct doc *behavior = GET(stored, HorizontalPodAutoscaler.spec.behavior);
    const struct doc *conditions = GET(stored, HorizontalPodAutoscaler.status.conditions);
    const struct doc *target = NULL;
    struct doc others = doc_array();

    FOR_EACH (metric, GET_LIST(stored, HorizontalPodAutoscaler.spec.metrics)) {
        const struct doc *percent = utilization_of(metric, "target");

        if (percent != NULL && target == NULL) {
            target = percent;
        } else {
            tree_append(tree, &others, metric_to_v1(tree, metric));
        }
    }
    if (behavior != NULL) {
        struct doc result = convert_behavior(tree, behavior, 0);
        annotate(tree, &annotations, BEHAVIOR, &result);
    }
    if (tree_count(conditions) > 0) {
        annotate(tree, &annotations, CONDITIONS, conditions);
    }
    if (others.count > 0) {
        annotate(tree, &annotations, METRICS, &others);
    }
    (void)doc_object_remove(&spec, bytes_of_string("metrics"));
    (void)doc_object_remove(&spec, bytes_of_string("behavior"));
    (void)doc_object_remove(&status, bytes_of_string("currentMetrics"));
    (void)doc_object_remove(&status, bytes_of_string("conditions"));
    if (target != NULL) {
        SET_FIELD(tree, &spec,
            AutoscalingHorizontalPodAutoscalerSpec.targetCPUUtilizationPercentage, *target);
    }
    FOR_EACH (item, GET_LIST(stored, HorizontalPodAutoscaler.status.currentMetrics)) {
        const struct doc *percent = utilization_of(item, "current");

        if (percent != NULL) {
            SET_FIELD(tree, &status,
                AutoscalingHorizontalPodAutoscalerStatus.currentCPUUtilizationPercentage, *percent);
        }
    }
    return assemble(tree, stored, &metadata, &annotations, &spec, &status);
}
