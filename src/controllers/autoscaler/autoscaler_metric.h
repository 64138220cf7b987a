/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Custom and external metrics of a HorizontalPodAutoscaler: Pods and Object metrics from
 * custom.metrics.k8s.io, External metrics from external.metrics.k8s.io. This file parses a response
 * and computes the desired replica count; the server's metric_reader.h sends the requests.
 *
 * The values of all metrics of an HPA are stored in one MessagePack map. "taken" is the time and
 * "metrics" has one value per metric, by position: nil if no other API serves the metric, a string
 * that explains why there is no value, a number in thousandths, or a map of such numbers by pod
 * name.
 *
 * Thread   any: pure functions.
 */
#ifndef CONTROLLERS_AUTOSCALER_AUTOSCALER_METRIC_H
#define CONTROLLERS_AUTOSCALER_AUTOSCALER_METRIC_H

#include "base/pack.h"
#include "controllers/autoscaler/autoscaler_rule.h"
#include "state/view.h"

#define AUTOSCALER_METRICS_MAX 64
#define AUTOSCALER_METRIC_PREFIX "autoscaler-" /* Of the Measurement's name; its uid follows. */
#define AUTOSCALER_METRIC_SIZE_MAX (256u << 10)

/* Whether somebody else serves the metric. */
bool autoscaler_metric_is_foreign(const struct doc *metric);

/* The API group that has it, and what the metric is of: the member that its type names. */
const char *autoscaler_metric_group(const struct doc *metric);
const struct doc *autoscaler_metric_source(const struct doc *metric);

/* Write what the answer says; where it says nothing that can be read, that. */
void autoscaler_metric_write(
    struct pack_writer *writer, const struct doc *metric, const struct doc *answer);

/* Append the values that were heard last of the autoscaler with that encoded key; nothing where
 * they are old. ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err autoscaler_metric_hear(
    const struct view *view, struct bytes key, uint64_t now_ms, struct buffer *out_measured);

/* The same values in what was measured, where they stand behind the pods; empty: there are none. */
struct bytes autoscaler_metric_heard(struct bytes measured);

/* Whether it is too early to say that nobody tells of the autoscaler's metrics: it is new. */
bool autoscaler_metric_is_awaited(
    const struct doc *autoscaler, struct bytes measured, int64_t now_s);

/* A metric, and the pods that it is about. */
struct autoscaler_metric {
    const struct doc *metric;
    struct bytes values; /* The packed map; empty: nothing was heard. */
    uint32_t place;
    struct autoscaler_pod *pods; /* Those that are scaled: `used` is filled in; changed. */
    const struct bytes *names;
    uint32_t pods_count;
    int64_t ready; /* So many of them. */
    int64_t current;
    int64_t more, less; /* As of autoscaler_target. */
};

/* How many pods it wants, an element for status.currentMetrics, and what it is called.
 * ERR_NOT_FOUND: that cannot be told, for `out_cause`. */
MUST_USE enum err autoscaler_metric_count(const struct autoscaler_metric *metric, struct tree *tree,
    int64_t *out_replicas, struct doc *out_status, struct doc *out_cause);

/* The reason of a condition where it cannot be had. */
const char *autoscaler_metric_failure(const struct doc *metric);

#endif
