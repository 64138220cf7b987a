/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Turns successive results of the incidents query into alerts in Alertmanager's formats.
 *
 * The labels identify an alert, so they stay as they were when the incident was first seen. The
 * diagnosis may change, and is in the annotations.
 *
 * Owner    the caller's storage, zeroed at first; deinit.
 * Thread   one at a time.
 * Limit    INCIDENT_ALERTS_MAX alerts; undelivered resolved ones are dropped beyond that.
 */
#ifndef SERVER_ALERTS_INCIDENT_ALERTS_H
#define SERVER_ALERTS_INCIDENT_ALERTS_H

#include "base/buffer.h"
#include "base/doc.h"

#define INCIDENT_ALERTS_MAX 4000

struct incident_alerts {
    struct arena arena;
    struct doc items; /* Firing alerts, and resolved ones that have not been delivered. */
    int64_t revision; /* The revision at which the last result ended. */
    uint64_t ongoing;
    uint64_t total; /* Incidents so far, also those that began and ended between two results. */
    bool has_news;  /* An alert fired, was resolved or got another cause since the last delivery. */
};

/* Free the alerts and zero the struct. */
void incident_alerts_deinit(struct incident_alerts *alerts);

/* Whether `labels` is empty or "NAME=VALUE,...", without the names that identify an incident. */
bool incident_alerts_check_labels(struct bytes labels);

/* Update the alerts from a new query result. After ERR_TOO_BIG or ERR_NO_MEMORY they are
 * unchanged. */
MUST_USE enum err incident_alerts_update(
    struct incident_alerts *alerts, const struct doc *result, struct bytes labels);

/* Append the body for Alertmanager's POST /api/v2/alerts. Firing alerts expire at `expiry_ms`. */
MUST_USE enum err incident_alerts_encode(
    const struct incident_alerts *alerts, uint64_t expiry_ms, struct buffer *out);

/* Append the body that Alertmanager would send to a webhook receiver (version 4). */
MUST_USE enum err incident_alerts_encode_notification(
    const struct incident_alerts *alerts, struct buffer *out);

/* The body was delivered: forget the resolved alerts. */
void incident_alerts_confirm(struct incident_alerts *alerts);

#endif
