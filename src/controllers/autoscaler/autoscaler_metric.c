/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/autoscaler/autoscaler_metric.h"

#include <stdlib.h>

#include "base/auto.h"
#include "base/doc_json.h"
#include "base/text.h"
#include "controllers/common/object_edit.h"
#include "controllers/lookup.h"
#include "schema/field/field.h"
#include "schema/quantity.h"

#define CUSTOM "custom.metrics.k8s.io"
#define EXTERNAL "external.metrics.k8s.io"

enum { TEXT_MAX = 4096 };

static const struct type {
    const char *name, *source, *group, *failure;
} types[] = {[METRIC_TYPE_PODS] = {"Pods", "pods", CUSTOM, "FailedGetPodsMetric"},
    [METRIC_TYPE_OBJECT] = {"Object", "object", CUSTOM, "FailedGetObjectMetric"},
    [METRIC_TYPE_EXTERNAL] = {"External", "external", EXTERNAL, "FailedGetExternalMetric"},
    [METRIC_TYPE_RESOURCE] = {"Resource", "resource", NULL, "FailedGetResourceMetric"},
    [METRIC_TYPE_CONTAINER_RESOURCE] = {"ContainerResource", "containerResource", NULL,
        "FailedGetContainerResourceMetric"},
    [METRIC_TYPE_UNKNOWN] = {.failure = "InvalidMetricSourceType"}};

enum autoscaler_metric_type autoscaler_metric_type(const struct doc *metric)
{
    unsigned i = 0;

    while (i < METRIC_TYPE_UNKNOWN && !text_is(GET_TEXT(metric, MetricSpec.type), types[i].name)) {
        i++;
    }
    return (enum autoscaler_metric_type)i;
}

bool autoscaler_metric_is_custom(const struct doc *metric)
{
    return types[autoscaler_metric_type(metric)].group != NULL;
}

const char *autoscaler_metric_failure(const struct doc *metric)
{
    return types[autoscaler_metric_type(metric)].failure;
}

const char *autoscaler_metric_group(const struct doc *metric)
{
    return types[autoscaler_metric_type(metric)].group;
}

const struct doc *autoscaler_metric_source(const struct doc *metric)
{
    enum autoscaler_metric_type type = autoscaler_metric_type(metric);

    return type == METRIC_TYPE_UNKNOWN ? NULL : tree_at(metric, types[type].source);
}

/* -- Metrics API responses --------------------------------------------------------------------- */

/* Parse the item's value in thousandths. Returns false if it is not a quantity. */
static bool read_value(const struct doc *item, int64_t *out_millis)
{
    AUTO(buffer_deinit) struct buffer number = {.size_max = TEXT_MAX};
    const struct doc *given = tree_at(item, "value");
    struct bytes text = tree_text(item, "value");
    struct quantity value;

    /* A quantity may be a JSON number. */
    if (given != NULL && given->type != DOC_STRING &&
        doc_json_encode(given, DOC_JSON_COMPACT, &number) == ERR_OK) {
        text = buffer_bytes(&number);
    }
    if (quantity_parse(text, &value) != ERR_OK) {
        return false;
    }
    *out_millis = quantity_millis(&value);
    return true;
}

void autoscaler_metric_write(
    struct pack_writer *writer, enum autoscaler_metric_type type, const struct doc *answer)
{
    static const char nothing[] = "no metrics returned";
    const struct doc *items = tree_at(answer, "items");
    int64_t sum = 0, value = 0;
    uint32_t count = 0;

    FOR_EACH (item, items) {
        if (read_value(item, &value)) {
            sum = __builtin_add_overflow(sum, value, &sum) ? INT64_MAX : sum;
            count++;
        }
    }
    if (count == 0 || count < tree_count(items)) {
        pack_write_str(writer, bytes_of_string(nothing));
        return;
    }
    if (type == METRIC_TYPE_OBJECT && count > 1) {
        pack_write_str(writer, bytes_of_string("several values returned for one object"));
        return;
    }
    if (type != METRIC_TYPE_PODS) {
        pack_write_int(writer, sum);
        return;
    }
    pack_write_map(writer, count);
    for (uint32_t i = 0; i < count; i++) {
        (void)read_value(&items->elements[i], &value);
        pack_write_str(writer, GET_TEXT(tree_at(&items->elements[i], "describedObject"),
                                   CrossVersionObjectReference.name));
        pack_write_int(writer, value);
    }
}

