/* SPDX-License-Identifier: Apache-2.0 */
#include "log/health/health_monitor.h"

#include <sys/param.h>

enum {
    OUTLIER_FACTOR = 4,   /* Equal machines do not differ by this much. */
    UNHEALTHY_FACTOR = 3, /* Moving all clients costs more than moving the leadership. */
    DRAIN_US_PER_MS = 250,
    STEP_MAX_MS = 30, /* The rest of a longer step is a stall, and no fault of disk or peers. */
    /* Less than a bucket holds: one stall or one dropout is over when it is noticed. */
    STALL_COST_MAX_MS = 250,
    DROPOUT_COST_MS = 300,
    BULK_BYTES = 32 << 10, /* In one step. They may queue up on a slow link. */
    BULK_EXCUSE_MS = 3000,
    FLUSH_PERIOD_MS = 500,
    RECOVERED_MS = 300, /* Without a slow flush. Less than the tolerance, for the next handover. */
    PEAK_PERIOD_MS = 3000,
    FRESH_MS = 2000,
    PROBE_MS = 1000,
    LAG_FACTOR = 8, /* Times the tolerance. */
    SAMPLE_MAX_MS = 3600000,
    TIMEOUT_PART_MAX_MS = 5000,
    LEADER_SPREAD_MS = 100,
    PRE_VOTE_MS = 50,
    VOTE_MS = 150,
};

#define UNKNOWN UINT64_MAX

/* -- Peers ------------------------------------------------------------------------------------- */

uint32_t health_peer_rtt_ms(const struct health_peer *peer)
{
    uint32_t least = peer->rtts_ms[0];

    for (uint32_t i = 1; i < peer->rtts_count; i++) {
        least = MIN(least, peer->rtts_ms[i]);
    }
    return least;
}

bool health_peer_is_fresh(const struct health_peer *peer, uint64_t now_ms)
{
    return peer->has_report && now_ms < peer->report_ms + FRESH_MS;
}

void health_monitor_add_rtt(
    struct health_monitor *monitor, struct health_peer *peer, uint32_t rtt_ms, uint64_t now_ms)
{
    monitor->late_replies += peer->rtts_count > 0 && rtt_ms > peer->rtts_ms[0] + HEALTH_NORMAL_MS;
    memmove(peer->rtts_ms + 1, peer->rtts_ms, sizeof peer->rtts_ms - sizeof peer->rtts_ms[0]);
    peer->rtts_ms[0] = rtt_ms;
    peer->rtts_count += peer->rtts_count < HEALTH_RTT_SAMPLES;
    peak_window_add(&peer->jitter, rtt_ms - health_peer_rtt_ms(peer), now_ms, PEAK_PERIOD_MS);
}

/* The first values are those of enum health_delay. */
enum measure { RTT = HEALTH_DELAY_COUNT, JITTER_PEAK, JITTER_REPEATED, APPLIED };

static uint64_t measure_of(const struct health_peer *peer, unsigned measure)
{
    switch (measure) {
    case RTT:
        return health_peer_rtt_ms(peer);
    case JITTER_PEAK:
        return peak_window_max(&peer->jitter);
    case JITTER_REPEATED:
        return peak_window_repeated(&peer->jitter);
    case APPLIED:
        return peer->report.applied;
    default:
        return peer->report.delays_ms[measure];
    }
}

/* The best value that `needed` of the reporting voters reach, or `fallback`. */
static uint64_t reached_by(
    const struct health_input *input, uint32_t needed, unsigned measure, uint64_t fallback)
{
    uint64_t sorted[PEERS_MAX];
    uint32_t count = 0;

    for (uint32_t i = 0; i < input->voters_count; i++) {
        if (!health_peer_is_fresh(input->voters[i], input->now_ms)) {
            continue;
        }
        uint64_t value = measure_of(input->voters[i], measure);
        uint32_t at = count++;
        for (; at > 0 && sorted[at - 1] > value; at--) {
            sorted[at] = sorted[at - 1];
        }
        sorted[at] = value;
    }
    if (needed == 0 || needed > count) {
        return fallback;
    }
    return sorted[measure == APPLIED ? count - needed : needed - 1];
}

static uint32_t majority(const struct health_input *input)
{
    return (input->voters_count + 1) / 2 + 1;
}

/* A delay of the best voters that form a majority with this server; 0 if it is unknown. */
static uint32_t quorum_ms(const struct health_input *input, unsigned measure)
{
    uint64_t value = reached_by(input, majority(input) - 1, measure, 0);

    return (uint32_t)MIN(value, TIMEOUT_PART_MAX_MS);
}

/* Whether `needed` other voters have much less of this delay. */
static bool is_outlier(const struct health_monitor *monitor, const struct health_input *input,
    enum health_delay delay, uint32_t needed)
{
    uint32_t own_ms = monitor->delays_ms[delay];

    return own_ms > HEALTH_NORMAL_MS &&
           own_ms / OUTLIER_FACTOR > reached_by(input, needed, delay, UNKNOWN);
}

/* -- Delays ------------------------------------------------------------------------------------ */

