/* SPDX-License-Identifier: Apache-2.0 */
#include "base/timestamp.h"

#include <stdio.h>

#include "base/check.h"

struct civil {
    unsigned year, month, day, hour, minute, second, weekday;
};

/* Days since 1970 to a date: Howard Hinnant, "chrono-compatible low-level date algorithms". */
static struct civil civil_of(uint64_t wall_ms)
{
    uint64_t seconds = wall_ms / 1000;
    uint64_t days = seconds / 86400;
    uint64_t shifted = days + 719468;
    uint64_t era = shifted / 146097;
    uint64_t day_of_era = shifted % 146097;
    uint64_t year_of_era =
        (day_of_era - day_of_era / 1460 + day_of_era / 36524 - day_of_era / 146096) / 365;
    uint64_t day_of_year = day_of_era - (365 * year_of_era + year_of_era / 4 - year_of_era / 100);
    uint64_t shifted_month = (5 * day_of_year + 2) / 153;
    unsigned month = (unsigned)(shifted_month < 10 ? shifted_month + 3 : shifted_month - 9);

    CHECK(wall_ms <= TIMESTAMP_MS_MAX);
    return (struct civil){
        .year = (unsigned)(year_of_era + era * 400 + (month <= 2)),
        .month = month,
        .day = (unsigned)(day_of_year - (153 * shifted_month + 2) / 5 + 1),
        .hour = (unsigned)(seconds / 3600 % 24),
        .minute = (unsigned)(seconds / 60 % 60),
        .second = (unsigned)(seconds % 60),
        .weekday = (unsigned)((days + 4) % 7),
    };
}

static void put_pair(char *at, unsigned value)
{
    at[0] = (char)('0' + value / 10 % 10);
    at[1] = (char)('0' + value % 10);
}

void timestamp_write(uint64_t wall_ms, char out_text[TIMESTAMP_SIZE + 1])
{
    static const uint8_t places[] = {0, 2, 5, 8, 11, 14, 17};
    struct civil civil = civil_of(wall_ms);
    const unsigned pairs[] = {civil.year / 100, civil.year, civil.month, civil.day, civil.hour,
        civil.minute, civil.second};

    memcpy(out_text, "0000-00-00T00:00:00Z", TIMESTAMP_SIZE + 1);
    for (size_t i = 0; i < sizeof places; i++) {
        put_pair(out_text + places[i], pairs[i]);
    }
}

void timestamp_write_ms(uint64_t wall_ms, char out_text[TIMESTAMP_MS_SIZE + 1])
{
    timestamp_write(wall_ms, out_text);
    snprintf(out_text + TIMESTAMP_SIZE - 1, sizeof ".678Z", ".%03uZ", (unsigned)(wall_ms % 1000));
}

void timestamp_write_http(uint64_t wall_ms, char out_text[TIMESTAMP_HTTP_SIZE + 1])
{
    static const char days[][4] = {"Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"};
    static const char months[][4] = {
        "Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"};
    struct civil civil = civil_of(wall_ms);
    const uint8_t places[] = {5, 12, 14, 17, 20, 23};
    const unsigned pairs[] = {
        civil.day, civil.year / 100, civil.year, civil.hour, civil.minute, civil.second};

    memcpy(out_text, "Www, 00 Mmm 0000 00:00:00 GMT", TIMESTAMP_HTTP_SIZE + 1);
    memcpy(out_text, days[civil.weekday], 3);
    memcpy(out_text + 8, months[civil.month - 1], 3);
    for (size_t i = 0; i < sizeof places; i++) {
        put_pair(out_text + places[i], pairs[i]);
    }
}
