/* SPDX-License-Identifier: Apache-2.0 */
#include "log/retention/running_time.h"

#include <stdlib.h>
#include <sys/param.h>
#include <xxhash.h>

enum {
    FORMAT = 1,
    HEAD_SIZE = 16,
    PERIOD_SIZE = 16,
    CHECKSUM_SIZE = 8,
    TOLERANCE_MS = 2000,
    BRIEF_MS = 3600 * 1000,
    MARGIN_MS = 10 * 60 * 1000, /* A jump is seen late, and a crash loses the end of a period. */
    CONFIRMATION_MS = 24 * 3600 * 1000,
};

#define TIME_MAX_MS (INT64_C(1) << 60) /* Sums of a few times do not overflow. */

void running_time_init(struct running_time *record, uint64_t now_ms)
{
    *record = (struct running_time){.origin_ms = (int64_t)now_ms};
}

static int64_t jump_into(const struct clock_period *period)
{
    return llabs(period[0].offset_ms - period[-1].offset_ms);
}

static void merge_closest(struct running_time *record)
{
    struct clock_period *periods = record->periods;
    size_t best = 1;

    for (size_t i = 2; i < record->count; i++) {
        best = jump_into(&periods[i]) < jump_into(&periods[best]) ? i : best;
    }
    periods[best - 1].offset_ms = MIN(periods[best - 1].offset_ms, periods[best].offset_ms);
    record->count--;
    memmove(periods + best, periods + best + 1, (record->count - best) * sizeof *periods);
}

int64_t running_time_observe(struct running_time *record, uint64_t now_ms, uint64_t wall_ms)
{
    int64_t running_ms = (int64_t)now_ms - record->origin_ms;
    struct clock_period next = {.start_ms = running_ms, .offset_ms = (int64_t)wall_ms - running_ms};
    int64_t jump_ms = 0;

    if (record->count > 0) {
        jump_ms = next.offset_ms - record->periods[record->count - 1].offset_ms;
        if (llabs(jump_ms) <= TOLERANCE_MS) {
            return 0;
        }
    }
    if (record->count == CLOCK_PERIODS_MAX) {
        merge_closest(record);
    }
    record->periods[record->count++] = next;
    return jump_ms;
}

/* Each period since `age_ms` ago gives its own answer to what the time was then, and the earliest
 * counts. After the first day, brief periods are skipped: otherwise a machine that boots with the
 * year 1970 would never delete anything. */
uint64_t running_time_cutoff(
    const struct running_time *record, uint64_t now_ms, uint64_t wall_ms, uint64_t age_ms)
{
    int64_t running_ms, then_ms, confirmed_ms, cutoff_ms;

    if (wall_ms <= age_ms) {
        return 0;
    }
    if (record == NULL) {
        return wall_ms - age_ms;
    }
    running_ms = (int64_t)now_ms - record->origin_ms;
    then_ms = running_ms - (int64_t)age_ms;
    confirmed_ms = MAX(then_ms, 0) + MIN((int64_t)age_ms, CONFIRMATION_MS);
    if (record->count == 0 || running_ms < confirmed_ms) {
        return 0;
    }
    cutoff_ms = (int64_t)(wall_ms - age_ms);
    for (size_t i = 0; i < record->count; i++) {
        const struct clock_period *period = &record->periods[i];
        int64_t end_ms = i + 1 < record->count ? period[1].start_ms : running_ms;

        if (end_ms >= then_ms &&
            (period->start_ms <= confirmed_ms || end_ms - period->start_ms >= BRIEF_MS)) {
            cutoff_ms = MIN(cutoff_ms, then_ms + period->offset_ms);
        }
    }
    return (uint64_t)MAX(cutoff_ms, 0);
}

struct recent_times running_time_recent(
    const struct running_time *record, uint64_t now_ms, uint64_t age_ms)
{
    struct recent_times recent = {0};

    for (size_t i = 0; record != NULL && i < record->count; i++) {
        const struct clock_period *period = &record->periods[i];
        const int64_t running_ms = (int64_t)now_ms - record->origin_ms;
        const int64_t then_ms = running_ms - (int64_t)MIN(age_ms, (uint64_t)TIME_MAX_MS);
        const int64_t end_ms = i + 1 < record->count ? period[1].start_ms : running_ms;

        if (end_ms >= then_ms) {
            recent.spans[recent.count++] = (struct time_span){
                .from_ms = MAX(period->start_ms - MARGIN_MS, then_ms) + period->offset_ms,
                .to_ms = end_ms + MARGIN_MS + period->offset_ms};
        }
    }
    return recent;
}

bool running_time_is_recent(const struct recent_times *recent, uint64_t wall_ms)
{
    for (size_t i = 0; i < recent->count; i++) {
        if (recent->spans[i].from_ms <= (int64_t)wall_ms &&
            (int64_t)wall_ms <= recent->spans[i].to_ms) {
            return true;
        }
    }
    return false;
}

size_t running_time_encode(
    const struct running_time *record, uint64_t now_ms, uint8_t out[RUNNING_TIME_SIZE_MAX])
{
    size_t size = HEAD_SIZE;

    bytes_put_u64(out, FORMAT);
    bytes_put_u64(out + 8, (uint64_t)((int64_t)now_ms - record->origin_ms));
    for (size_t i = 0; i < record->count; i++, size += PERIOD_SIZE) {
        bytes_put_u64(out + size, (uint64_t)record->periods[i].start_ms);
        bytes_put_u64(out + size + 8, (uint64_t)record->periods[i].offset_ms);
    }
    bytes_put_u64(out + size, XXH3_64bits(out, size));
    return size + CHECKSUM_SIZE;
}

enum err running_time_decode(struct bytes bytes, uint64_t now_ms, struct running_time *out_record)
{
    struct running_time record = {0};
    size_t end = bytes.size - CHECKSUM_SIZE;
    int64_t running_ms, start_ms = 0;

    if (bytes.size < HEAD_SIZE + CHECKSUM_SIZE || bytes.size > RUNNING_TIME_SIZE_MAX ||
        (end - HEAD_SIZE) % PERIOD_SIZE != 0 || bytes_get_u64(bytes.base) != FORMAT ||
        bytes_get_u64(bytes.base + end) != XXH3_64bits(bytes.base, end) ||
        bytes_get_u64(bytes.base + 8) > TIME_MAX_MS) {
        return ERR_CORRUPT;
    }
    running_ms = (int64_t)bytes_get_u64(bytes.base + 8);
    record.origin_ms = (int64_t)now_ms - running_ms;
    for (size_t at = HEAD_SIZE; at < end; at += PERIOD_SIZE) {
        struct clock_period period = {.start_ms = (int64_t)bytes_get_u64(bytes.base + at),
            .offset_ms = (int64_t)bytes_get_u64(bytes.base + at + 8)};

        if (period.start_ms < start_ms || period.start_ms > running_ms ||
            period.offset_ms < -TIME_MAX_MS || period.offset_ms > TIME_MAX_MS) {
            return ERR_CORRUPT;
        }
        start_ms = period.start_ms;
        record.periods[record.count++] = period;
    }
    *out_record = record;
    return ERR_OK;
}
