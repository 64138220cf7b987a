/* SPDX-License-Identifier: Apache-2.0 */
#include "log/archive_lmdb.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/auto.h"
#include "log/erasure/archive_erasure.h"
#include "support/archive_rig.h"

static struct archive_rig rig_storage;

static int make_rig(void **cmocka_state)
{
    archive_rig_init(&rig_storage);
    *cmocka_state = &rig_storage;
    return 0;
}

static int drop_rig(void **cmocka_state)
{
    archive_rig_deinit(*cmocka_state);
    return 0;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, make_rig, drop_rig)

static void a_fresh_archive_has_zero_marks(void **cmocka_state)
{
    struct archive_rig *rig = *cmocka_state;
    struct archive_identity identity;
    struct archive_image image;
    struct archive_stat stat;

    assert_true(rig->mark.index == 0);
    assert_true(rig->mark.revision_next == 1);
    assert_int_equal(archive_lmdb_ops.get_identity(rig->archive, &identity), ERR_NOT_FOUND);
    assert_int_equal(archive_lmdb_ops.image_get(rig->archive, &image, NULL), ERR_OK);
    assert_true(image.index == 0);
    assert_int_equal(archive_lmdb_ops.stat(rig->archive, &stat), ERR_OK);
    assert_true(stat.index_first == 1);
    assert_true(stat.index_last == 0);
}

static void appended_entries_come_back_with_chain_and_revisions(void **cmocka_state)
{
    struct archive_rig *rig = *cmocka_state;
    uint64_t count = 0;

    assert_int_equal(archive_rig_append(rig, 200, 300), ERR_OK);
    assert_int_equal(archive_rig_append(rig, 1, 5), ERR_OK);
    assert_int_equal(archive_rig_append(rig, 77, 2000), ERR_OK);
    assert_true(rig->mark.index == 278);
    assert_true(rig->mark.revision_next == 279);
    assert_int_equal(archive_rig_open(rig), ERR_OK);
    assert_true(rig->mark.index == 278);
    assert_int_equal(archive_rig_check(rig, 1, UINT64_MAX, &count), ERR_OK);
    assert_true(count == 278);
    assert_int_equal(archive_rig_check(rig, 150, 90, &count), ERR_OK);
    assert_true(count == 90);
}

static void a_piece_that_does_not_follow_is_refused_and_changes_nothing(void **cmocka_state)
{
    struct archive_rig *rig = *cmocka_state;
    AUTO(run_unref) struct run *run = store_rig_run(5, 1, 1, 10);

    assert_int_equal(archive_rig_append(rig, 3, 10), ERR_OK);
    assert_int_equal(archive_rig_append_run(rig, run), ERR_INVALID);
    assert_int_equal(archive_rig_open(rig), ERR_OK);
    assert_true(rig->mark.index == 3);
}

static void no_piece_moves_only_the_journals_place(void **cmocka_state)
{
    struct archive_rig *rig = *cmocka_state;
    AUTO(buffer_deinit) struct buffer configuration = {.size_max = 1000};
    struct journal_position journal = {.sequence = 9, .offset = 4096, .checksum = 1ull << 60};
    struct journal_position found = {0};
    uint64_t index;

    assert_int_equal(archive_rig_append(rig, 3, 10), ERR_OK);
    assert_int_equal(archive_lmdb_ops.append(rig->archive, NULL, 0, &journal, &rig->mark), ERR_OK);
    assert_int_equal(
        archive_lmdb_ops.get_marks(rig->archive, &rig->mark, &found, &index, &configuration),
        ERR_OK);
    assert_true(rig->mark.index == 3);
    assert_memory_equal(&found, &journal, sizeof found);
}

static void the_last_configuration_is_remembered(void **cmocka_state)
{
    struct archive_rig *rig = *cmocka_state;
    AUTO(run_unref) struct run *run = run_create(0);
    AUTO(buffer_deinit) struct buffer configuration = {.size_max = 1000};
    struct entry entries[] = {
        {.term = 1, .type = ENTRY_CONFIGURATION, .body = bytes_of_string("one")},
        {.term = 1, .type = ENTRY_BARRIER},
        {.term = 2, .type = ENTRY_CONFIGURATION, .body = bytes_of_string("one and two")},
    };
    struct journal_position journal;
    uint64_t index = 0;

    for (int i = 0; i < 3; i++) {
        assert_int_equal(run_append(run, &entries[i]), ERR_OK);
    }
    run_set_first_index(run, 1);
    assert_int_equal(archive_rig_append_run(rig, run), ERR_OK);
    assert_true(rig->mark.revision_next == 1);
    assert_true(rig->mark.term == 2);
    assert_int_equal(
        archive_lmdb_ops.get_marks(rig->archive, &rig->mark, &journal, &index, &configuration),
        ERR_OK);
    assert_true(index == 3);
    assert_true(bytes_are_equal(buffer_bytes(&configuration), bytes_of_string("one and two")));
}

