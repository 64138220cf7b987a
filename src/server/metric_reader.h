/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Polls the custom and external metrics of HorizontalPodAutoscalers, on the leader.
 *
 * Controllers cannot make requests. Every METRIC_READER_MS, the reader therefore fetches the
 * metrics through the API's aggregation layer, and publishes them in a Measurement named
 * "autoscaler-UID", where the controller finds them (controllers/autoscaler/autoscaler_metric.h).
 * Updates of a Measurement are heartbeats, which bypass the log.
 *
 * Owner    create/destroy; the TLS context outlives it.
 * Thread   loop thread.
 * Limit    METRIC_READER_AUTOSCALERS_MAX autoscalers; further ones are not polled.
 */
#ifndef SERVER_METRIC_READER_H
#define SERVER_METRIC_READER_H

#include "base/env.h"
#include "security/tls.h"
#include "state/view.h"

#define METRIC_READER_MS 5000
#define METRIC_READER_AUTOSCALERS_MAX 256

struct metric_reader;

struct metric_reader_options {
    struct env *env;
    /* Returns a new reference to the current state on the leader, and NULL elsewhere. */
    struct view *(*on_view_wanted)(void *data);
    void *data;
    /* Has this server's client certificate. NULL disables TLS, for tests. */
    struct tls_context *tls;
    const char *server_name; /* The name in the API's certificate. */
    const char *address;     /* The address of this server's API. */
};

/* Fails with ERR_INVALID for a bad address, or with ERR_NO_MEMORY. */
MUST_USE enum err metric_reader_create(
    const struct metric_reader_options *options, struct metric_reader **out_reader);

/* Frees `*reader` and sets it to NULL. It may already be NULL. */
void metric_reader_destroy(struct metric_reader **reader);

#endif
