/* SPDX-License-Identifier: Apache-2.0 */
#include "log/archive_lmdb_tome.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "log/archive_lmdb.h"
#include "support/tome_rig.h"

#define ENTRIES TOME_RIG_ENTRIES
#define BODY TOME_RIG_BODY

static void entries_are_read_from_the_slots_they_were_written_to(void **cmocka_state)
{
    struct archive_rig *rig = *cmocka_state;
    struct archive_stat stat;
    uint64_t count;
    uint64_t index;

    assert_int_equal(archive_rig_check(rig, 1, UINT64_MAX, &count), ERR_OK);
    assert_true(count == ENTRIES);
    assert_int_equal(archive_rig_check(rig, 777, 5, &count), ERR_OK);
    assert_true(count == 5);
    assert_int_equal(archive_lmdb_ops.find_revision(rig->archive, 876, &index), ERR_OK);
    assert_true(index == 876);
    assert_true(tome_rig_count_files(rig, "volume-") > 10);
    assert_int_equal(archive_lmdb_ops.stat(rig->archive, &stat), ERR_OK);
    assert_true(stat.used_bytes > ENTRIES * BODY);
}

static void copied_entries_and_tomes_stand_side_by_side(void **cmocka_state)
{
    struct archive_rig *rig = *cmocka_state;
    uint64_t count;

    assert_int_equal(archive_rig_append(rig, 200, 100), ERR_OK);
    assert_int_equal(archive_rig_check(rig, 1, UINT64_MAX, &count), ERR_OK);
    assert_true(count == ENTRIES + 200);
}

static void tomes_go_with_the_last_entry_in_them(void **cmocka_state)
{
    struct archive_rig *rig = *cmocka_state;
    size_t before = tome_rig_count_files(rig, "volume-");
    uint64_t count;
    bool done = false;

    while (!done) {
        assert_int_equal(archive_lmdb_ops.trim(rig->archive, ENTRIES / 2, &done), ERR_OK);
    }
    assert_in_range(tome_rig_count_files(rig, "volume-"), before / 4, before * 3 / 4);
    assert_int_equal(archive_rig_check(rig, ENTRIES / 2, UINT64_MAX, &count), ERR_OK);
    assert_true(count == ENTRIES / 2 + 1);
    assert_int_equal(archive_rig_check(rig, 1, 1, &count), ERR_GONE);
}

static void an_installed_image_leaves_no_tome(void **cmocka_state)
{
    struct archive_rig *rig = *cmocka_state;
    struct archive_stat stat;
    uint64_t used;

    assert_int_equal(archive_lmdb_ops.stat(rig->archive, &stat), ERR_OK);
    used = stat.used_bytes;
    assert_int_equal(archive_rig_image(rig, ENTRIES + 100, 1000, true), ERR_OK);
    assert_int_equal(tome_rig_count_files(rig, "volume-"), 0);
    assert_int_equal(archive_lmdb_ops.stat(rig->archive, &stat), ERR_OK);
    assert_true(stat.used_bytes < used / 10);
}

static enum err count_entry(void *data, const struct archive_entry *entry)
{
    uint64_t *next = data;

    assert_true(entry->index == *next);
    (*next)++;
    return ERR_OK;
}

static void a_damaged_tome_is_corruption_and_what_is_left_can_be_told(void **cmocka_state)
{
    struct archive_rig *rig = *cmocka_state;
    const char *name = tome_rig_name(rig, "volume-");
    uint64_t count;
    uint64_t next;

    store_rig_flip(&rig->rig, name, 4096 + 3000);
    assert_int_equal(archive_rig_check(rig, 1, UINT64_MAX, &count), ERR_CORRUPT);
    assert_true(count > ENTRIES / 2);
    next = count + 1;
    assert_int_equal(archive_lmdb_salvage(rig->archive, next, count_entry, &next), ERR_CORRUPT);
    assert_true(next > count + 1);
    store_rig_flip(&rig->rig, name, 4096 + 3000);
    assert_int_equal(archive_rig_check(rig, 1, UINT64_MAX, &count), ERR_OK);
    assert_true(count == ENTRIES);
}

