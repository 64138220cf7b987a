/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/recovery/backup_flags.h"

#include "unit/unit.h"

TEST(durations_have_a_unit_and_need_a_destination)
{
    static const char *const wrong[] = {"7", "0s", "-1d", "1w", "36501d"};
    struct arguments arguments = {.backup_retention = "7d"};
    struct backup_settings settings;
    struct error error = {0};

    assert_int_equal(backup_flags_server(&arguments, &settings, &error), ERR_INVALID);
    assert_string_equal(error.text, "--backup-retention needs --backup-to");
    arguments.backup_to = "/mnt/backup";
    assert_int_equal(backup_flags_server(&arguments, &settings, NULL), ERR_OK);
    assert_int_equal(settings.retention_ms, 7 * settings.snapshot_ms);
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        arguments.backup_retention = wrong[i];
        assert_int_equal(backup_flags_server(&arguments, &settings, NULL), ERR_INVALID);
    }
    arguments.backup_retention = NULL;
    assert_int_equal(backup_flags_server(&arguments, &settings, NULL), ERR_OK);
    assert_int_equal(settings.retention_ms, 400 * settings.snapshot_ms);
    arguments.backup_s3_region = "a";
    assert_int_equal(backup_flags_server(&arguments, &settings, &error), ERR_INVALID);
    assert_non_null(strstr(error.text, "--backup-s3-region"));
}

TEST(an_age_needs_no_sign)
{
    struct when when;

    assert_int_equal(backup_flags_when("--since", "2s", 5000, &when, NULL), ERR_OK);
    assert_true(when.revision == 0 && when.time_ms == 3000);
    assert_int_equal(backup_flags_when("--to", "2", 5000, &when, NULL), ERR_OK);
    assert_int_equal(when.revision, 2);
    assert_int_equal(backup_flags_when("--to", "noon", 5000, &when, NULL), ERR_INVALID);
}
