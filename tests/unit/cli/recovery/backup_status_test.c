/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/recovery/backup_status.h"

#include "unit/unit.h"

TEST(age_and_failure_decide_the_finding)
{
    struct status_backup status = {.state = STATUS_BACKUP_OK, .age_ms = 3000};
    struct doctor_finding finding;

    backup_status_describe(&status, &finding);
    assert_int_equal(finding.state, DOCTOR_FINE);
    assert_non_null(strstr(finding.text, "3 s behind"));
    status.age_ms = 11000;
    backup_status_describe(&status, &finding);
    assert_int_equal(finding.state, DOCTOR_WARNING);
    backup_status_describe(
        &(struct status_backup){STATUS_BACKUP_FAILING, .error = "why"}, &finding);
    assert_int_equal(finding.state, DOCTOR_ERROR);
    assert_non_null(strstr(finding.text, "why"));
}

TEST(the_newest_gap_is_described)
{
    struct status_backup_gaps gaps = {
        .first_revision = 5, .last_revision = 9, .from_ms = 1000, .to_ms = 86400000};
    struct doctor_finding finding;

    assert_false(backup_status_describe_gaps(&gaps, &finding));
    gaps.count = 1;
    assert_true(backup_status_describe_gaps(&gaps, &finding));
    assert_int_equal(finding.state, DOCTOR_WARNING);
    assert_string_equal(finding.text,
        "the backup has a gap: the history of revisions 5 to 9 is missing, between "
        "1970-01-01T00:00:01Z and 1970-01-02T00:00:00Z");
    gaps.count = 3;
    assert_true(backup_status_describe_gaps(&gaps, &finding));
    assert_non_null(strstr(finding.text, "has 3 gaps; in the newest, the history"));
}
