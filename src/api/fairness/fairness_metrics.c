/* SPDX-License-Identifier: Apache-2.0 */
#include "api/fairness/fairness_metrics.h"

#include <stdio.h>
#include <stdlib.h>

#include "api/fairness/fairness.h"
#include "base/beacon.h"
#include "base/once.h"
#include "base/text.h"

#define PREFIX "apiserver_flowcontrol_"

enum { NS_PER_MS = 1000000 };

static const struct {
    uint64_t ms;
    const char *text;
} bounds[] = {{0, "0"}, {5, "0.005"}, {20, "0.02"}, {50, "0.05"}, {100, "0.1"}, {200, "0.2"},
    {500, "0.5"}, {1000, "1"}, {2000, "2"}, {5000, "5"}, {10000, "10"}, {15000, "15"},
    {30000, "30"}};

enum { BOUNDS = sizeof bounds / sizeof bounds[0] };

enum gauge { QUEUED, EXECUTING, SEATS, GAUGE_COUNT };

struct histogram {
    struct beacon buckets[BOUNDS + 1];
    struct beacon sum_ns;
};

struct fairness_series {
    char schema[FAIRNESS_NAME_MAX + 1], level[FAIRNESS_NAME_MAX + 1];
    struct beacon gauges[GAUGE_COUNT];
    struct beacon rejected[FAIRNESS_OUTCOME_COUNT];
    struct histogram waits[2]; /* Index 0 is for rejected requests, 1 for dispatched ones. */
};

struct fairness_metrics {
    struct once series[FAIRNESS_METRICS_SERIES_MAX]; /* Used entries are contiguous from index 0. */
    struct fairness_series rest;
};

enum err fairness_metrics_create(struct fairness_metrics **out_metrics)
{
    *out_metrics = calloc(1, sizeof **out_metrics);
    return *out_metrics == NULL ? ERR_NO_MEMORY : ERR_OK;
}

void fairness_metrics_destroy(struct fairness_metrics **metrics)
{
    for (size_t i = 0; *metrics != NULL && i < FAIRNESS_METRICS_SERIES_MAX; i++) {
        free(once_get(&(*metrics)->series[i]));
    }
    free(*metrics);
    *metrics = NULL;
}

/* -- Counting ---------------------------------------------------------------------------------- */

static void offer(struct once *entry, struct bytes schema, struct bytes level)
{
    struct fairness_series *series = calloc(1, sizeof *series);

    if (series == NULL) {
        return;
    }
    (void)snprintf(series->schema, sizeof series->schema, "%.*s", TEXT_OF(schema));
    (void)snprintf(series->level, sizeof series->level, "%.*s", TEXT_OF(level));
    if (!once_offer(entry, series)) {
        free(series); /* Another thread filled the entry first. */
    }
}

struct fairness_series *fairness_metrics_series(
    struct fairness_metrics *metrics, struct bytes schema, struct bytes level)
{
    for (size_t i = 0; i < FAIRNESS_METRICS_SERIES_MAX; i++) {
        struct fairness_series *series;

        if (once_get(&metrics->series[i]) == NULL) {
            offer(&metrics->series[i], schema, level);
        }
        series = once_get(&metrics->series[i]);
        if (series == NULL) {
            break;
        }
        if (text_is(schema, series->schema) && text_is(level, series->level)) {
            return series;
        }
    }
    return &metrics->rest;
}

void fairness_metrics_add_queued(struct fairness_series *series, int64_t requests)
{
    beacon_add(&series->gauges[QUEUED], (uint64_t)requests);
}

void fairness_metrics_record_outcome(
    struct fairness_series *series, enum fairness_outcome outcome, uint64_t waited_ns)
{
    struct histogram *waits = &series->waits[outcome == FAIRNESS_DISPATCHED];
    size_t bucket = 0;

    while (bucket < BOUNDS && waited_ns > bounds[bucket].ms * NS_PER_MS) {
        bucket++;
    }
    beacon_add(&waits->buckets[bucket], 1);
    if (waited_ns > 0) {
        beacon_add(&waits->sum_ns, waited_ns);
    }
    if (outcome != FAIRNESS_DISPATCHED) {
        beacon_add(&series->rejected[outcome], 1);
    }
}

void fairness_metrics_add_seats(struct fairness_series *series, int64_t seats)
{
    beacon_add(&series->gauges[EXECUTING], seats < 0 ? UINT64_MAX : 1);
    beacon_add(&series->gauges[SEATS], (uint64_t)seats);
}

/* -- Writing ----------------------------------------------------------------------------------- */

