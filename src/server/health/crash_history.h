/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A server's recent crashes (docs/internals/formats/crashes.md), and the work to skip because of
 * them.
 *
 * Owner    the caller's storage.
 * Thread   any: pure functions.
 * Limit    the last CRASH_HISTORY_MAX crashes count.
 */
#ifndef SERVER_HEALTH_CRASH_HISTORY_H
#define SERVER_HEALTH_CRASH_HISTORY_H

#include "base/crash/activity.h"

#define CRASH_HISTORY_MAX ACTIVITY_SKIPS_MAX

struct crash {
    uint64_t time_ms;
    struct activity_id id;
};

struct crash_history {
    struct crash crashes[CRASH_HISTORY_MAX]; /* Oldest first. */
    size_t count;
    struct activity_skip skips[ACTIVITY_SKIPS_MAX]; /* By descending `until_ms`. */
    size_t skips_count;
};

/* The last CRASH_HISTORY_MAX lines of the file. */
struct bytes crash_history_tail(struct bytes text);

/* Lines that are malformed, older than a week or from another version are ignored. */
void crash_history_read(
    struct bytes text, const char *version, uint64_t now_ms, struct crash_history *out_history);

#endif
