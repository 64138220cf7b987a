/* SPDX-License-Identifier: Apache-2.0 */
#include "log/erasure/archive_erasure.h"

#include "base/auto.h"
#include "base/env_ops.h"
#include "log/archive_lmdb.h"
#include "log/repair/lmdb_check.h"
#include "support/tome_rig.h"
#include "unit/unit.h"

#define SECRET "a-leaked-password"

static const struct archive_ops *const ops = &archive_lmdb_ops;

static struct env_file *open_archive(const struct archive_rig *rig)
{
    struct env_file *file = NULL;

    assert_int_equal(
        env_file_open(rig->rig.env, store_rig_path(&rig->rig, "archive"), 0, &file, NULL), ERR_OK);
    return file;
}

static bool has_secret(const struct archive_rig *rig)
{
    AUTO(env_file_close) struct env_file *file = open_archive(rig);
    static uint8_t block[1 << 20];
    size_t size = sizeof block;

    for (uint64_t at = 0; size == sizeof block; at += sizeof block - sizeof SECRET) {
        assert_int_equal(env_file_read(file, at, block, sizeof block, &size), ERR_OK);
        if (memmem(block, size, SECRET, sizeof SECRET) != NULL) {
            return true;
        }
    }
    return false;
}

/* Leave the secret in a free page, in the gap of a used page, and in an abandoned Raft snapshot. */
static void leak(struct archive_rig *rig)
{
    static char large[2 * ARCHIVE_IMAGE_CHUNK];

    for (size_t at = 0; at + sizeof SECRET < sizeof large; at += sizeof SECRET) {
        memcpy(large + at, SECRET, sizeof SECRET);
    }
    assert_int_equal(ops->image_begin(rig->archive), ERR_OK);
    assert_int_equal(ops->image_append(rig->archive, bytes_of(large, sizeof large)), ERR_OK);
    ops->image_abort(rig->archive);
    for (uint64_t i = 1; i <= 2; i++) {
        assert_int_equal(
            ops->catalog_put(rig->archive, i, bytes_of(large, i == 1 ? sizeof large : 500)),
            ERR_OK);
        assert_int_equal(ops->catalog_put(rig->archive, i, bytes_of("x", 1)), ERR_OK);
    }
    assert_true(has_secret(rig));
}

static void assert_intact(struct archive_rig *rig, uint64_t last)
{
    uint64_t count;

    assert_int_equal(archive_rig_open(rig), ERR_OK);
    assert_int_equal(archive_rig_check(rig, 1, UINT64_MAX, &count), ERR_OK);
    assert_int_equal(count, last);
}

TEST_WITH(writes_and_restarts_may_come_between_the_steps, tome_rig_setup, tome_rig_teardown)
{
    struct archive_rig *rig = *cmocka_state;
    AUTO(env_file_close) struct env_file *file = open_archive(rig);
    const struct bytes secret = bytes_of(SECRET, sizeof SECRET);
    struct archive_erasure erasure = {0};
    uint64_t last = TOME_RIG_ENTRIES;

    leak(rig);
    /* What a failed commit leaves, beyond the pages of the first step. */
    assert_int_equal(
        env_file_write(file, (uint64_t)LMDB_USAGE_PAGES * 4096 + 9, &secret, 1), ERR_OK);
    while (!erasure.is_done) {
        assert_int_equal(archive_erasure_step(rig->archive, &erasure), ERR_OK);
        assert_int_equal(archive_rig_append(rig, 10, 100), ERR_OK);
        assert_intact(rig, last += 10);
    }
    assert_false(has_secret(rig));
}

TEST_WITH(later_writes_do_not_bring_erased_data_back, tome_rig_setup, tome_rig_teardown)
{
    struct archive_rig *rig = *cmocka_state;

    assert_int_equal(archive_erasure_run(rig->archive), ERR_OK);
    leak(rig);
    assert_int_equal(archive_erasure_run(rig->archive), ERR_OK);
    for (uint64_t i = 1; i <= 8; i++) {
        assert_int_equal(ops->catalog_put(rig->archive, i, bytes_of("y", 1)), ERR_OK);
        assert_int_equal(archive_rig_append(rig, 1, 10), ERR_OK);
        assert_false(has_secret(rig));
    }
}

TEST_WITH(a_backup_delays_the_erasure, tome_rig_setup, tome_rig_teardown)
{
    struct archive_rig *rig = *cmocka_state;
    struct archive_export *export = NULL;

    leak(rig);
    assert_int_equal(ops->export_begin(rig->archive, &export), ERR_OK);
    assert_int_equal(archive_erasure_run(rig->archive), ERR_BUSY);
    ops->export_end(&export);
    assert_int_equal(archive_erasure_run(rig->archive), ERR_OK);
    assert_false(has_secret(rig));
    assert_int_equal(tome_rig_count_files(rig, "volume-"), 0);
    assert_intact(rig, TOME_RIG_ENTRIES);
}

TEST_WITH(a_damaged_file_is_not_overwritten, tome_rig_setup, tome_rig_teardown)
{
    struct archive_rig *rig = *cmocka_state;
    uint64_t page = 0;

    store_rig_flip(&rig->rig, "archive", 16); /* LMDB's magic number. */
    assert_int_equal(
        archive_erasure_zero_pages(rig->rig.env, store_rig_path(&rig->rig, "archive"), &page),
        ERR_CORRUPT);
    store_rig_flip(&rig->rig, "archive", 16);
    assert_intact(rig, TOME_RIG_ENTRIES);
}

TEST_WITH(
    a_backup_that_begins_between_two_steps_delays_the_erasure, tome_rig_setup, tome_rig_teardown)
{
    struct archive_rig *rig = *cmocka_state;
    struct archive_erasure erasure = {0};

    while (!erasure.is_done) {
        struct archive_export *export = NULL;
        enum err err;

        assert_int_equal(ops->export_begin(rig->archive, &export), ERR_OK);
        err = archive_erasure_step(rig->archive, &erasure);
        ops->export_end(&export);
        assert_false(erasure.is_done);
        if (err != ERR_OK) {
            assert_int_equal(err, ERR_BUSY);
            assert_int_equal(archive_erasure_step(rig->archive, &erasure), ERR_OK);
        }
    }
    assert_int_equal(tome_rig_count_files(rig, "volume-"), 0);
}

static enum err fail_dir_sync(struct env *env, const char *path)
{
    (void)env;
    (void)path;
    return ERR_IO;
}

TEST_WITH(a_repeated_erasure_also_waits_for_backups_and_flushes, tome_rig_setup, tome_rig_teardown)
{
    struct archive_rig *rig = *cmocka_state;
    const struct env_ops *real = rig->rig.env->ops;
    struct env_ops failing = *real;
    struct archive_export *export = NULL;
    enum err err;

    assert_int_equal(archive_erasure_run(rig->archive), ERR_OK);
    assert_int_equal(ops->export_begin(rig->archive, &export), ERR_OK);
    assert_int_equal(archive_erasure_run(rig->archive), ERR_BUSY);
    ops->export_end(&export);
    failing.dir_sync = fail_dir_sync;
    rig->rig.env->ops = &failing;
    err = archive_erasure_run(rig->archive);
    rig->rig.env->ops = real;
    assert_int_equal(err, ERR_IO);
}
