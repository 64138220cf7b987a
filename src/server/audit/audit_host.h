/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs a server's audit shippers (audit_shipper.h), reports on them, and keeps retention from
 * dropping the entries that they still need.
 *
 * Owner    create/close/destroy; closed before the store, destroyed after it and the replica.
 * Thread   loop thread.
 */
#ifndef SERVER_AUDIT_AUDIT_HOST_H
#define SERVER_AUDIT_AUDIT_HOST_H

#include "log/status_pack.h"
#include "server/audit/audit_shipper.h"

#define AUDIT_SINKS_MAX 2

struct audit_host;

/* The operator's settings, which must outlive the server. */
struct audit_settings {
    struct audit_policy policy;
    struct audit_sink *sinks[AUDIT_SINKS_MAX]; /* At most one may be local to this server. */
    unsigned sinks_count;
};

/* The policy and sink in `options` are ignored and taken from `settings`. Fails like
 * audit_shipper_create(). */
MUST_USE enum err audit_host_create(const struct audit_shipper_options *options,
    const struct audit_settings *settings, struct audit_host **out_host, struct error *error);

/* The worst position, lag and loss among the sinks. A NULL host reports that auditing is
 * disabled. */
struct status_audit audit_host_status(const struct audit_host *host);

/* Append the metrics of each sink. Accepts NULL. Fails with ERR_TOO_BIG or ERR_NO_MEMORY. */
MUST_USE enum err audit_host_write_metrics(const struct audit_host *host, struct buffer *out);

/* Start no more work. Accepts NULL. */
void audit_host_close(struct audit_host *host);

/* Frees `*host` and sets it to NULL. It may already be NULL. */
void audit_host_destroy(struct audit_host **host);

#endif
