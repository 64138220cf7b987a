/* SPDX-License-Identifier: Apache-2.0 */
#include "log/repair/quarantine.h"

#include <limits.h>
#include <unistd.h>

#include "base/auto.h"
#include "support/store_rig.h"
#include "unit/unit.h"

static bool has(const struct store_rig *rig, const char *name)
{
    return access(store_rig_path(rig, name), F_OK) == 0;
}

TEST(only_the_files_in_scope_are_moved_and_deleted)
{
    static const char *const names[] = {"archive", "journal-00", "volume-01", "seal.keys"};
    AUTO(store_rig_deinit) struct store_rig rig;

    store_rig_init(&rig);
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        AUTO(env_file_close) struct env_file *file = NULL;

        assert_int_equal(
            env_file_open(rig.env, store_rig_path(&rig, names[i]), ENV_FILE_CREATE, &file, NULL),
            ERR_OK);
    }
    for (int repeat = 0; repeat < 2; repeat++) {
        assert_int_equal(quarantine_move(rig.env, rig.dir, REBUILD_JOURNAL, 1), ERR_OK);
        assert_true(has(&rig, "damaged-1/journal-00") && !has(&rig, "journal-00"));
        assert_true(has(&rig, "archive") && has(&rig, "volume-01"));
    }
    assert_false(quarantine_lacks_archive(rig.env, rig.dir));
    assert_int_equal(unlink(store_rig_path(&rig, "archive")), 0);
    assert_true(quarantine_lacks_archive(rig.env, rig.dir));
    assert_int_equal(quarantine_move(rig.env, rig.dir, REBUILD_STORE, 2), ERR_OK);
    assert_true(has(&rig, "damaged-2/volume-01"));
    assert_int_equal(quarantine_remove(rig.env, rig.dir), ERR_OK);
    assert_true(!has(&rig, "damaged-1") && !has(&rig, "damaged-2") && has(&rig, "seal.keys"));
}

TEST(the_archive_moves_with_its_lock_and_a_failed_deletion_is_an_error)
{
    static const char *const names[] = {"archive", "archive/other", "archive-lock"};
    AUTO(store_rig_deinit) struct store_rig rig;

    store_rig_init(&rig);
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        assert_int_equal(env_dir_make(rig.env, store_rig_path(&rig, names[i])), ERR_OK);
    }
    assert_int_equal(quarantine_move(rig.env, rig.dir, REBUILD_STORE, 1), ERR_OK);
    assert_true(has(&rig, "damaged-1/archive") && has(&rig, "damaged-1/archive-lock"));
    assert_int_not_equal(quarantine_remove(rig.env, rig.dir), ERR_OK);
    assert_int_equal(rmdir(store_rig_path(&rig, "damaged-1/archive/other")), 0);
    assert_int_equal(quarantine_remove(rig.env, rig.dir), ERR_OK);
}

TEST(a_path_that_is_too_long_is_refused_before_any_access)
{
    char dir[PATH_MAX - 4] = {0};

    memset(dir, 'a', sizeof dir - 1);
    assert_int_equal(quarantine_remove(NULL, dir), ERR_INVALID);
}
