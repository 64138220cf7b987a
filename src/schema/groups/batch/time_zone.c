/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/groups/batch/time_zone.h"

#include <stdlib.h>

static int compare_name(const void *name, const void *zone)
{
    return bytes_compare(
        *(const struct bytes *)name, bytes_of_string(((const struct time_zone *)zone)->name));
}

const struct time_zone *time_zone_find(struct bytes name)
{
    return bsearch(&name, time_zones, time_zones_count, sizeof time_zones[0], compare_name);
}

int32_t time_zone_offset(const struct time_zone *zone, int64_t at, int64_t *out_until)
{
    uint32_t low = 0, high = zone == NULL ? 0 : zone->count;

    *out_until = INT64_MAX;
    if (zone == NULL) {
        return 0;
    }
    while (high - low > 1) {
        uint32_t middle = low + (high - low) / 2;

        if (zone->changes[middle].from <= at) {
            low = middle;
        } else {
            high = middle;
        }
    }
    if (low + 1 < zone->count) {
        *out_until = zone->changes[low + 1].from;
    }
    return zone->changes[low].offset;
}

bool time_zone_is_known(const struct time_zone *zone, int64_t at)
{
    const int64_t year_2099 = 4070908800, year_2100 = 4102444800;

    return zone == NULL || at < year_2100 || zone->changes[zone->count - 1].from < year_2099;
}
