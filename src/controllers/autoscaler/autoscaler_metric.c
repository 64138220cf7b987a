/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/autoscaler/autoscaler_metric.h"

#include <stdlib.h>

#include "base/auto.h"
#include "base/base64.h"
#include "base/text.h"
#include "base/uuid.h"
#include "controllers/common/object_edit.h"
#include "controllers/lookup.h"
#include "schema/field/field.h"
#include "schema/quantity.h"
#include "state/object_peek.h"

#define CUSTOM "custom.metrics.k8s.io"
#define EXTERNAL "external.metrics.k8s.io"

enum { TEXT_MAX = 4096, KEYS_MAX = 16, FRESH_MS = 60000, NEW_S = 15 };

static const struct type {
    const char *name, *source, *group, *failure;
} types[] = {{"Pods", "pods", CUSTOM, "FailedGetPodsMetric"},
    {"Object", "object", CUSTOM, "FailedGetObjectMetric"},
    {"External", "external", EXTERNAL, "FailedGetExternalMetric"}};

enum { PODS, OBJECT, EXTERNALLY, TYPES };

static unsigned type_of(const struct doc *metric)
{
    unsigned i = 0;

    while (i < TYPES && !text_is(GET_TEXT(metric, MetricSpec.type), types[i].name)) {
        i++;
    }
    return i;
}

bool autoscaler_metric_is_custom(const struct doc *metric)
{
    return type_of(metric) < TYPES;
}

const char *autoscaler_metric_failure(const struct doc *metric)
{
    return types[type_of(metric)].failure;
}

const char *autoscaler_metric_group(const struct doc *metric)
{
    return types[type_of(metric)].group;
}

const struct doc *autoscaler_metric_source(const struct doc *metric)
{
    return tree_at(metric, types[type_of(metric)].source);
}

/* -- Metrics API responses --------------------------------------------------------------------- */

/* Parse the item's value in thousandths. Returns false if it is not a quantity. */
static bool read_value(const struct doc *item, int64_t *out_millis)
{
    struct quantity value;

    if (quantity_parse(tree_text(item, "value"), &value) != ERR_OK) {
        return false;
    }
    *out_millis = quantity_millis(&value);
    return true;
}

void autoscaler_metric_write(
    struct pack_writer *writer, const struct doc *metric, const struct doc *answer)
{
    static const char nothing[] = "no metrics returned";
    const struct doc *items = tree_at(answer, "items");
    unsigned type = type_of(metric);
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
    if (type != PODS) {
        pack_write_int(
            writer, type == OBJECT && read_value(&items->elements[0], &value) ? value : sum);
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

/* Position `reader` at the member `name`. Returns false if it is missing. */
static bool find_member(struct bytes values, const char *name, struct pack_reader *reader)
{
    uint32_t keys;

    pack_reader_init(reader, values);
    keys = pack_read_map(reader, KEYS_MAX);
    for (uint32_t i = 0; i < keys; i++) {
        if (text_is(pack_read_str(reader, TEXT_MAX), name)) {
            return true;
        }
        pack_read_skip(reader);
    }
    return false;
}

static bool is_fresh(struct bytes values, uint64_t now_ms)
{
    struct pack_reader reader;
    uint64_t taken_ms =
        find_member(values, "taken", &reader) ? pack_read_uint(&reader, INT64_MAX) : 0;

    return taken_ms != 0 && taken_ms + FRESH_MS > now_ms;
}

enum err autoscaler_metric_append_values(
    const struct view *view, struct bytes key, uint64_t now_ms, struct buffer *out_measured)
{
    AUTO(buffer_deinit) struct buffer figures = {.size_max = AUTOSCALER_METRIC_SIZE_MAX};
    char name[sizeof AUTOSCALER_METRIC_PREFIX + UUID_TEXT_SIZE] = AUTOSCALER_METRIC_PREFIX;
    struct object_key place;
    const struct object *object =
        object_key_decode(key, &place) == ERR_OK ? view_get(view, &place) : NULL;
    const struct object *measurement;

    if (object == NULL) {
        return ERR_OK;
    }
    uuid_write(object_uid(object), name + strlen(AUTOSCALER_METRIC_PREFIX));
    place = object_key_of("reckon.dev", "measurements", "", name);
    measurement = view_get(view, &place);
    if (measurement == NULL ||
        base64_decode(object_peek_text(measurement, "status", "figures"), &figures) != ERR_OK ||
        !is_fresh(buffer_bytes(&figures), now_ms)) {
        return ERR_OK;
    }
    return buffer_append(out_measured, figures.base, figures.size);
}

struct bytes autoscaler_metric_find_values(struct bytes measured)
{
    struct pack_reader reader;

    pack_reader_init(&reader, measured);
    while (pack_reader_next(&reader) == PACK_ARRAY) {
        pack_read_skip(&reader);
    }
    return pack_reader_next(&reader) == PACK_MAP ? pack_read_value(&reader) : bytes_of(NULL, 0);
}

bool autoscaler_metric_is_awaited(
    const struct doc *autoscaler, struct bytes measured, int64_t now_s)
{
    int64_t created_s =
        lookup_seconds(GET_TEXT(autoscaler, HorizontalPodAutoscaler.metadata.creationTimestamp));
    bool has_foreign = false;

    FOR_EACH (metric, GET_LIST(autoscaler, HorizontalPodAutoscaler.spec.metrics)) {
        has_foreign = has_foreign || autoscaler_metric_is_custom(metric);
    }
    return has_foreign && now_s < created_s + NEW_S &&
           autoscaler_metric_find_values(measured).size == 0;
}

/* -- Replica count ----------------------------------------------------------------------------- */

/* Position `reader` at the metric's value. Returns false if it is missing. */
static bool find_value(const struct autoscaler_metric *metric, struct pack_reader *reader)
{
    if (!find_member(metric->values, "metrics", reader) ||
        pack_read_array(reader, AUTOSCALER_METRICS_MAX) <= metric->place) {
        return false;
    }
    for (uint32_t i = 0; i < metric->place; i++) {
        pack_read_skip(reader);
    }
    return true;
}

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
    tree_set(tree, &status, types[type_of(metric->metric)].source, about);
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
 * `desired`. The tolerance does not apply at zero replicas. */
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
    needed = (__int128)now * (is_average || pods == 0 ? 1 : pods);
    needed = needed <= 0 ? 0 : (needed + desired - 1) / desired;
    return needed > INT32_MAX ? INT32_MAX : (int64_t)needed;
}

static struct doc name_metric(const struct autoscaler_metric *metric, struct tree *tree)
{
    const struct doc *source = autoscaler_metric_source(metric->metric);
    struct bytes kind = GET_TEXT(source, ObjectMetricSource.describedObject.kind);
    struct bytes name = GET_TEXT(source, ObjectMetricSource.metric.name);

