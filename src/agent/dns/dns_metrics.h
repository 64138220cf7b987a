/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Metrics of cluster DNS, under CoreDNS's names.
 *
 * Owner    the caller's storage, zeroed at first.
 * Thread   loop thread.
 * Limit    DNS_METRICS_UPSTREAMS_MAX series per resolver metric. The last has the label "other",
 *          and counts for all further resolvers.
 */
#ifndef AGENT_DNS_DNS_METRICS_H
#define AGENT_DNS_DNS_METRICS_H

#include "base/env.h"
#include "base/metric_histogram.h"

#define DNS_METRICS_UPSTREAMS_MAX 64
#define DNS_METRICS_CODES 7 /* Those of enum dns_code, and one for all others. */

struct dns_response_metrics {
    uint64_t codes[DNS_METRICS_CODES];
    struct metric_histogram durations;
};

struct dns_upstream_metrics {
    char address[ENV_ADDRESS_MAX];
    struct dns_response_metrics responses;
    uint64_t failures; /* Attempts that timed out or met a closed port. */
};

struct dns_metrics {
    uint64_t udp_requests, tcp_requests;
    struct dns_response_metrics responses;
    uint64_t cache_hits, cache_misses;
    uint64_t rejected;   /* Queries beyond a forwarder's limits. */
    uint64_t unanswered; /* Queries to which no resolver replied. */
    size_t upstreams_count;
    struct dns_upstream_metrics upstreams[DNS_METRICS_UPSTREAMS_MAX]; /* Must be last. */
};

/* Find or add the metrics of a resolver. */
struct dns_upstream_metrics *dns_metrics_upstream(struct dns_metrics *metrics, const char *address);

/* Count a response. `message` must have a whole header. */
void dns_metrics_count(
    struct dns_response_metrics *responses, struct bytes message, uint64_t duration_ns);

void dns_metrics_write(const struct dns_metrics *metrics, struct metric_text *text);

#endif
