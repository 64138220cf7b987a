/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Metrics of the updates of an nftables table, under kube-proxy's names.
 *
 * Owner    the caller's storage, zeroed at first.
 * Thread   loop thread.
 */
#ifndef AGENT_NETWORK_SYNC_METRICS_H
#define AGENT_NETWORK_SYNC_METRICS_H

#include "agent/network/service_rules.h"
#include "base/env.h"
#include "base/metric_histogram.h"

struct sync_metrics {
    struct metric_histogram transactions, programming;
    uint64_t failures;
    uint64_t queued_s, synced_s; /* Wall clock. */
    uint64_t begun_ns;           /* The start of the current transaction. */
    /* When the oldest change arrived that waits for a transaction, and that is in one; or 0. */
    uint64_t waiting_ns, writing_ns;
};

/* Call when the desired rules have changed. */
void sync_metrics_queue(struct sync_metrics *metrics, struct env *env);

/* Call before each transaction, and after one that succeeded. One that only creates the chains for
 * the next counts as a part of that. */
void sync_metrics_begin(struct sync_metrics *metrics, struct env *env);
void sync_metrics_commit(struct sync_metrics *metrics, struct env *env);

/* Call when the kernel has all desired rules, which may have needed no transaction. */
void sync_metrics_settle(struct sync_metrics *metrics, struct env *env);

/* Write the metrics of the IPv4 and the IPv6 table. */
void sync_metrics_write(
    const struct sync_metrics *const tables[SERVICE_RULES_FAMILIES], struct metric_text *text);

#endif
