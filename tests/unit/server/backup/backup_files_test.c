/* SPDX-License-Identifier: Apache-2.0 */
#include "server/backup/backup_files.h"

#include "support/golden_backup.h"
#include "unit/unit.h"

TEST(an_entry_after_a_branch_comes_from_the_child)
{
    AUTO(golden_backup_close) struct golden_backup golden = {0};
    AUTO(buffer_deinit) struct buffer content = {.size_max = BACKUP_OBJECT_MAX};
    struct backup_name name;

    GOLDEN_BACKUP_OPEN(&golden);

    assert_int_equal(
        backup_files_segment(&golden.history, 4)->name.timeline, BACKUP_TIMELINE_FIRST);
    assert_null(backup_files_segment(&golden.history, 75));
    name = backup_files_segment(&golden.history, 5)->name;
    assert_int_equal(name.index, 72);
    assert_int_equal(backup_files_read(&golden.files, &name, &content), ERR_OK);
    name.index++;
    assert_int_equal(backup_files_read(&golden.files, &name, &content), ERR_NOT_FOUND);
}