/* One metric family, as it is being written. */
struct family {
    const char *name, *type, *help;
    void (*write)(struct metric_text *text, const struct family *family,
        const struct fairness_series *series);
    enum gauge gauge;
};

static void begin(struct metric_text *text, const struct family *family, const char *suffix,
    const struct fairness_series *series)
{
    metric_text_begin(text, family->name, suffix);
    metric_text_label(text, "flow_schema", bytes_of_string(series->schema));
    metric_text_label(text, "priority_level", bytes_of_string(series->level));
}

static uint64_t count_of(const struct histogram *histogram)
{
    uint64_t count = 0;

    for (size_t i = 0; i <= BOUNDS; i++) {
        count += beacon_see(&histogram->buckets[i]);
    }
    return count;
}

static void write_gauge(
    struct metric_text *text, const struct family *family, const struct fairness_series *series)
{
    begin(text, family, "", series);
    metric_text_uint(text, beacon_see(&series->gauges[family->gauge]));
}

static void write_dispatched(
    struct metric_text *text, const struct family *family, const struct fairness_series *series)
{
    begin(text, family, "", series);
    metric_text_uint(text, count_of(&series->waits[1]));
}

static void write_rejected(
    struct metric_text *text, const struct family *family, const struct fairness_series *series)
{
    static const char *const reasons[FAIRNESS_OUTCOME_COUNT] = {
        [FAIRNESS_NO_SEAT] = "concurrency-limit",
        [FAIRNESS_QUEUE_FULL] = "queue-full",
        [FAIRNESS_TIMED_OUT] = "time-out",
        [FAIRNESS_CANCELED] = "cancelled"};

    for (size_t i = FAIRNESS_NO_SEAT; i < FAIRNESS_OUTCOME_COUNT; i++) {
        if (beacon_see(&series->rejected[i]) > 0) {
            begin(text, family, "", series);
            metric_text_label(text, "reason", bytes_of_string(reasons[i]));
            metric_text_uint(text, beacon_see(&series->rejected[i]));
        }
    }
}

static void write_waits(
    struct metric_text *text, const struct family *family, const struct fairness_series *series)
{
    for (size_t is_executed = 0; is_executed < 2; is_executed++) {
        const struct histogram *waits = &series->waits[is_executed];
        struct bytes execute = bytes_of_string(is_executed ? "true" : "false");
        uint64_t count = 0;

        if (count_of(waits) == 0) {
            continue;
        }
        for (size_t i = 0; i <= BOUNDS; i++) {
            count += beacon_see(&waits->buckets[i]);
            begin(text, family, "_bucket", series);
            metric_text_label(text, "execute", execute);
            metric_text_label(text, "le", bytes_of_string(i < BOUNDS ? bounds[i].text : "+Inf"));
            metric_text_uint(text, count);
        }
        begin(text, family, "_sum", series);
        metric_text_label(text, "execute", execute);
        metric_text_seconds(text, beacon_see(&waits->sum_ns));
        begin(text, family, "_count", series);
        metric_text_label(text, "execute", execute);
        metric_text_uint(text, count);
    }
}

void fairness_metrics_write(const struct fairness_metrics *metrics, struct metric_text *text)
{
    static const struct family families[] = {
        {PREFIX "dispatched_requests_total", "counter", "Requests that got their seats.",
            write_dispatched},
        {PREFIX "rejected_requests_total", "counter", "Requests that got no seats.",
            write_rejected},
        {PREFIX "current_inqueue_requests", "gauge", "Requests that wait for seats.", write_gauge,
            QUEUED},
        {PREFIX "current_executing_requests", "gauge", "Requests that occupy seats.", write_gauge,
            EXECUTING},
        {PREFIX "current_executing_seats", "gauge", "Occupied seats.", write_gauge, SEATS},
        {PREFIX "request_wait_duration_seconds", "histogram", "Time spent in a queue.",
            write_waits},
    };

    for (size_t i = 0; i < sizeof families / sizeof families[0]; i++) {
        const struct family *family = &families[i];

        metric_text_family(text, family->name, family->type, family->help);
        for (size_t j = 0; j < FAIRNESS_METRICS_SERIES_MAX; j++) {
            const struct fairness_series *series = once_get(&metrics->series[j]);

            if (series != NULL) {
                family->write(text, family, series);
            }
        }
        if (once_get(&metrics->series[FAIRNESS_METRICS_SERIES_MAX - 1]) != NULL) {
            family->write(text, family, &metrics->rest);
        }
    }
}
