/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Prometheus metrics of API Priority and Fairness, with the names that kube-apiserver uses.
 *
 * Owner    create/destroy; the core has one for all API threads.
 * Thread   any.
 * Limit    FAIRNESS_METRICS_SERIES_MAX pairs of FlowSchema and priority level; further ones are
 *          counted together, with empty labels.
 */
#ifndef API_FAIRNESS_FAIRNESS_METRICS_H
#define API_FAIRNESS_FAIRNESS_METRICS_H

#include "base/metric_text.h"

#define FAIRNESS_METRICS_SERIES_MAX 1024

struct fairness_metrics;
struct fairness_series;

/* How a request stopped waiting for its seats. */
enum fairness_outcome {
    FAIRNESS_DISPATCHED,
    FAIRNESS_NO_SEAT, /* Rejected by a level that has no queues. */
    FAIRNESS_QUEUE_FULL,
    FAIRNESS_TIMED_OUT,
    FAIRNESS_CANCELED,
    FAIRNESS_OUTCOME_COUNT
};

/* Fails with ERR_NO_MEMORY. */
MUST_USE enum err fairness_metrics_create(struct fairness_metrics **out_metrics);

/* Free the metrics, if any, and set the caller's pointer to NULL. */
void fairness_metrics_destroy(struct fairness_metrics **metrics);

/* The counters of this pair; they live as long as `metrics`. */
struct fairness_series *fairness_metrics_series(
    struct fairness_metrics *metrics, struct bytes schema, struct bytes level);

/* Update the gauge of queued requests: 1 when a request is queued, -1 when it leaves. */
void fairness_metrics_add_queued(struct fairness_series *series, int64_t requests);

void fairness_metrics_record_outcome(
    struct fairness_series *series, enum fairness_outcome outcome, uint64_t waited_ns);

/* Update the gauge of occupied seats. `seats` is negative when a request releases them. */
void fairness_metrics_add_seats(struct fairness_series *series, int64_t seats);

void fairness_metrics_write(const struct fairness_metrics *metrics, struct metric_text *text);

#endif
