/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/doctor/retention_check.h"

#include "unit/unit.h"

#define HOUR_MS UINT64_C(3600000)

static void on_finding(void *data, const struct doctor_finding *finding)
{
    *(struct doctor_finding *)data = *finding;
}

static struct doctor_finding check(struct status_record record)
{
    struct doctor_finding finding = {0};

    record.history.oldest_ms = 24 * HOUR_MS;
    record.history.retention_ms = 720 * HOUR_MS;
    record.history.retention_bytes = 64 << 20;
    retention_check_run(&record, 100 * HOUR_MS, on_finding, &finding);
    return finding;
}

TEST(the_start_of_the_history_is_reported)
{
    const struct status_record record = {.history.oldest_revision = 7};

    assert_int_not_equal(check(record).state, DOCTOR_WARNING);
    assert_string_equal(check(record).text, "reaches back to 1970-01-02T00:00:00Z, revision 7");
}

TEST(a_size_limit_that_keeps_too_little_is_a_warning)
{
    const struct status_record record = {.history = {.oldest_revision = 7, .is_cut_by_size = true}};

    assert_int_equal(check(record).state, DOCTOR_WARNING);
    assert_string_equal(check(record).text,
        "reaches back only 3d4h, to 1970-01-02T00:00:00Z: --retention-size 64 is too small for "
        "--retention-days 30; raise the size, or lower the days");
}

TEST(a_history_that_cannot_be_read_is_not_ok)
{
    const struct status_record without_snapshot = {
        .history = {.oldest_revision = 7, .has_unreadable_states = true}};
    const struct status_record damaged = {
        .history.oldest_revision = 7, .replica.repair.is_damaged = true};

    assert_int_equal(check(without_snapshot).state, DOCTOR_WARNING);
    assert_non_null(strstr(check(without_snapshot).text, "may have the rest"));
    assert_int_equal(check(damaged).state, DOCTOR_WARNING);
}

TEST(an_older_server_gets_no_line)
{
    assert_null(check((struct status_record){0}).name);
}
