/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/setup/setup_restore.h"

#include "unit/unit.h"

/* tests/docs/drill_test.py restores whole machines. */
TEST(a_target_without_a_backup_creates_no_empty_cluster)
{
    struct arguments arguments = {0};

    assert_true(setup_restore_has_valid_flags(&arguments));
    arguments.given[FLAG_moment] = true;
    assert_false(setup_restore_has_valid_flags(&arguments));
    arguments.restore = "backup";
    assert_false(setup_restore_has_valid_flags(&arguments));
    arguments.backup_key = "key";
    assert_true(setup_restore_has_valid_flags(&arguments));
}

TEST(include_deleted_is_accepted_only_with_a_backup)
{
    struct arguments arguments = {.given[FLAG_include_deleted] = true, .backup_key = "key"};

    assert_true(arguments_subcommand(SUBCOMMAND_init)->has[FLAG_include_deleted]);
    assert_false(setup_restore_has_valid_flags(&arguments));
    arguments.restore = "s3://backups/prod";
    assert_true(setup_restore_has_valid_flags(&arguments));
}
