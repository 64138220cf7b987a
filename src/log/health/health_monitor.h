/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides whether this server is slower than the others, and derives the election timeouts
 * (docs/internals/decisions/0270).
 *
 * A delay counts only if other voters do not have it too. Enough of it makes the server degraded:
 * it should not lead. Three times as much makes it unhealthy: it should not serve clients either.
 *
 * Owner    embedded in the replica; zeroed structs are valid.
 * Thread   any: pure functions.
 * Limit    PEERS_MAX voters.
 */
#ifndef LOG_HEALTH_HEALTH_MONITOR_H
#define LOG_HEALTH_HEALTH_MONITOR_H

#include "log/consensus.h"
#include "log/health/peak_window.h"

#define HEALTH_NORMAL_MS 100 /* Healthy machines have delays up to this under load. */
#define HEALTH_RTT_SAMPLES 4

/* What is known of another server. */
struct health_peer {
    bool has_report;
    struct message_health report;
    uint64_t report_ms;
    uint32_t rtts_ms[HEALTH_RTT_SAMPLES]; /* The newest is first. */
    uint32_t rtts_count;
    struct peak_window jitter; /* Milliseconds above health_peer_rtt_ms(). */
};

/* A leaky bucket of delay. Both flags stay set until it is empty. */
struct health_bucket {
    uint64_t level_us;
    bool is_degraded;
    bool is_unhealthy;
};

struct health_monitor {
    uint64_t step_ms;                       /* The time of the last step; 0: none. */
    uint32_t delays_ms[HEALTH_DELAY_COUNT]; /* Recent peaks, as reported to the others. */
    struct health_bucket buckets[HEALTH_DELAY_COUNT];

    uint64_t flush_id;
    bool is_flushing;
    uint32_t flush_ms;      /* The duration of the current flush, or else of the last one. */
    uint32_t last_flush_ms; /* The duration of the last completed one. */
    uint64_t flushed_ms;    /* When the disk was last busy. */
    uint64_t slow_ms;       /* When a slow flush was last under way. */
    struct peak_window flushes;
    struct peak_window stalls;

    uint32_t late_replies; /* Since the last step. */
    uint64_t traffic;
    uint64_t excused_until_ms; /* Late replies have another cause than loss until then. */

    uint64_t lag_index; /* A majority had applied this entry `lag_ms` ago. */
    uint32_t lag_ms;
    bool is_lagging;
};

struct health_input {
    uint64_t now_ms;
    uint32_t tolerance_ms; /* A flush of this duration makes the server degraded. */
    uint64_t flush_id;     /* Changes when a flush begins. */
    bool is_flushing;
    bool is_overtaken; /* Entries are committed that this server's disk lacks. */
    uint64_t applied;
    uint64_t traffic;                            /* Bytes exchanged with other servers so far. */
    const struct health_peer *leader;            /* NULL if it is unknown, or this server. */
    const struct health_peer *voters[PEERS_MAX]; /* The others; none for a learner. */
    uint32_t voters_count;
};

/* The round-trip time without queueing and retransmissions; 0 if it is unknown. */
uint32_t health_peer_rtt_ms(const struct health_peer *peer);

/* Whether its last report still counts. */
bool health_peer_is_fresh(const struct health_peer *peer, uint64_t now_ms);

void health_monitor_add_rtt(
    struct health_monitor *monitor, struct health_peer *peer, uint32_t rtt_ms, uint64_t now_ms);

/* Call every CONSENSUS_TICK_MS: a longer interval counts as a stall of the process. */
void health_monitor_step(struct health_monitor *monitor, const struct health_input *input);

enum member_health health_monitor_health(const struct health_monitor *monitor);

/* Why this server should not lead, as a clause in static storage; NULL if it may. */
const char *health_monitor_degradation(const struct health_monitor *monitor);

/* Whether an idle disk should be flushed, to see whether it has recovered. */
bool health_monitor_wants_probe(const struct health_monitor *monitor);

struct consensus_timeouts health_monitor_timeouts(const struct health_input *input);

#endif
