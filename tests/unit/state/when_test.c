/* SPDX-License-Identifier: Apache-2.0 */
#include "state/when.h"

#include "unit/unit.h"

TEST(revisions_times_and_durations_are_distinguished)
{
    static const struct {
        const char *text;
        uint64_t revision;
        uint64_t time_ms;
    } cases[] = {
        {"4711", 4711, 0},
        {"1970-01-01T00:01:00Z", 0, 60000},
        {"1970-01-01T01:01:00.5+01:00", 0, 60500},
        {"1970-01-02", 0, 86400000},
        {"-90s", 0, 910000},
        {"-1m", 0, 940000},
        {"-1m30s", 0, 910000},
        {"-2h", 0, 0},
        {"-99999999999999999d", 0, 0},
    };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct when when;

        assert_int_equal(when_parse(bytes_of_string(cases[i].text), 1000000, &when), ERR_OK);
        assert_int_equal(when.revision, cases[i].revision);
        assert_int_equal(when.time_ms, cases[i].time_ms);
    }
}

TEST(invalid_points_in_time_are_refused)
{
    static const char *const texts[] = {"", "0", "-", "-5", "-m", "-5y", "5m", "yesterday", "+5",
        "18446744073709551616", "2026-13-01T00:00:00Z", "1969-12-31T23:59:59Z", "-1.5h", "-1h30",
        "-5ms", "2026-02-30"};

    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        struct when when;

        assert_int_equal(when_parse(bytes_of_string(texts[i]), 1000000, &when), ERR_INVALID);
    }
}
