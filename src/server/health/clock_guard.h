/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Watches the wall clock. It maintains and saves the record by which data expires, and reports
 * jumps and differences between the servers' clocks.
 *
 * Owner    embedded in the server; closed before the replica, and freed after the store.
 * Thread   loop thread.
 */
#ifndef SERVER_HEALTH_CLOCK_GUARD_H
#define SERVER_HEALTH_CLOCK_GUARD_H

#include "log/retention/clock_record.h"
#include "server/health/server_events.h"

struct audit_settings;

struct clock_guard {
    struct env *env;
    const char *dir;
    const struct audit_settings *audit;
    struct store *store;
    struct replica *replica;
    struct server_events *events;
    struct env_timer *timer;
    struct clock_record record;
    int64_t unreported_ms;   /* A jump that was found at the start. */
    uint64_t skew_report_ms; /* No report about other servers before this time. */
    uint64_t save_ms;
    struct store_job job;
    uint8_t encoded[CLOCK_RECORD_SIZE_MAX];
    size_t encoded_size; /* 0 unless the job is under way. */
};

/* Read the record from `dir`, or begin one. Blocks. `audit` may be NULL. */
void clock_guard_init(struct clock_guard *guard, struct env *env, const char *dir,
    const struct audit_settings *audit);

/* `events` may be NULL. ERR_NO_MEMORY. */
MUST_USE enum err clock_guard_start(struct clock_guard *guard, struct store *store,
    struct replica *replica, struct server_events *events);

/* Accepts a zeroed struct. */
void clock_guard_close(struct clock_guard *guard);

#endif
