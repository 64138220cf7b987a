/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Exports the node's resource metrics with the kubelet's formats and names: for Prometheus (text
 * format 0.0.4), and as the stats summary that dashboards read.
 *
 * Thread   loop thread.
 * Limit    STATS_EXPORT_SIZE_MAX bytes.
 */
#ifndef AGENT_STATS_STATS_EXPORT_H
#define AGENT_STATS_STATS_EXPORT_H

#include "agent/stats/stats_collector.h"
#include "agent/stats/volume_stats.h"

#define STATS_EXPORT_SIZE_MAX (64u << 20)

enum stats_export_form {
    STATS_EXPORT_RESOURCE, /* /metrics/resource */
    STATS_EXPORT_CADVISOR, /* /metrics/cadvisor */
    STATS_EXPORT_PROBES,   /* /metrics/probes */
    STATS_EXPORT_SUMMARY,  /* /stats/summary, JSON. */
    STATS_EXPORT_AGENT     /* /metrics: of the agent itself. */
};

struct stats_export_source {
    const struct stats_collector *stats_collector;
    const struct volume_stats *volumes;
    const char *node;
    const struct host_facts *host;
    /* As in stats_collector_options. */
    struct pod_worker *(*on_pod_wanted)(void *data, uint32_t *cursor);
    void *data;
};

/* Append the metrics in the given format. Fails with ERR_TOO_BIG or ERR_NO_MEMORY. */
MUST_USE enum err stats_export_write(
    const struct stats_export_source *source, enum stats_export_form form, struct buffer *out);

#endif
