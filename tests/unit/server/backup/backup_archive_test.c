/* SPDX-License-Identifier: Apache-2.0 */
#include "server/backup/backup_archive.h"

#include "support/golden_backup.h"
#include "unit/unit.h"

static struct view_stat replay(struct golden_backup *golden, struct backup_name base)
{
    AUTO(backup_archive_deinit)
    struct backup_archive backup = {.files = &golden->files,
        .history = &golden->history,
        .redactions = &golden->redactions,
        .range = {.base = base, .end.index = 74}};
    AUTO(view_release) struct view *view = NULL;
    struct past_log log;

    assert_int_equal(backup_archive_open(&backup, &log), ERR_OK);
    assert_int_equal(
        backup_archive_replay(&log, &golden->redactions, 73, &view, &(bool){false}), ERR_OK);
    return *view_stat(view);
}

TEST(a_replay_across_timelines_gives_the_state_that_the_server_saved)
{
    AUTO(golden_backup_close) struct golden_backup golden = {0};
    struct view_stat saved, replayed;

    GOLDEN_BACKUP_OPEN(&golden);
    saved = replay(&golden, golden.history.snapshots[1]);
    assert_int_equal(saved.revision, 4194313);
    replayed = replay(&golden, (struct backup_name){0});
    assert_memory_equal(&replayed.digest, &saved.digest, sizeof saved.digest);
    replayed = replay(&golden, golden.history.snapshots[0]);
    assert_memory_equal(&replayed.digest, &saved.digest, sizeof saved.digest);
}