static void fill(struct health_bucket *bucket, const struct health_input *input, uint32_t cost_ms)
{
    uint64_t limit_us = UINT64_C(1000) * (input->tolerance_ms - HEALTH_NORMAL_MS);

    bucket->level_us += UINT64_C(1000) * cost_ms;
    bucket->is_degraded |= bucket->level_us >= limit_us;
    if (bucket->level_us >= UNHEALTHY_FACTOR * limit_us) {
        bucket->level_us = UNHEALTHY_FACTOR * limit_us;
        bucket->is_unhealthy = true;
    }
}

static void drain(struct health_bucket *bucket, uint32_t elapsed_ms)
{
    uint64_t amount_us = (uint64_t)elapsed_ms * DRAIN_US_PER_MS;

    if (bucket->level_us > amount_us) {
        bucket->level_us -= amount_us;
    } else {
        *bucket = (struct health_bucket){0};
    }
}

static void measure_disk(
    struct health_monitor *monitor, const struct health_input *input, uint32_t elapsed_ms)
{
    bool has_begun = input->flush_id != monitor->flush_id;
    uint32_t peak_ms;

    if (monitor->is_flushing && input->is_flushing && !has_begun) {
        monitor->flush_ms = MIN(monitor->flush_ms + elapsed_ms, SAMPLE_MAX_MS);
    } else if (monitor->is_flushing || (has_begun && !input->is_flushing)) {
        monitor->flush_ms = monitor->is_flushing ? monitor->flush_ms : 0;
        monitor->last_flush_ms = monitor->flush_ms;
        monitor->flushed_ms = input->now_ms;
        peak_window_add(&monitor->flushes, monitor->flush_ms, input->now_ms, FLUSH_PERIOD_MS);
    }
    if (has_begun || (input->is_flushing && !monitor->is_flushing)) {
        monitor->flush_ms = 0;
    }
    monitor->flush_id = input->flush_id;
    monitor->is_flushing = input->is_flushing;
    if (monitor->flush_ms > HEALTH_NORMAL_MS && monitor->is_flushing) {
        monitor->slow_ms = input->now_ms;
    }
    peak_ms =
        monitor->last_flush_ms > HEALTH_NORMAL_MS || input->now_ms < monitor->slow_ms + RECOVERED_MS
            ? peak_window_max(&monitor->flushes)
            : monitor->last_flush_ms;
    monitor->delays_ms[HEALTH_DISK] = MAX(peak_ms, monitor->flush_ms);
}

static bool has_unhealthy_peer(const struct health_input *input)
{
    for (uint32_t i = 0; i < input->voters_count; i++) {
        if (health_peer_is_fresh(input->voters[i], input->now_ms) &&
            input->voters[i]->report.health != MEMBER_HEALTHY) {
            return true;
        }
    }
    return false;
}

static void judge_disk(
    struct health_monitor *monitor, const struct health_input *input, uint32_t elapsed_ms)
{
    struct health_bucket *bucket = &monitor->buckets[HEALTH_DISK];
    bool was_unhealthy = bucket->is_unhealthy;
    bool is_slower = is_outlier(monitor, input, HEALTH_DISK, 1);
    /* The others' reports of the same entries take a round trip or two. */
    bool is_slowest = monitor->flush_ms > HEALTH_NORMAL_MS + 2 * quorum_ms(input, RTT) &&
                      is_outlier(monitor, input, HEALTH_DISK, majority(input));

    if (!is_slower) {
        drain(bucket, elapsed_ms);
        /* A disk that works again is better than none, if another server is failing. */
        bucket->is_unhealthy &= !has_unhealthy_peer(input);
    } else if (monitor->is_flushing && monitor->flush_ms > HEALTH_NORMAL_MS &&
               (is_slowest || input->is_overtaken)) {
        fill(bucket, input, elapsed_ms);
        /* A slow majority keeps its clients. */
        bucket->is_unhealthy &=
            was_unhealthy || is_slowest || monitor->flush_ms >= LAG_FACTOR * input->tolerance_ms;
    }
}

static void judge_stalls(
    struct health_monitor *monitor, const struct health_input *input, uint32_t gap_ms)
{
    struct health_bucket *bucket = &monitor->buckets[HEALTH_STALL];

    peak_window_add(&monitor->stalls, gap_ms, input->now_ms, PEAK_PERIOD_MS);
    monitor->delays_ms[HEALTH_STALL] = peak_window_max(&monitor->stalls);
    if (gap_ms > HEALTH_NORMAL_MS && is_outlier(monitor, input, HEALTH_STALL, majority(input))) {
        fill(bucket, input, MIN(gap_ms - HEALTH_NORMAL_MS, STALL_COST_MAX_MS));
    } else {
        drain(bucket, MIN(gap_ms, STALL_COST_MAX_MS));
    }
}

static void judge_links(
    struct health_monitor *monitor, const struct health_input *input, uint32_t gap_ms)
{
    struct health_bucket *bucket = &monitor->buckets[HEALTH_JITTER];

