/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Polls the custom and external metrics of HorizontalPodAutoscalers (HPAs), on the leader.
 *
 * Controllers cannot make requests. The reader therefore walks all HPAs, requests the metrics of
 * those that are due or have a new spec, and publishes the samples in a Measurement, where the
 * controller finds them (controllers/autoscaler/autoscaler_sample.h). Updates of a Measurement are
 * heartbeats, which bypass the log.
 *
 * Owner    create/destroy; the TLS contexts outlive it.
 * Thread   loop thread; each step of the walk does a bounded amount of work.
 * Promise  every metric gets its turn, and has at most one pending request.
 */
#ifndef SERVER_AUTOSCALER_METRIC_READER_H
#define SERVER_AUTOSCALER_METRIC_READER_H

#include "api/client/api_client.h"
#include "server/autoscaler/metric_adapter.h"

#define METRIC_READER_MS 10000 /* Between two polls of an HPA. */

struct metric_reader;

struct metric_reader_options {
    struct api_client_options client; /* For this server's own API. */
    struct metric_adapter_options adapters;
    /* Returns a new reference to the current state on the leader, and NULL elsewhere. */
    struct view *(*on_view_wanted)(void *data);
    void *data;
};

/* Fails with ERR_INVALID for a bad address, or with ERR_NO_MEMORY. */
MUST_USE enum err metric_reader_create(
    const struct metric_reader_options *options, struct metric_reader **out_reader);

/* Frees `*reader` and sets it to NULL. It may already be NULL. */
void metric_reader_destroy(struct metric_reader **reader);

#endif
