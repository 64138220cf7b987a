/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Delivers the audit events of the log to one sink, in order and at least once.
 *
 *   STARTING ──▶ IDLE ──▶ READING ──▶ IDLE ──▶ SENDING ──▶ IDLE ──▶ SAVING ──▶ IDLE
 *
 * A cursor records how far the sink has accepted them. That of a shared sink is an object of the
 * replicated state, so the next leader continues there. That of any other sink is a file of the
 * data directory. STARTING is for a server that has just joined, and has to catch up first.
 *
 * Owner    create/close/destroy; closed before the store, destroyed after it and the replica.
 * Thread   loop thread; the log is read and the sink is called on workers.
 * Limit    one batch (history/audit/audit_reader.h) is under way at a time.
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
    uint64_t lag_ms; /* Age of the oldest entry whose events are not; 0: there is none. */
    uint64_t events, errors, lost_entries; /* Since the start. */
    const struct error *failure;           /* Of the last attempt; NULL: it succeeded. */
};

/* Blocking. ERR_NO_MEMORY, ERR_TOO_MANY; errors of reading the cursor's file. */
MUST_USE enum err audit_shipper_create(const struct audit_shipper_options *options,
    struct audit_shipper **out_shipper, struct error *error);

/* Start whatever work is due. Call this periodically, and not after audit_shipper_close(). */
void audit_shipper_tick(struct audit_shipper *shipper);

/* `failure` is valid until the next turn of the loop. */
struct audit_shipper_stat audit_shipper_stat(const struct audit_shipper *shipper);

/* Start no more work. */
void audit_shipper_close(struct audit_shipper *shipper);

/* Saves a cursor that is a file. Leaves NULL; accepts NULL inside. */
void audit_shipper_destroy(struct audit_shipper **shipper);

#endif