static void a_purged_body_is_gone_and_the_chain_still_verifies(void **cmocka_state)
{
    struct archive_rig *rig = *cmocka_state;
    uint64_t count;

    assert_int_equal(archive_rig_append(rig, 100, 300), ERR_OK);
    assert_int_equal(archive_lmdb_ops.purge_body(rig->archive, 70), ERR_OK);
    assert_int_equal(archive_lmdb_ops.purge_body(rig->archive, 70), ERR_OK);
    assert_int_equal(archive_lmdb_ops.purge_body(rig->archive, 101), ERR_NOT_FOUND);
    assert_int_equal(archive_lmdb_ops.purge_body(rig->archive, 0), ERR_NOT_FOUND);
    assert_int_equal(archive_rig_check(rig, 1, UINT64_MAX, &count), ERR_OK);
    assert_true(count == 100);
}

static void trimming_drops_whole_groups_before_an_index(void **cmocka_state)
{
    struct archive_rig *rig = *cmocka_state;
    struct archive_stat stat;
    uint64_t index;
    uint64_t count;
    bool done = false;

    assert_int_equal(archive_rig_append(rig, 640, 100), ERR_OK);
    while (!done) {
        assert_int_equal(archive_lmdb_ops.trim(rig->archive, 200, &done), ERR_OK);
    }
    assert_int_equal(archive_lmdb_ops.stat(rig->archive, &stat), ERR_OK);
    assert_true(stat.index_first == 193);
    assert_int_equal(archive_rig_check(rig, 193, UINT64_MAX, &count), ERR_OK);
    assert_true(count == 448);
    assert_int_equal(archive_rig_check(rig, 192, UINT64_MAX, &count), ERR_GONE);
    assert_int_equal(archive_lmdb_ops.find_revision(rig->archive, 192, &index), ERR_GONE);
    assert_int_equal(archive_lmdb_ops.find_revision(rig->archive, 193, &index), ERR_OK);
    assert_int_equal(archive_lmdb_ops.purge_body(rig->archive, 3), ERR_GONE);
    assert_int_equal(archive_lmdb_ops.trim(rig->archive, UINT64_MAX, &done), ERR_OK);
    assert_int_equal(archive_rig_append(rig, 1, 10), ERR_OK);
    assert_int_equal(archive_rig_open(rig), ERR_OK);
    assert_int_equal(archive_rig_check(rig, 641, 1, &count), ERR_OK);
    assert_true(count == 1);
}

static void a_backup_opens_and_holds_the_same(void **cmocka_state)
{
    struct archive_rig *rig = *cmocka_state;
    struct archive_rig copy = {.map_size = 64u << 20};
    struct error error = {0};
    uint64_t count;

    assert_int_equal(archive_rig_append(rig, 300, 300), ERR_OK);
    store_rig_init(&copy.rig);
    assert_int_equal(
        archive_lmdb_ops.backup(rig->archive, store_rig_path(&copy.rig, "archive"), &error),
        ERR_OK);
    assert_int_equal(
        archive_lmdb_ops.backup(rig->archive, store_rig_path(&copy.rig, "archive"), &error),
        ERR_EXISTS);
    assert_int_equal(archive_rig_open(&copy), ERR_OK);
    assert_int_equal(archive_rig_check(&copy, 1, UINT64_MAX, &count), ERR_OK);
    assert_true(count == 300);
    archive_rig_deinit(&copy);
}

static uint64_t file_size(struct archive_rig *rig)
{
    AUTO(env_file_close) struct env_file *file = NULL;
    uint64_t size = 0;

    assert_int_equal(env_file_open(rig->rig.env, store_rig_path(&rig->rig, "archive"),
                         ENV_FILE_READ_ONLY, &file, NULL),
        ERR_OK);
    assert_int_equal(env_file_size(file, &size), ERR_OK);
    return size;
}

/* Only pages that hold records of ours: LMDB trusts its own pages and may not survive damage
 * there (docs/internals/formats/archive.md). */
static void a_flipped_byte_in_a_record_is_corruption_and_no_crash(void **cmocka_state)
{
    struct archive_rig *rig = *cmocka_state;
    uint64_t size;
    uint64_t count;
    int found = 0;

    assert_int_equal(archive_rig_append(rig, 640, 1000), ERR_OK);
    size = file_size(rig);
    for (uint64_t offset = 16 * 4096 + 1000; offset < size; offset += 9 * 4096) {
        enum err err;

        archive_lmdb_ops.close(&rig->archive);
        store_rig_flip(&rig->rig, "archive", offset);
        err = archive_rig_open(rig);
        if (err == ERR_OK) {
            err = archive_rig_check(rig, 1, UINT64_MAX, &count);
        }
        assert_true(err == ERR_OK || err == ERR_CORRUPT);
        found += err == ERR_CORRUPT;
        archive_lmdb_ops.close(&rig->archive);
        store_rig_flip(&rig->rig, "archive", offset);
    }
    assert_true(found > 5);
    assert_int_equal(archive_rig_open(rig), ERR_OK);
    assert_int_equal(archive_rig_check(rig, 1, UINT64_MAX, &count), ERR_OK);
}