uint64_t autoscaler_metric_time(const struct doc *answer, uint64_t sent_ms)
{
    uint64_t earliest_ms =
        sent_ms > AUTOSCALER_METRIC_LAG_MS ? sent_ms - AUTOSCALER_METRIC_LAG_MS : 0;
    uint64_t taken_ms = sent_ms;

    FOR_EACH (item, tree_at(answer, "items")) {
        int64_t stamp_s = lookup_seconds(tree_text(item, "timestamp"));

        if (stamp_s > 0 && (uint64_t)stamp_s * 1000 < taken_ms) {
            taken_ms = (uint64_t)stamp_s * 1000;
        }
    }
    return taken_ms > earliest_ms ? taken_ms : earliest_ms;
}

/* -- Replica count ----------------------------------------------------------------------------- */

static struct doc amount(struct tree *tree, int64_t millis)
{
    const struct quantity quantity = {.nanos = (__int128)millis * 1000000};
    char text[QUANTITY_TEXT_MAX];

    return tree_copy_text(tree, bytes_of(text, quantity_write(&quantity, text)));
}

/* An element of status.currentMetrics. */
static struct doc status_of(
    const struct autoscaler_metric *metric, struct tree *tree, const char *field, int64_t millis)
{
    const struct doc *source = autoscaler_metric_source(metric->metric);
    const struct doc *described = GET(source, ObjectMetricSource.describedObject);
    struct doc status = doc_object(), current = doc_object(), about = doc_object();

    tree_set(tree, &current, field, amount(tree, millis));
    SET_FIELD(tree, &about, ObjectMetricStatus.metric, *GET(source, ObjectMetricSource.metric));
    SET_FIELD(tree, &about, ObjectMetricStatus.current, current);
    SET_OPTIONAL(tree, &about, ObjectMetricStatus.describedObject, described);
    SET_FIELD(
        tree, &status, MetricStatus.type, doc_string(GET_TEXT(metric->metric, MetricSpec.type)));
    tree_set(tree, &status, types[autoscaler_metric_type(metric->metric)].source, about);
    return status;
}

struct named {
    struct bytes name;
    struct autoscaler_pod *pod;
};

static int compare_names(const void *one, const void *other)
{
    return bytes_compare(((const struct named *)one)->name, ((const struct named *)other)->name);
}

/* Compute the replica count of a Pods metric from the average over the pods. */
static enum err count_pods(const struct autoscaler_metric *metric, struct arena *arena,
    struct pack_reader *reader, int64_t desired, struct autoscaler_outcome *out_outcome)
{
    const struct autoscaler_target target = {
        .value = desired, .more = metric->more, .less = metric->less};
    struct named *pods = arena_alloc_array(arena, metric->pods_count + 1, sizeof *pods);
    uint32_t count = pack_read_map(reader, UINT32_MAX);

    if (pods == NULL) {
        return ERR_NO_MEMORY;
    }
    for (uint32_t i = 0; i < metric->pods_count; i++) {
        pods[i] = (struct named){metric->names[i], &metric->pods[i]};
        if (metric->pods[i].part != AUTOSCALER_UNREADY) {
            metric->pods[i].part = AUTOSCALER_MISSING;
        }
    }
    qsort(pods, metric->pods_count, sizeof *pods, compare_names);
    for (uint32_t i = 0; i < count && pack_reader_result(reader) == ERR_OK; i++) {
        const struct named sought = {.name = pack_read_str(reader, TEXT_MAX)};
        int64_t value = pack_read_int(reader);
        const struct named *found =
            pack_reader_result(reader) != ERR_OK
                ? NULL
                : bsearch(&sought, pods, metric->pods_count, sizeof *pods, compare_names);

        if (found != NULL) {
            found->pod->used = value;
            found->pod->part =
                found->pod->part == AUTOSCALER_UNREADY ? AUTOSCALER_UNREADY : AUTOSCALER_COUNTS;
        }
    }
    return autoscaler_rule_count(
        metric->pods, metric->pods_count, &target, metric->current, out_outcome);
}

/* Compute the replica count of an Object or External metric from its value `now` and the target
 * `desired`. The tolerance does not apply at zero replicas. Returns -1 if it needs pods, and the
 * target has none (kubernetes, podautoscaler/replica_calculator.go, getReadyPodsCount). */
