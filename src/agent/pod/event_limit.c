/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/pod/event_limit.h"

enum { BURST = 25, REFILL_MS = 300000, MESSAGES_MAX = 10, PAUSE_MS = 600000 };

static struct event_limit_series *find_series(struct event_limit *limit, uint64_t key)
{
    struct event_limit_series *oldest = &limit->series[0];

    for (unsigned i = 0; i < EVENT_LIMIT_SERIES_MAX; i++) {
        if (limit->series[i].key == key) {
            return &limit->series[i];
        }
        oldest = limit->series[i].seen_ms < oldest->seen_ms ? &limit->series[i] : oldest;
    }
    *oldest = (struct event_limit_series){.key = key};
    return oldest;
}

struct event_limit_verdict event_limit_count(
    struct event_limit *limit, uint64_t key, bool is_new_message, uint64_t now_ms)
{
    struct event_limit_series *series = find_series(limit, key);
    uint64_t refilled_ms =
        (series->refilled_ms > now_ms ? series->refilled_ms : now_ms) + REFILL_MS;
    bool is_written = refilled_ms - now_ms <= (uint64_t)BURST * REFILL_MS;

    if (now_ms - series->seen_ms > PAUSE_MS) {
        series->messages = 0;
    }
    series->seen_ms = now_ms;
    series->messages += is_new_message && series->messages < MESSAGES_MAX;
    if (is_written) {
        series->refilled_ms = refilled_ms;
    }
    return (struct event_limit_verdict){.is_written = is_written,
        .is_combined = is_new_message && series->messages == MESSAGES_MAX};
}
