/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The stats collector: measures the resource usage of the node's containers every
 * STATS_COLLECTOR_MS and reports it to the API server, which serves `kubectl top` from it
 * (Measurement, schema/groups/metrics/measurement.h).
 *
 * Owner    create/destroy; destroy it after the runtime is gone and can no longer call back, and
 *          before the client.
 * Thread   loop thread.
 * Limit    MEASUREMENT_PODS_MAX pods; further pods are not measured.
 */
#ifndef AGENT_STATS_STATS_COLLECTOR_H
#define AGENT_STATS_STATS_COLLECTOR_H

#include "agent/pod_worker.h"
#include "schema/groups/metrics/measurement.h"

#define STATS_COLLECTOR_MS 10000

struct stats_collector;

/* Strings and pointers must outlive the stats collector. */
struct stats_collector_options {
    struct env *env;
    struct runtime *runtime;
    struct api_client *client;
    const char *node;
    /* Iterate over the node's pods; `cursor` starts at 0. Returns NULL after the last one. */
    struct pod_worker *(*on_pod_wanted)(void *data, uint32_t *cursor);
    void *data;
};

/* Fails with ERR_NO_MEMORY. */
MUST_USE enum err stats_collector_create(
    const struct stats_collector_options *options, struct stats_collector **out_stats_collector);

/* Frees `*stats_collector` and sets it to NULL. It may already be NULL. */
void stats_collector_destroy(struct stats_collector **stats_collector);

/*
 * The latest reading of the container `id` ("" for the machine), and its usage; NULL: there is
 * none.
 */
const struct runtime_gauge *stats_collector_reading(const struct stats_collector *stats_collector,
    const char *id, struct measurement_usage *out_use);

/* The wall-clock time of that reading; 0: never. */
uint64_t stats_collector_taken_ms(const struct stats_collector *stats_collector);

/* Set the current Node object, to which the metrics belong; NULL: the API has none. */
void stats_collector_look(struct stats_collector *stats_collector, const struct doc *node);

#endif