static void a_file_cut_short_is_named(void **cmocka_state)
{
    struct archive_rig *rig = *cmocka_state;
    AUTO(env_file_close) struct env_file *file = NULL;

    for (int i = 0; i < 12; i++) {
        assert_int_equal(archive_rig_append(rig, 640, 1000), ERR_OK);
    }
    archive_lmdb_ops.close(&rig->archive);
    assert_int_equal(
        env_file_open(rig->rig.env, store_rig_path(&rig->rig, "archive"), 0, &file, NULL), ERR_OK);
    assert_int_equal(env_file_truncate(file, 100 * 4096), ERR_OK);
    assert_int_equal(archive_rig_open(rig), ERR_CORRUPT);
    assert_non_null(strstr(rig->rig.error.text, "/archive"));
}

static void damaged_meta_pages_are_named(void **cmocka_state)
{
    struct archive_rig *rig = *cmocka_state;

    assert_int_equal(archive_rig_append(rig, 64, 100), ERR_OK);
    archive_lmdb_ops.close(&rig->archive);
    store_rig_flip(&rig->rig, "archive", 17);
    store_rig_flip(&rig->rig, "archive", 4096 + 17);
    assert_int_equal(archive_rig_open(rig), ERR_CORRUPT);
    assert_non_null(strstr(rig->rig.error.text, "/archive"));
}

static void the_identity_is_written_once(void **cmocka_state)
{
    struct archive_rig *rig = *cmocka_state;
    struct archive_identity identity = {.cluster_id = "abc", .server_id = 1};
    struct archive_identity found;

    assert_int_equal(archive_lmdb_ops.set_identity(rig->archive, &identity), ERR_OK);
    assert_int_equal(archive_lmdb_ops.get_identity(rig->archive, &found), ERR_OK);
    assert_memory_equal(&found, &identity, sizeof found);
    identity.cluster_id[0] = 'x';
    assert_int_equal(archive_lmdb_ops.set_identity(rig->archive, &identity), ERR_EXISTS);
}

/* How many bytes of the file begin a body of these entries, used or not. */
static int count_bodies(const struct archive_rig *rig, uint64_t index)
{
    struct run *run = store_rig_run(index, 1, 1, 300);
    struct entry entry;
    char *content = malloc(64 << 20);
    FILE *file = fopen(store_rig_path(&rig->rig, "archive"), "r");
    size_t size;
    int count = 0;

    assert_non_null(content);
    assert_non_null(file);
    size = fread(content, 1, 64 << 20, file);
    run_entry(run, 0, &entry);
    for (char *at = content;
         (at = memmem(at, (size_t)(content + size - at), entry.body.base, entry.body.size)) != NULL;
         at++) {
        count++;
    }
    assert_int_equal(fclose(file), 0);
    free(content);
    run_unref(&run);
    return count;
}

static void what_was_purged_is_in_no_byte_once_it_is_written_anew(void **cmocka_state)
{
    struct archive_rig *rig = *cmocka_state;
    uint64_t count = 0;

    for (int i = 0; i < 30; i++) {
        assert_int_equal(archive_rig_append(rig, 5, 300), ERR_OK);
    }
    assert_int_equal(archive_rig_image(rig, 100, 200000, false), ERR_OK);
    assert_int_equal(archive_lmdb_ops.purge_body(rig->archive, 77), ERR_OK);
    assert_int_equal(archive_erasure_run(rig->archive), ERR_OK);
    assert_int_equal(count_bodies(rig, 77), 0);
    assert_int_equal(count_bodies(rig, 78), 1);
    assert_int_equal(archive_rig_append(rig, 5, 300), ERR_OK);
    assert_int_equal(archive_rig_check(rig, 78, 1000, &count), ERR_OK);
    assert_int_equal(count, 155 - 77);
    assert_int_equal(archive_rig_open(rig), ERR_OK); /* Once more from the file. */
    assert_int_equal(archive_rig_check(rig, 1, 76, &count), ERR_OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_fresh_archive_has_zero_marks),
        TEST(appended_entries_come_back_with_chain_and_revisions),
        TEST(a_piece_that_does_not_follow_is_refused_and_changes_nothing),
        TEST(no_piece_moves_only_the_journals_place),
        TEST(the_last_configuration_is_remembered),
        TEST(a_purged_body_is_gone_and_the_chain_still_verifies),
        TEST(trimming_drops_whole_groups_before_an_index),
        TEST(a_backup_opens_and_holds_the_same),
        TEST(a_flipped_byte_in_a_record_is_corruption_and_no_crash),
        TEST(a_file_cut_short_is_named),
        TEST(damaged_meta_pages_are_named),
        TEST(the_identity_is_written_once),
        TEST(what_was_purged_is_in_no_byte_once_it_is_written_anew),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