static int64_t count_whole(const struct autoscaler_metric *metric, int64_t now, int64_t desired,
    int64_t pods, bool is_average)
{
    __int128 one = AUTOSCALER_NANOS, base = is_average ? (__int128)desired * pods : desired;
    __int128 needed;

    /* The first comparison of each pair keeps a large tolerance from overflowing the second. */
    if (metric->current > 0 &&
        (now <= base || (__int128)now * one <= base * (one + metric->more)) &&
        (metric->less > one || (__int128)now * one >= base * (one - metric->less))) {
        return metric->current;
    }
    if (!is_average && metric->current > 0 && metric->pods_count == 0) {
        return -1;
    }
    needed = (__int128)now * (is_average || pods == 0 ? 1 : pods);
    needed = needed <= 0 ? 0 : (needed + desired - 1) / desired;
    return needed > INT32_MAX ? INT32_MAX : (int64_t)needed;
}

static struct doc name_metric(const struct doc *metric, struct tree *tree)
{
    const struct doc *source = autoscaler_metric_source(metric);
    struct bytes kind = GET_TEXT(source, ObjectMetricSource.describedObject.kind);
    struct bytes name = GET_TEXT(source, ObjectMetricSource.metric.name);

    return autoscaler_metric_type(metric) == METRIC_TYPE_OBJECT
               ? tree_format(tree, "%.*s metric %.*s", TEXT_OF(kind), TEXT_OF(name))
               : tree_format(tree, "%s metric %.*s", types[autoscaler_metric_type(metric)].source,
                     TEXT_OF(name));
}

struct doc autoscaler_metric_error(const struct doc *metric, struct tree *tree, struct bytes why)
{
    struct doc name = name_metric(metric, tree);

    return tree_format(tree, "unable to get %.*s: %.*s", TEXT_OF(doc_bytes(&name)), TEXT_OF(why));
}

static enum err fail(const struct autoscaler_metric *metric, struct tree *tree, struct bytes why,
    struct doc *out_cause)
{
    *out_cause = autoscaler_metric_error(metric->metric, tree, why);
    return ERR_NOT_FOUND;
}

enum err autoscaler_metric_count(const struct autoscaler_metric *metric, struct tree *tree,
    int64_t *out_replicas, struct doc *out_status, struct doc *out_cause)
{
    const struct doc *target =
        GET(autoscaler_metric_source(metric->metric), ObjectMetricSource.target);
    /* Only the target of an Object metric may have both values. */
    bool is_average =
        HAS(target, MetricTarget.averageValue) &&
        !(HAS(target, MetricTarget.value) && TEXT_IS(target, MetricTarget.type, "Value") &&
            autoscaler_metric_type(metric->metric) == METRIC_TYPE_OBJECT);
    const char *field = is_average ? "averageValue" : "value";
    struct autoscaler_outcome outcome;
    struct pack_reader reader;
    struct quantity quantity = {0};
    int64_t desired, now;

    *out_cause = name_metric(metric->metric, tree);
    (void)!quantity_parse(tree_text(target, field), &quantity);
    desired = quantity_millis(&quantity);
    pack_reader_init(&reader, metric->value);
    if (desired <= 0) {
        return fail(metric, tree, bytes_of_string("its target has no positive value"), out_cause);
    }
    if (pack_reader_next(&reader) == PACK_STR) {
        return fail(metric, tree, pack_read_str(&reader, TEXT_MAX), out_cause);
    }
    if (autoscaler_metric_type(metric->metric) == METRIC_TYPE_PODS) {
        if (count_pods(metric, tree->arena, &reader, desired, &outcome) != ERR_OK) {
            return fail(metric, tree,
                bytes_of_string(
                    "did not receive metrics for targeted pods (pods might be unready)"),
                out_cause);
        }
        *out_replicas = outcome.replicas;
        *out_status = status_of(metric, tree, field, outcome.average);
        return ERR_OK;
    }
    now = pack_read_int(&reader);
    if (pack_reader_result(&reader) != ERR_OK) {
        return fail(metric, tree, bytes_of_string("its sample is malformed"), out_cause);
    }
    *out_replicas =
        count_whole(metric, now, desired, is_average ? metric->current : metric->ready, is_average);
    if (*out_replicas < 0) {
        return fail(metric, tree,
            bytes_of_string("no pods returned by selector while calculating replica count"),
            out_cause);
    }
    if (is_average && metric->current > 0) {
        now = now / metric->current + (now % metric->current > 0);
    }
    *out_status = status_of(metric, tree, field, now);
    return ERR_OK;
}
