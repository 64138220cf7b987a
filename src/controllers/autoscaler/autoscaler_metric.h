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
/* The Measurement is named by this prefix and the HPA's UID. */
#define AUTOSCALER_METRIC_PREFIX "autoscaler-"
#define AUTOSCALER_METRIC_SIZE_MAX (256u << 10)

/* Whether another API serves the metric (a custom or external metric). */
bool autoscaler_metric_is_custom(const struct doc *metric);

/* Return the API group that serves the metric, or the metric's source. The source is the field that
 * `type` selects: pods, object or external. */
const char *autoscaler_metric_group(const struct doc *metric);
const struct doc *autoscaler_metric_source(const struct doc *metric);

/* Write the value from the response, or an error text if the response cannot be read. */
void autoscaler_metric_write(
    struct pack_writer *writer, const struct doc *metric, const struct doc *answer);

/*
 * Append the latest received values for the HPA with this encoded key; nothing if they are stale.
 * ERR_TOO_BIG, ERR_NO_MEMORY.
 */
MUST_USE enum err autoscaler_metric_append_values(
    const struct view *view, struct bytes key, uint64_t now_ms, struct buffer *out_measured);

/* Return the custom and external metric values, which follow the pods in `measured`, or empty. */
struct bytes autoscaler_metric_find_values(struct bytes measured);

/* Whether the HPA is so new that its metrics should not yet be reported as missing. */
bool autoscaler_metric_is_awaited(
    const struct doc *autoscaler, struct bytes measured, int64_t now_s);

/* The inputs for computing the replica count of one metric. */
struct autoscaler_metric {
    const struct doc *metric;
    struct bytes values; /* The MessagePack map; empty: no values were received. */
    uint32_t place;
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

/* The condition reason to use if the metric is unavailable. */
const char *autoscaler_metric_failure(const struct doc *metric);

#endif
