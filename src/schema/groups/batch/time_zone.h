/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Time zones: UTC offsets and their transitions.
 *
 * tools/time_zones.py compiles the build machine's time zone database into constants, so that all
 * servers agree, and a schedule has the same meaning wherever the log is replayed.
 *
 * Thread   any: constants.
 * Limit    daylight saving time is known until the end of 2099. The last offset then stays.
 */
#ifndef SCHEMA_GROUPS_BATCH_TIME_ZONE_H
#define SCHEMA_GROUPS_BATCH_TIME_ZONE_H

#include "base/bytes.h"

struct time_zone_change {
    int64_t from;   /* Seconds since 1970. */
    int32_t offset; /* Seconds ahead of UTC, starting at `from`. */
};

struct time_zone {
    const char *name;
    const struct time_zone_change *changes; /* Sorted by time; never empty. */
    uint32_t count;
};

/* All zones, sorted bytewise by name. */
extern const struct time_zone time_zones[];
extern const uint32_t time_zones_count;

/* Find a zone by its IANA name, such as "Europe/Berlin". Returns NULL if there is none. */
const struct time_zone *time_zone_find(struct bytes name);

/* Return the UTC offset at time `at`. `out_until` is the next transition, or INT64_MAX. A NULL zone
 * is UTC. */
int32_t time_zone_offset(const struct time_zone *zone, int64_t at, int64_t *out_until);

/* Whether time_zone_offset() is right at that time. */
bool time_zone_is_known(const struct time_zone *zone, int64_t at);

#endif
