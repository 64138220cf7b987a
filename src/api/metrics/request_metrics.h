/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Prometheus metrics for the count and latency of API requests. They have the same names as in
 * kube-apiserver, so existing dashboards and alert rules work.
 *
 * Owner    create/destroy; the core has one for all API I/O threads.
 * Thread   any.
 * Limit    REQUEST_METRICS_SERIES_MAX distinct series; requests that need more are counted only in
 *          an overflow counter.
 */
#ifndef API_METRICS_REQUEST_METRICS_H
#define API_METRICS_REQUEST_METRICS_H

#include "base/buffer.h"

#define REQUEST_METRICS_SERIES_MAX 8192

struct health_metrics;
struct request_metrics;

/* The labels of a request, none of them NULL. `verb` and `scope` are static strings. */
struct request_metrics_key {
    const char *group, *version, *resource;
    const char *subresource; /* For a non-resource request, the path. */
    const char *verb;        /* "LIST", "CONNECT". */
    const char *scope;       /* "cluster", "namespace", "resource"; "": non-resource request. */
    bool is_dry_run;
    bool is_custom; /* A CRD defines the resource. */
    unsigned code;
};

/* Fails with ERR_NO_MEMORY. */
MUST_USE enum err request_metrics_create(struct request_metrics **out_request_metrics);

/* Free the metrics, if any, and set the caller's pointer to NULL. */
void request_metrics_destroy(struct request_metrics **request_metrics);

/* Count one answered request. */
void request_metrics_record(struct request_metrics *request_metrics,
    const struct request_metrics_key *key, uint64_t duration_ns);

/* Record the remaining lifetime of a client certificate that was presented. */
void request_metrics_note_certificate(struct request_metrics *request_metrics, uint64_t left_ms);

/* The results of the health endpoints, which are served separately. */
struct health_metrics *request_metrics_health(struct request_metrics *request_metrics);

typedef bool (*request_metrics_exists_fn)(const void *data, const struct request_metrics_key *key);

/* Delete the series of the custom resources that no longer exist. */
void request_metrics_prune(
    struct request_metrics *request_metrics, request_metrics_exists_fn exists, const void *data);

/* Append all metrics. Fails with ERR_TOO_BIG or ERR_NO_MEMORY. */
MUST_USE enum err request_metrics_write(
    const struct request_metrics *request_metrics, struct buffer *out);

#endif
