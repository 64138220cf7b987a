/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The results of health checks, as Kubernetes components serve them at /metrics/slis.
 *
 * Owner    the caller's storage, zeroed at first.
 * Thread   any.
 */
#ifndef BASE_HEALTH_METRICS_H
#define BASE_HEALTH_METRICS_H

#include "base/beacon.h"
#include "base/buffer.h"

enum health_endpoint { HEALTH_HEALTHZ, HEALTH_LIVEZ, HEALTH_READYZ, HEALTH_ENDPOINTS };
enum health_check { HEALTH_PING, HEALTH_LOG, HEALTH_INFORMER_SYNC, HEALTH_SHUTDOWN, HEALTH_CHECKS };

struct health_metrics {
    struct health_results {
        struct beacon counts[2]; /* Failures, then successes. */
        struct beacon has_passed;
    } results[HEALTH_ENDPOINTS * HEALTH_CHECKS];
};

void health_metrics_record(struct health_metrics *metrics, enum health_endpoint endpoint,
    enum health_check check, bool has_passed);

/* Append the checks that have run, and the start time. ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err health_metrics_write(const struct health_metrics *metrics, struct buffer *out);

#endif
