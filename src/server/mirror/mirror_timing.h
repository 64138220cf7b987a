/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Compares the times of a mirror's source with the mirror's own: the offset between their clocks,
 * and the lag of a watch.
 *
 * Owner    the caller's storage; zeroed is the initial state.
 * Thread   any: pure functions.
 */
#ifndef SERVER_MIRROR_MIRROR_TIMING_H
#define SERVER_MIRROR_MIRROR_TIMING_H

#include <stdbool.h>
#include <stdint.h>

#define MIRROR_TIMING_LATE_MS 2000 /* A change that takes longer to arrive is late. */
/* Kubernetes dates a write before admission, and a webhook's default timeout is this long. Only a
 * longer lag shows that the watch itself is behind. */
#define MIRROR_TIMING_ADMISSION_MS 10000
/* No watch stalls longer, so an older time is a client's invention. */
#define MIRROR_TIMING_OVERDUE_MS 180000

/* Bounds of how far the source's clock is ahead of the mirror's. */
struct mirror_skew {
    int64_t min_ms, max_ms;
};

/* Narrow the bounds by a response with the Date header `date_ms`, or replace them if it contradicts
 * them. The other two times are the mirror's. */
void mirror_skew_measure(
    struct mirror_skew *skew, uint64_t sent_ms, uint64_t received_ms, uint64_t date_ms);

/* The whole seconds by which the source is certainly ahead, or behind if negative; 0 unless that is
 * over 2 seconds. */
int64_t mirror_skew_seconds(const struct mirror_skew *skew);

/* The earliest and the latest reading of the source's clock at the mirror's `time_ms`. That time
 * itself if it is 0, or if the clocks may agree within a second. The two always enclose `time_ms`,
 * because the Date header may be a proxy's. */
uint64_t mirror_skew_earliest(const struct mirror_skew *skew, uint64_t time_ms);
uint64_t mirror_skew_latest(const struct mirror_skew *skew, uint64_t time_ms);

/* The inverse of mirror_skew_earliest(). */
uint64_t mirror_skew_to_local(const struct mirror_skew *skew, uint64_t source_ms);

struct mirror_lag {
    /* Changes up to this time of the source have arrived, so a change with such a time is misdated
     * and says nothing about the watch. */
    uint64_t punctual_ms;
    uint64_t duration_ms; /* The lag of the last change; 0 if admission can explain it. */
};

/* Take a watched change that was made by `made_ms` and arrived at `seen_ms`, both by the source's
 * clock. Returns false if its time is not credible; the lag is then unchanged. */
bool mirror_lag_observe(struct mirror_lag *lag, uint64_t made_ms, uint64_t seen_ms);

#endif
