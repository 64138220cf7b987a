/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Custom and external metrics of a HorizontalPodAutoscaler: Pods and Object metrics from
 * custom.metrics.k8s.io, External metrics from external.metrics.k8s.io. This file parses a response
 * and computes the desired replica count; the server's metric_reader.h sends the requests.
 *
 * Thread   any: pure functions.
 */
#ifndef CONTROLLERS_AUTOSCALER_AUTOSCALER_METRIC_H
#define CONTROLLERS_AUTOSCALER_AUTOSCALER_METRIC_H

#include "base/pack.h"
#include "controllers/autoscaler/autoscaler_rule.h"

/* Kubernetes ignores timestamps and waits this long between decisions. An adapter whose timestamps
 * lag further, or whose clock is wrong, must not stop an HPA. */
#define AUTOSCALER_METRIC_LAG_MS 15000

enum autoscaler_metric_type {
    METRIC_TYPE_PODS,
    METRIC_TYPE_OBJECT,
    METRIC_TYPE_EXTERNAL,
    METRIC_TYPE_RESOURCE,
    METRIC_TYPE_CONTAINER_RESOURCE,
    METRIC_TYPE_UNKNOWN
};

/* The type of a MetricSpec or MetricStatus. */
enum autoscaler_metric_type autoscaler_metric_type(const struct doc *metric);

/* Whether another API serves the metric (a custom or external metric). */
bool autoscaler_metric_is_custom(const struct doc *metric);

/* The API group that serves a custom or external metric. */
const char *autoscaler_metric_group(const struct doc *metric);

/* The field that `type` selects in any MetricSpec or MetricStatus; NULL if there is none. */
const struct doc *autoscaler_metric_source(const struct doc *metric);

/* Write a sample's value (autoscaler_sample.h) from the response, or an error text if the response
 * cannot be read. */
void autoscaler_metric_write(
    struct pack_writer *writer, enum autoscaler_metric_type type, const struct doc *answer);

/* When the values of a response were measured, given when the request was sent. The oldest
 * timestamp counts, within AUTOSCALER_METRIC_LAG_MS before `sent_ms`. */
uint64_t autoscaler_metric_time(const struct doc *answer, uint64_t sent_ms);

/* The inputs for computing the replica count of one metric. */
struct autoscaler_metric {
    const struct doc *metric;
    struct bytes value;          /* Of its sample. */
    struct autoscaler_pod *pods; /* The target's pods. The computation sets their `used` field. */
    const struct bytes *names;
    uint32_t pods_count;
    int64_t ready; /* How many of them are ready. */
    int64_t current;
    int64_t more, less; /* Tolerances, as in struct autoscaler_target. */
};

/*
 * Compute the desired replica count, an element for status.currentMetrics, and the metric's
 * description. ERR_NOT_FOUND: the count cannot be computed; `out_cause` says why.
 */
MUST_USE enum err autoscaler_metric_count(const struct autoscaler_metric *metric, struct tree *tree,
    int64_t *out_replicas, struct doc *out_status, struct doc *out_cause);

/* The message for a custom or external metric that is unavailable. */
struct doc autoscaler_metric_error(const struct doc *metric, struct tree *tree, struct bytes why);

/* The condition reason to use if a metric of any type is unavailable. */
const char *autoscaler_metric_failure(const struct doc *metric);

#endif
