/* SPDX-License-Identifier: Apache-2.0 */
#include "server/mirror/mirror_timing.h"

#include "history/mirror/mirror_audit.h"

enum { SECOND_MS = 1000, REPORTED_MS = 2000 };

void mirror_skew_measure(
    struct mirror_skew *skew, uint64_t sent_ms, uint64_t received_ms, uint64_t date_ms)
{
    /* The source read its clock during the round trip, and rounded down to the second. */
    const int64_t min_ms = (int64_t)date_ms - (int64_t)received_ms;
    const int64_t max_ms = (int64_t)date_ms + SECOND_MS - (int64_t)sent_ms;

    if (date_ms == 0 || received_ms < sent_ms) {
        return;
    }
    if (min_ms >= skew->max_ms || max_ms <= skew->min_ms) {
        *skew = (struct mirror_skew){min_ms, max_ms};
        return;
    }
    skew->min_ms = min_ms > skew->min_ms ? min_ms : skew->min_ms;
    skew->max_ms = max_ms < skew->max_ms ? max_ms : skew->max_ms;
}

static bool exceeds(const struct mirror_skew *skew, int64_t limit_ms)
{
    return skew->min_ms > limit_ms || skew->max_ms < -limit_ms;
}

int64_t mirror_skew_seconds(const struct mirror_skew *skew)
{
    if (!exceeds(skew, REPORTED_MS)) {
        return 0;
    }
    return (skew->min_ms > 0 ? skew->min_ms : skew->max_ms) / SECOND_MS;
}

static uint64_t shift(const struct mirror_skew *skew, uint64_t time_ms, int64_t offset_ms)
{
    const int64_t shifted_ms = (int64_t)time_ms + offset_ms;

    return time_ms != 0 && shifted_ms > 0 && exceeds(skew, MIRROR_AUDIT_SKEW_MS)
               ? (uint64_t)shifted_ms
               : time_ms;
}

uint64_t mirror_skew_earliest(const struct mirror_skew *skew, uint64_t time_ms)
{
    return shift(skew, time_ms, skew->min_ms < 0 ? skew->min_ms : 0);
}

uint64_t mirror_skew_latest(const struct mirror_skew *skew, uint64_t time_ms)
{
    return shift(skew, time_ms, skew->max_ms > 0 ? skew->max_ms : 0);
}

uint64_t mirror_skew_to_local(const struct mirror_skew *skew, uint64_t source_ms)
{
    return shift(skew, source_ms, skew->min_ms < 0 ? -skew->min_ms : 0);
}

bool mirror_lag_observe(struct mirror_lag *lag, uint64_t made_ms, uint64_t seen_ms)
{
    if (made_ms > seen_ms + SECOND_MS + MIRROR_TIMING_LATE_MS) {
        return false;
    }
    if (made_ms + MIRROR_TIMING_LATE_MS >= seen_ms) {
        lag->punctual_ms = made_ms > lag->punctual_ms ? made_ms : lag->punctual_ms;
        lag->duration_ms = 0;
        return true;
    }
    if (made_ms <= lag->punctual_ms || made_ms + MIRROR_TIMING_OVERDUE_MS < seen_ms) {
        return false;
    }
    lag->duration_ms = seen_ms - made_ms > MIRROR_TIMING_ADMISSION_MS ? seen_ms - made_ms : 0;
    return true;
}
