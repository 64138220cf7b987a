/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Delivers the audit events of the log to one sink, in order and at least once.
 *
 *   STARTING ──▶ IDLE ──▶ READING ──▶ IDLE ──▶ SENDING ──▶ IDLE ──▶ SAVING ──▶ IDLE
 *
 * A cursor records the last delivered entry. For a sink that all servers share, it is in the
 * replicated state, so that the next leader continues there. For a local sink it is a file in the
 * data directory. A newly joined server stays in STARTING until it has caught up.
 *
 * Owner    create/close/destroy; closed before the store, destroyed after it and the replica.
 * Thread   loop thread; the log is read and the sink is called on workers.
 * Limit    one batch (history/audit/audit_reader.h) is in flight at a time.
 * Promise  entries that can no longer be read are reported as lost, to the sink too. Nothing else
 *          waits for the sink, except that a hanging disk or pipe delays process exit.
 */
#ifndef SERVER_AUDIT_AUDIT_SHIPPER_H
#define SERVER_AUDIT_AUDIT_SHIPPER_H

#include "history/audit/audit_policy.h"
#include "log/replica.h"
#include "server/audit/audit_sink.h"
#include "server/history/past_host.h"

#define AUDIT_SHIPPER_SAVE_MS 10000 /* The cursor is saved at most this often. */

struct audit_shipper;

struct audit_shipper_options {
    struct env *env;
    const char *dir; /* The data directory. */
    struct store *store;
    struct replica *replica;
    const struct state_machine *machine;
    struct past_host *past_read;
    const struct audit_policy *policy;
    struct audit_sink *sink;
};

struct audit_shipper_stat {
    uint64_t index;  /* The last entry whose events are known to be delivered. */
    uint64_t saved;  /* The entry after which delivery would resume after a restart. */
    uint64_t lag_ms; /* Age of the oldest undelivered entry, or 0. */
    uint64_t events, errors, lost_entries; /* Totals since the process started. */
    const struct error *failure;           /* The last attempt's error; NULL if it succeeded. */
};

/* Blocking. ERR_NO_MEMORY, ERR_TOO_MANY; errors of reading the cursor's file. */
MUST_USE enum err audit_shipper_create(const struct audit_shipper_options *options,
    struct audit_shipper **out_shipper, struct error *error);

/* Start whatever work is due. Call this periodically, and not after audit_shipper_close(). */
void audit_shipper_tick(struct audit_shipper *shipper);

/* `failure` is valid until the next event loop iteration. */
struct audit_shipper_stat audit_shipper_stat(const struct audit_shipper *shipper);

/* Start no more work. */
void audit_shipper_close(struct audit_shipper *shipper);

/* Save the cursor of a local sink, free the shipper and set the pointer to NULL. It may already be
 * NULL. */
void audit_shipper_destroy(struct audit_shipper **shipper);

#endif