    if (input->traffic - monitor->traffic > BULK_BYTES) {
        monitor->excused_until_ms = input->now_ms + BULK_EXCUSE_MS;
    } else if (gap_ms > HEALTH_NORMAL_MS) {
        monitor->excused_until_ms =
            MAX(monitor->excused_until_ms, input->now_ms + HEALTH_NORMAL_MS);
    }
    monitor->delays_ms[HEALTH_JITTER] = quorum_ms(input, JITTER_PEAK);
    if (monitor->late_replies > 0 && input->voters_count > 0 &&
        input->now_ms >= monitor->excused_until_ms &&
        is_outlier(monitor, input, HEALTH_JITTER, majority(input))) {
        fill(bucket, input, monitor->late_replies * DROPOUT_COST_MS / input->voters_count);
    } else {
        drain(bucket, MIN(gap_ms, STEP_MAX_MS));
    }
    monitor->traffic = input->traffic;
    monitor->late_replies = 0;
}

static void judge_lag(
    struct health_monitor *monitor, const struct health_input *input, uint32_t gap_ms)
{
    if (input->applied < monitor->lag_index) {
        monitor->lag_ms += monitor->lag_ms < UINT32_MAX / 2 ? MIN(gap_ms, HEALTH_NORMAL_MS) : 0;
        monitor->is_lagging |= monitor->lag_ms >= LAG_FACTOR * input->tolerance_ms;
        return;
    }
    monitor->is_lagging &= monitor->lag_ms > 2 * input->tolerance_ms;
    monitor->lag_index = reached_by(input, majority(input), APPLIED, 0);
    monitor->lag_ms = 0;
}

void health_monitor_step(struct health_monitor *monitor, const struct health_input *input)
{
    uint32_t gap_ms = 0;

    if (monitor->step_ms != 0) {
        gap_ms = (uint32_t)MIN(input->now_ms - monitor->step_ms, SAMPLE_MAX_MS);
    }
    monitor->step_ms = input->now_ms;
    measure_disk(monitor, input, MIN(gap_ms, STEP_MAX_MS));
    judge_disk(monitor, input, MIN(gap_ms, STEP_MAX_MS));
    judge_stalls(monitor, input, gap_ms);
    judge_links(monitor, input, gap_ms);
    judge_lag(monitor, input, gap_ms);
}

/* -- Results ----------------------------------------------------------------------------------- */

/* Packet loss is no reason to turn clients away, unless the server falls behind. */
enum member_health health_monitor_health(const struct health_monitor *monitor)
{
    const struct health_bucket *disk = &monitor->buckets[HEALTH_DISK];

    if (disk->is_unhealthy || (disk->is_degraded && monitor->is_lagging)) {
        return MEMBER_DISK_SLOW;
    }
    if (monitor->buckets[HEALTH_STALL].is_unhealthy) {
        return MEMBER_STALLING;
    }
    return monitor->is_lagging ? MEMBER_LAGGING : MEMBER_HEALTHY;
}

const char *health_monitor_degradation(const struct health_monitor *monitor)
{
    if (monitor->buckets[HEALTH_DISK].is_degraded) {
        return member_health_cause(MEMBER_DISK_SLOW);
    }
    if (monitor->buckets[HEALTH_STALL].is_degraded) {
        return member_health_cause(MEMBER_STALLING);
    }
    if (monitor->buckets[HEALTH_JITTER].is_degraded) {
        return "its network loses or delays packets";
    }
    return monitor->is_lagging ? member_health_cause(MEMBER_LAGGING) : NULL;
}

/* A slow probe delays the next write, so those are rarer. */
bool health_monitor_wants_probe(const struct health_monitor *monitor)
{
    uint64_t pause_ms = monitor->flush_ms > HEALTH_NORMAL_MS ? PROBE_MS : FLUSH_PERIOD_MS / 2;

    return !monitor->is_flushing &&
           (monitor->last_flush_ms > HEALTH_NORMAL_MS ||
               monitor->buckets[HEALTH_DISK].is_degraded) &&
           monitor->step_ms - monitor->flushed_ms >= pause_ms;
}

/* Only the nearest majority counts, so one sick server does not slow down its own replacement. */
struct consensus_timeouts health_monitor_timeouts(const struct health_input *input)
{
    uint32_t rtt_ms = quorum_ms(input, RTT);
    uint32_t leader_rtt_ms = input->leader != NULL ? health_peer_rtt_ms(input->leader) : 0;
    uint32_t jitter_ms = quorum_ms(input, JITTER_REPEATED);
    uint32_t flush_ms = quorum_ms(input, HEALTH_DISK);

    return (struct consensus_timeouts){
        .leader_ms = REPLICA_ELECTION_MS + rtt_ms + MAX(rtt_ms, leader_rtt_ms) + jitter_ms,
        .leader_spread_ms = LEADER_SPREAD_MS + rtt_ms,
        .pre_vote_ms = PRE_VOTE_MS + 2 * rtt_ms,
        /* A vote flushes the journal and the watermark. */
        .vote_ms = VOTE_MS + 2 * rtt_ms + jitter_ms + 2 * flush_ms,
        .rtt_ms = rtt_ms,
    };
}
