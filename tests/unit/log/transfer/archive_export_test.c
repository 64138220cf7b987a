/* SPDX-License-Identifier: Apache-2.0 */
#include "log/transfer/archive_export.h"

#include "log/archive_lmdb.h"
#include "log/erasure/archive_erasure.h"
#include "log/transfer/archive_import.h"
#include "support/tome_rig.h"
#include "unit/unit.h"

TEST_WITH(the_copy_is_the_archive_at_the_beginning, tome_rig_setup, tome_rig_teardown)
{
    struct archive_rig *rig = *cmocka_state, copy = {.map_size = 64u << 20};
    struct archive_export *export = NULL;
    struct archive_import import;
    uint8_t chunk[1000];
    bool is_done = false;
    uint64_t count;

    archive_lmdb_ops.enable_columns(rig->archive);
    assert_int_equal(archive_lmdb_ops.bundle(rig->archive, 900, &is_done), ERR_OK);
    assert_int_equal(archive_export_begin(rig->archive, &export), ERR_OK);
    for (is_done = false; !is_done;) {
        assert_int_equal(archive_lmdb_ops.trim(rig->archive, TOME_RIG_ENTRIES, &is_done), ERR_OK);
    }
    assert_int_equal(archive_erasure_run(rig->archive), ERR_BUSY);
    assert_int_equal(archive_rig_append(rig, 200, 100), ERR_OK);
    store_rig_init(&copy.rig);
    assert_int_equal(
        archive_import_init(&import, copy.rig.env, store_rig_path(&copy.rig, "archive")), ERR_OK);
    for (size_t size = 1; size > 0;) {
        assert_int_equal(archive_export_read(export, chunk, sizeof chunk, &size), ERR_OK);
        assert_int_equal(archive_import_feed(&import, bytes_of(chunk, size)), ERR_OK);
    }
    archive_export_end(&export);
    assert_int_equal(archive_import_finish(&import), ERR_OK);
    archive_import_deinit(&import);
    assert_int_equal(tome_rig_count_files(&copy, ""), 1);
    assert_int_equal(archive_rig_open(&copy), ERR_OK);
    assert_int_equal(archive_rig_check(&copy, 1, UINT64_MAX, &count), ERR_OK);
    assert_int_equal(count, TOME_RIG_ENTRIES);
    assert_int_equal(archive_lmdb_ops.find_revision(copy.archive, 987, &count), ERR_OK);
    assert_int_equal(count, 987);
    archive_rig_deinit(&copy);
}

TEST_WITH(only_a_few_exports_run_at_once, tome_rig_setup, tome_rig_teardown)
{
    struct archive_rig *rig = *cmocka_state;
    struct archive_export *exports[ARCHIVE_EXPORTS_MAX + 1] = {0};

    for (size_t i = 0; i <= ARCHIVE_EXPORTS_MAX; i++) {
        assert_int_equal(archive_export_begin(rig->archive, &exports[i]),
            i < ARCHIVE_EXPORTS_MAX ? ERR_OK : ERR_TOO_MANY);
    }
    for (size_t i = 0; i <= ARCHIVE_EXPORTS_MAX; i++) {
        archive_export_end(&exports[i]);
    }
    assert_int_equal(archive_erasure_run(rig->archive), ERR_OK);
}
