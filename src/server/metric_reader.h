/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Asks for the metrics that autoscalers want and others serve, while this server leads.
 *
 * Every METRIC_READER_MS each such autoscaler's metrics are asked of the API, which asks whoever
 * has registered for them (APIService). What came is told as what nodes measure is: in the figures
 * of a Measurement called "autoscaler-UID", which is heard and stands in no log. There the reactor
 * finds it (controllers/autoscaler/autoscaler_metric.h has the form).
 *
 * Owner    create/destroy; the TLS context outlives it.
 * Thread   loop thread.
 * Limit    METRIC_READER_AUTOSCALERS_MAX autoscalers; those behind them are not asked for.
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
    /* The present state while this server leads, with a reference for the reader; else NULL. */
    struct view *(*on_view_wanted)(void *data);
    void *data;
    struct tls_context *tls; /* Shows this server's certificate; NULL: without TLS, for tests. */
    const char *server_name; /* Of the API's certificate. */
    const char *address;     /* Of this server's API. */
};

/* ERR_INVALID: the address; ERR_NO_MEMORY. */
MUST_USE enum err metric_reader_create(
    const struct metric_reader_options *options, struct metric_reader **out_reader);

/* Leaves NULL; accepts NULL inside. */
void metric_reader_destroy(struct metric_reader **reader);

#endif