    return type_of(metric->metric) == OBJECT
               ? tree_format(tree, "%.*s metric %.*s", TEXT_OF(kind), TEXT_OF(name))
               : tree_format(
                     tree, "%s metric %.*s", types[type_of(metric->metric)].source, TEXT_OF(name));
}

enum err autoscaler_metric_count(const struct autoscaler_metric *metric, struct tree *tree,
    int64_t *out_replicas, struct doc *out_status, struct doc *out_cause)
{
    const struct doc *target =
        GET(autoscaler_metric_source(metric->metric), ObjectMetricSource.target);
    bool is_average = HAS(target, MetricTarget.averageValue);
    const char *field = is_average ? "averageValue" : "value";
    struct autoscaler_outcome outcome;
    struct pack_reader reader;
    struct quantity quantity = {0};
    int64_t desired, now;
    bool is_found = find_value(metric, &reader);

    *out_cause = name_metric(metric, tree);
    (void)!quantity_parse(tree_text(target, field), &quantity);
    desired = quantity_millis(&quantity);
    if (!is_found || desired <= 0 || pack_reader_next(&reader) == PACK_STR) {
        struct bytes why = is_found && desired > 0 ? pack_read_str(&reader, TEXT_MAX)
                                                   : bytes_of_string("no metrics returned yet");
        *out_cause = tree_format(
            tree, "unable to get %.*s: %.*s", TEXT_OF(doc_bytes(out_cause)), TEXT_OF(why));
        return ERR_NOT_FOUND;
    }
    if (type_of(metric->metric) == PODS) {
        if (count_pods(metric, tree->arena, &reader, desired, &outcome) != ERR_OK) {
            *out_cause = tree_format(tree,
                "unable to get %.*s: did not receive metrics for targeted pods (pods might be "
                "unready)",
                TEXT_OF(doc_bytes(out_cause)));
            return ERR_NOT_FOUND;
        }
        *out_replicas = outcome.replicas;
        *out_status = status_of(metric, tree, field, outcome.average);
        return ERR_OK;
    }
    now = pack_read_int(&reader);
    *out_replicas =
        count_whole(metric, now, desired, is_average ? metric->current : metric->ready, is_average);
    *out_status = status_of(
        metric, tree, field, is_average && metric->current > 0 ? now / metric->current : now);
    return ERR_OK;
}