static void a_missing_tome_is_corruption(void **cmocka_state)
{
    struct archive_rig *rig = *cmocka_state;
    const char *name = tome_rig_name(rig, "volume-");
    uint64_t count;

    assert_int_equal(env_path_remove(rig->rig.env, store_rig_path(&rig->rig, name)), ERR_OK);
    assert_int_equal(archive_rig_check(rig, 1, UINT64_MAX, &count), ERR_CORRUPT);
}

static void a_missing_journal_file_with_the_newest_entries_is_named(void **cmocka_state)
{
    struct archive_rig *rig = *cmocka_state;
    struct error error = {0};
    const char *name = "";
    enum err err = ERR_OK;

    while (err == ERR_OK) {
        archive_lmdb_ops.close(&rig->archive);
        name = tome_rig_name(rig, "journal-");
        assert_int_equal(env_path_remove(rig->rig.env, store_rig_path(&rig->rig, name)), ERR_OK);
        err = archive_lmdb_open(
            rig->rig.env, rig->rig.dir, true, rig->map_size, &rig->archive, &error);
    }
    assert_int_equal(err, ERR_CORRUPT);
    assert_non_null(strstr(error.text, name));
}

/* A file may outlive its last entry where the process ends in between. */
static void a_file_that_nothing_refers_to_goes_at_the_next_start(void **cmocka_state)
{
    struct archive_rig *rig = *cmocka_state;
    struct env_file *file = NULL;
    size_t count = tome_rig_count_files(rig, "volume-");

    /* The second one is newer than the archive, which may then be an old copy. */
    for (int i = 0; i < 2; i++) {
        const char *name = i == 0 ? "volume-0000000000000002" : "volume-0000000000abcdef";

        assert_int_equal(env_file_open(rig->rig.env, store_rig_path(&rig->rig, name),
                             ENV_FILE_CREATE | ENV_FILE_EXCLUSIVE, &file, NULL),
            ERR_OK);
        env_file_close(&file);
        assert_int_equal(archive_rig_open(rig), ERR_OK);
        assert_int_equal(tome_rig_count_files(rig, "volume-"), count + (size_t)i);
    }
}

static void a_backup_is_one_whole_file(void **cmocka_state)
{
    struct archive_rig *rig = *cmocka_state;
    struct archive_rig copy = {.map_size = 64u << 20};
    struct error error = {0};
    uint64_t count;

    store_rig_init(&copy.rig);
    assert_int_equal(
        archive_lmdb_ops.backup(rig->archive, store_rig_path(&copy.rig, "archive"), &error),
        ERR_OK);
    assert_int_equal(tome_rig_count_files(&copy, ""), 1);
    assert_int_equal(archive_rig_open(&copy), ERR_OK);
    assert_int_equal(archive_rig_check(&copy, 1, UINT64_MAX, &count), ERR_OK);
    assert_true(count == ENTRIES);
    archive_rig_deinit(&copy);
    assert_int_equal(archive_rig_check(rig, 1, UINT64_MAX, &count), ERR_OK);
    assert_true(count == ENTRIES);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, tome_rig_setup, tome_rig_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(entries_are_read_from_the_slots_they_were_written_to),
        TEST(copied_entries_and_tomes_stand_side_by_side),
        TEST(tomes_go_with_the_last_entry_in_them),
        TEST(an_installed_image_leaves_no_tome),
        TEST(a_damaged_tome_is_corruption_and_what_is_left_can_be_told),
        TEST(a_missing_tome_is_corruption),
        TEST(a_missing_journal_file_with_the_newest_entries_is_named),
        TEST(a_file_that_nothing_refers_to_goes_at_the_next_start),
        TEST(a_backup_is_one_whole_file),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
