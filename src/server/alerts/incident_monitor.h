/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs the incidents query periodically on the leader, for metrics and for the incident webhook.
 *
 *   pause ──▶ query (history worker) ──▶ post (a worker per webhook) ──▶ pause
 *
 * Without a webhook it queries only while somebody scrapes the metrics.
 *
 * Owner    create/close/destroy; closed before the store, destroyed after it.
 * Thread   loop thread.
 * Limit    a slow query lengthens the pause, up to five minutes.
 */
#ifndef SERVER_ALERTS_INCIDENT_MONITOR_H
#define SERVER_ALERTS_INCIDENT_MONITOR_H

#include "log/replica.h"
#include "server/history/past_host.h"

#define INCIDENT_WEBHOOKS_MAX 8

struct incident_monitor;
struct json_poster;

/* The operator's settings, which must outlive the server. */
struct incident_settings {
    uint64_t interval_ms;
    struct json_poster *webhooks; /* The members of one Alertmanager cluster, or one receiver. */
    size_t webhooks_count;
    /* The webhook expects Alertmanager's notification format instead of its alerts API. */
    bool is_receiver;
    struct bytes labels; /* Extra alert labels, as "NAME=VALUE,...". */
};

struct incident_monitor_options {
    struct env *env;
    const char *dir; /* The data directory, for the keys of Secrets. */
    struct replica *replica;
    struct state_machine *machine;
    struct past_host *past_read;
    const struct incident_settings *settings;
};

/* Fails with ERR_NO_MEMORY or ERR_TOO_MANY. */
MUST_USE enum err incident_monitor_create(
    const struct incident_monitor_options *options, struct incident_monitor **out_monitor);

/* Append the metrics. Accepts NULL. Fails with ERR_TOO_BIG or ERR_NO_MEMORY. */
MUST_USE enum err incident_monitor_write_metrics(
    struct incident_monitor *monitor, struct buffer *out);

/* Start no more work. Accepts NULL. */
void incident_monitor_close(struct incident_monitor *monitor);

/* Frees `*monitor` and sets it to NULL. It may already be NULL. */
void incident_monitor_destroy(struct incident_monitor **monitor);

#endif
