/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/doctor/retention_check.h"

#include "unit/unit.h"

#define HOUR_MS UINT64_C(3600000)

static void on_finding(void *data, const struct doctor_finding *finding)
{
    *(struct doctor_finding *)data = *finding;
}

static struct doctor_finding check(uint64_t revision, bool is_cut_by_size)
{
    const struct status_history history = {.oldest_revision = revision,
        .oldest_ms = 24 * HOUR_MS,
        .retention_ms = 720 * HOUR_MS,
        .retention_bytes = 64 << 20,
        .is_cut_by_size = is_cut_by_size};
    struct doctor_finding finding = {0};

    retention_check_run(&history, 100 * HOUR_MS, on_finding, &finding);
    return finding;
}

TEST(the_start_of_the_history_is_reported)
{
    assert_int_not_equal(check(7, false).state, DOCTOR_WARNING);
    assert_string_equal(check(7, false).text, "reaches back to 1970-01-02T00:00:00Z, revision 7");
}

TEST(a_size_limit_that_keeps_too_little_is_a_warning)
{
    assert_int_equal(check(7, true).state, DOCTOR_WARNING);
    assert_string_equal(check(7, true).text,
        "reaches back only 3d4h, to 1970-01-02T00:00:00Z: --retention-size 64 is too small for "
        "--retention-days 30; raise the size, or lower the days");
}

TEST(an_older_server_gets_no_line)
{
    assert_null(check(0, false).name);
}
