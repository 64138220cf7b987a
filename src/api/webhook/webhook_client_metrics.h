/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Prometheus metrics of webhook calls, under the names that kube-apiserver uses.
 *
 * Owner    create/destroy; the core has one for all API threads.
 * Thread   any.
 * Limit    WEBHOOK_CLIENT_METRICS_SERIES_MAX pairs of a webhook and an operation; further ones are
 *          counted under an empty name.
 */
#ifndef API_WEBHOOK_WEBHOOK_CLIENT_METRICS_H
#define API_WEBHOOK_WEBHOOK_CLIENT_METRICS_H

#include "base/metric_text.h"
#include "writer/webhook/webhook_cache.h"

#define WEBHOOK_CLIENT_METRICS_SERIES_MAX 1024

struct webhook_client_metrics;

/* Fails with ERR_NO_MEMORY. */
MUST_USE enum err webhook_client_metrics_create(struct webhook_client_metrics **out_metrics);

/* Free the metrics, if any, and set the caller's pointer to NULL. */
void webhook_client_metrics_destroy(struct webhook_client_metrics **metrics);

/* Count a call that has its result. */
void webhook_client_metrics_record(
    struct webhook_client_metrics *metrics, const struct webhook_call *call, uint64_t duration_ns);

void webhook_client_metrics_write(
    const struct webhook_client_metrics *metrics, struct metric_text *text);

#endif
