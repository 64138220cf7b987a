/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Skips the work that has crashed this server repeatedly, and reports crashes and skips.
 *
 * Owner    embedded in the server; init before any skippable work starts.
 * Thread   loop thread.
 */
#ifndef SERVER_HEALTH_CRASH_GUARD_H
#define SERVER_HEALTH_CRASH_GUARD_H

#include "base/buffer.h"
#include "base/crash/activity.h"
#include "base/env.h"

struct server_events;

struct crash_guard {
    struct env *env;
    struct env_timer *timer; /* NULL unless work is skipped. */
    uint64_t crashed_ms;     /* Wall time of the last crash; 0: none within a week. */
    char crashed_in[ACTIVITY_NAME_SIZE];
};

/* Read the data directory's crashes; this blocks. A failure is logged, and nothing is skipped. */
void crash_guard_init(struct crash_guard *guard, struct env *env, const char *dir);

/* Accepts a zeroed guard. */
void crash_guard_deinit(struct crash_guard *guard);

/* Events and metrics leave out the keys, which their readers may not be allowed to see. */
void crash_guard_add_events(const struct crash_guard *guard, struct server_events *events);
MUST_USE enum err crash_guard_write_metrics(const struct crash_guard *guard, struct buffer *out);

#endif
