/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Limits how often similar Events are written, with the figures of client-go's event correlator:
 * 25 at once, then one every 5 minutes. From the tenth different message on, they are combined.
 *
 * Owner    the caller's storage; zeroed, it has seen no Events.
 * Thread   any: pure functions. The caller supplies the time.
 * Limit    EVENT_LIMIT_SERIES_MAX series; the least recently used one is forgotten.
 */
#ifndef AGENT_POD_EVENT_LIMIT_H
#define AGENT_POD_EVENT_LIMIT_H

#include <stdbool.h>
#include <stdint.h>

#define EVENT_LIMIT_SERIES_MAX 512

struct event_limit {
    struct event_limit_series {
        uint64_t key;
        uint64_t seen_ms;
        uint64_t refilled_ms; /* When its whole burst is available again. */
        uint32_t messages;    /* Different ones since its last pause. */
    } series[EVENT_LIMIT_SERIES_MAX];
};

struct event_limit_verdict {
    bool is_written, is_combined;
};

/* Count an Event of the series `key`, which stands for its object, container and reason. */
struct event_limit_verdict event_limit_count(
    struct event_limit *limit, uint64_t key, bool is_new_message, uint64_t now_ms);

#endif
