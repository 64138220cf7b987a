/* SPDX-License-Identifier: Apache-2.0 */
#include "log/archive_lmdb_bundle.h"

#include "base/auto.h"
#include "log/archive_bundle.h"
#include "log/archive_lmdb_append.h"
#include "log/archive_lmdb_env.h"
#include "log/archive_lmdb_read.h"
#include "log/erasure/archive_erasure.h"
#include "support/dice.h"
#include "support/tome_rig.h"
#include "unit/unit.h"

enum { COUNT = 5000, BODY = 100 };

static int begin(void **cmocka_state)
{
    static struct archive_rig rig;

    archive_rig_init(&rig);
    for (int i = 0; i < COUNT / 50; i++) {
        assert_int_equal(archive_rig_append(&rig, 50, BODY), ERR_OK);
    }
    *cmocka_state = &rig;
    return 0;
}

static int end(void **cmocka_state)
{
    archive_rig_deinit(*cmocka_state);
    return 0;
}

/* Compress all entries up to `last`, and return the number of steps. */
static unsigned pack(struct archive_rig *rig, uint64_t last)
{
    unsigned steps = 0;
    bool is_done = false;

    while (!is_done) {
        assert_int_equal(archive_lmdb_ops.bundle(rig->archive, last, &is_done), ERR_OK);
        assert_true(++steps < 100);
    }
    return steps;
}

/* Check that the entries can be read and found by revision, before and after reopening. */
static void assert_whole(struct archive_rig *rig, uint64_t first, uint64_t last)
{
    for (int i = 0; i < 2; i++) {
        uint64_t count, index;

        assert_int_equal(archive_rig_check(rig, first, UINT64_MAX, &count), ERR_OK);
        assert_int_equal(count, last - first + 1);
        assert_int_equal(archive_rig_check(rig, first + 700, 5, &count), ERR_OK);
        assert_int_equal(count, 5);
        for (uint64_t at = first; at <= last; at += 333) {
            assert_int_equal(archive_lmdb_ops.find_revision(rig->archive, at, &index), ERR_OK);
            assert_int_equal(index, at);
        }
        assert_int_equal(archive_rig_open(rig), ERR_OK);
    }
}

static uint64_t used(struct archive_rig *rig)
{
    struct archive_stat stat;

    assert_int_equal(archive_lmdb_ops.stat(rig->archive, &stat), ERR_OK);
    return stat.used_bytes;
}

TEST_WITH(compressed_entries_read_the_same_and_are_smaller, begin, end)
{
    struct archive_rig *rig = *cmocka_state;
    uint64_t before = used(rig);

    assert_in_range(pack(rig, COUNT - 100), 4, 6);
    assert_true(used(rig) < before * 3 / 4);
    assert_whole(rig, 1, COUNT);
    assert_int_equal(pack(rig, COUNT - 100), 1); /* Nothing is left to compress after reopening. */
    assert_int_equal(archive_rig_append(rig, 2000, BODY), ERR_OK);
    assert_true(pack(rig, COUNT + 2000) > 1);
    assert_whole(rig, 1, COUNT + 2000);
}

TEST_WITH(purging_a_body_recompresses_its_bundle, begin, end)
{
    struct archive_rig *rig = *cmocka_state;
    uint64_t unpacked;

    (void)pack(rig, COUNT);
    assert_int_equal(archive_lmdb_ops.purge_body(rig->archive, 1500), ERR_OK);
    assert_int_equal(archive_lmdb_ops.purge_body(rig->archive, 1500), ERR_OK);
    assert_whole(rig, 1, COUNT);
    unpacked = used(rig);
    (void)pack(rig, COUNT);
    assert_true(used(rig) < unpacked);
    assert_whole(rig, 1, COUNT);
    assert_int_equal(archive_lmdb_ops.purge_body(rig->archive, 1501), ERR_OK);
    assert_whole(rig, 1, COUNT);
}

TEST_WITH(retention_drops_bundles, begin, end)
{
    struct archive_rig *rig = *cmocka_state;
    struct archive_stat stat;
    bool is_done = false;

    (void)pack(rig, COUNT);
    while (!is_done) {
        assert_int_equal(archive_lmdb_ops.trim(rig->archive, 3000, &is_done), ERR_OK);
    }
    assert_int_equal(archive_lmdb_ops.stat(rig->archive, &stat), ERR_OK);
    assert_in_range(stat.index_first, 3000 - 2 * ARCHIVE_BUNDLE_ENTRIES, 3000);
    assert_whole(rig, stat.index_first, COUNT);
}

/* The oldest group stays uncompressed, because the chain hash before it is unknown. */
TEST_WITH(entries_left_by_retention_are_compressed_too, begin, end)
{
    struct archive_rig *rig = *cmocka_state;
    struct archive_stat stat;
    bool is_done = false;

    while (!is_done) {
        assert_int_equal(archive_lmdb_ops.trim(rig->archive, 1000, &is_done), ERR_OK);
    }
    assert_int_equal(archive_lmdb_ops.stat(rig->archive, &stat), ERR_OK);
    assert_true(pack(rig, COUNT) > 3);
    assert_whole(rig, stat.index_first, COUNT);
}

/* Apply one random operation to the archive. */
static void live(struct archive_rig *rig, struct dice *dice)
{
    struct archive_stat stat;
    uint64_t index, count;
    bool is_done = false;

    assert_int_equal(archive_lmdb_ops.stat(rig->archive, &stat), ERR_OK);
    count = stat.index_last - stat.index_first + 1;
    index = stat.index_first + dice_below(dice, (uint32_t)count);
    switch (dice_below(dice, 8)) {
    case 0:
        assert_int_equal(archive_lmdb_ops.purge_body(rig->archive, index), ERR_OK);
        break;
    case 1:
        if (count > COUNT) {
            index = stat.index_first + count / 4;
            assert_int_equal(archive_lmdb_ops.trim(rig->archive, index, &is_done), ERR_OK);
        }
        break;
    case 2:
        assert_int_equal(archive_rig_open(rig), ERR_OK);
        break;
    case 3:
        assert_int_equal(archive_lmdb_ops.bundle(rig->archive, index, &is_done), ERR_OK);
        break;
    case 4:
        archive_lmdb_ops.enable_columns(rig->archive);
        break;
    case 5:
        assert_int_equal(archive_erasure_run(rig->archive), ERR_OK);
        break;
    default:
        assert_int_equal(archive_rig_append(rig, 1 + dice_below(dice, 500), BODY), ERR_OK);
        assert_int_equal(archive_lmdb_ops.bundle(rig->archive, stat.index_last, &is_done), ERR_OK);
    }
}

TEST_WITH(the_log_stays_intact_under_interleaved_operations, begin, end)
{
    struct archive_rig *rig = *cmocka_state;
    struct dice dice = dice_start("bundle", 11);
    struct archive_stat stat;
    uint64_t count, index;

    for (int i = 0; i < 300; i++) {
        live(rig, &dice);
        assert_int_equal(archive_lmdb_ops.stat(rig->archive, &stat), ERR_OK);
        assert_int_equal(archive_rig_check(rig, stat.index_first, UINT64_MAX, &count), ERR_OK);
        assert_int_equal(count, stat.index_last - stat.index_first + 1);
        index = stat.index_first + dice_below(&dice, (uint32_t)count);
        assert_int_equal(archive_lmdb_ops.find_revision(rig->archive, index, &count), ERR_OK);
        assert_int_equal(count, index);
    }
}

TEST_WITH(segments_are_compressed_and_their_files_are_removed, tome_rig_setup, tome_rig_teardown)
{
    struct archive_rig *rig = *cmocka_state;
    uint64_t last = 2 * TOME_RIG_ENTRIES, count;
    size_t before;

    tome_rig_write(rig, TOME_RIG_ENTRIES, TOME_RIG_BODY);
    before = tome_rig_count_files(rig, "volume-");
    assert_true(before > 20);
    assert_true(pack(rig, last) > 1);
    assert_int_equal(archive_rig_check(rig, 1, UINT64_MAX, &count), ERR_OK);
    assert_int_equal(count, last);
    assert_true(tome_rig_count_files(rig, "volume-") < before * 2 / 3);
    assert_int_equal(archive_rig_open(rig), ERR_OK);
    assert_int_equal(archive_rig_check(rig, 1, UINT64_MAX, &count), ERR_OK);
}

struct lookup {
    uint64_t index;
    struct archive_state state;
    struct archive_view view;
};

static enum err look_up(struct archive *archive, MDB_txn *txn, void *data)
{
    struct lookup *lookup = data;

    assert_int_equal(archive_state_get(archive, txn, &lookup->state), ERR_OK);
    return archive_lmdb_group(archive, txn, lookup->index, NULL, &lookup->view);
}

static struct lookup group_of(struct archive_rig *rig, uint64_t index)
{
    struct lookup lookup = {.index = index};

    assert_int_equal(archive_lmdb_read(rig->archive, look_up, &lookup), ERR_OK);
    return lookup;
}

TEST_WITH(the_format_changes_only_with_the_first_columnar_bundle, begin, end)
{
    struct archive_rig *rig = *cmocka_state;

    (void)pack(rig, 1000);
    archive_lmdb_ops.enable_columns(rig->archive);
    assert_int_equal(archive_rig_append(rig, 1, BODY), ERR_OK);
    assert_false(group_of(rig, 1).state.has_columns);
    (void)pack(rig, COUNT);
    assert_whole(rig, 1, COUNT + 1);
    assert_true(group_of(rig, 1).state.has_columns);
    assert_false(group_of(rig, 1).view.reference.is_columnar);
    assert_true(group_of(rig, 2000).view.reference.is_columnar);
}

static enum err copy_entry(void *run, const struct archive_entry *entry)
{
    return run_append(run, &entry->entry);
}

/* What a peer would send. */
static struct run *copy_entries(struct archive_rig *rig, uint64_t first, uint64_t count)
{
    struct run *run = run_create(0);

    run_set_first_index(run, first);
    assert_int_equal(archive_lmdb_ops.read(rig->archive, first, count, copy_entry, run), ERR_OK);
    return run;
}

static enum err damage(struct archive *archive, MDB_txn *txn, void *data)
{
    AUTO(buffer_deinit) struct buffer copy = {.size_max = RUN_SIZE_MAX};
    struct archive_key key = archive_key_of(*(uint64_t *)data);
    struct bytes record;

    assert_int_equal(
        archive_lmdb_get(txn, archive->headers, archive_key_val(&key), &record), ERR_OK);
    assert_int_equal(buffer_append(&copy, record.base, record.size), ERR_OK);
    copy.base[copy.size - 1] ^= 1;
    return archive_lmdb_put(
        archive, txn, archive->headers, archive_key_val(&key), buffer_bytes(&copy));
}

TEST_WITH(a_damaged_columnar_bundle_is_detected_and_replaced, begin, end)
{
    AUTO(run_unref) struct run *run = NULL;
    struct archive_rig *rig = *cmocka_state;
    struct archive_reference head;
    uint64_t count;

    archive_lmdb_ops.enable_columns(rig->archive);
    (void)pack(rig, COUNT);
    head = group_of(rig, 2000).view.reference;
    run = copy_entries(rig, head.first_index, head.count);
    assert_int_equal(archive_lmdb_write(rig->archive, damage, &head.first_index), ERR_OK);
    assert_int_equal(archive_rig_check(rig, 1, UINT64_MAX, &count), ERR_CORRUPT);
    assert_int_equal(
        archive_lmdb_ops.replace(rig->archive,
            &(struct archive_piece){.run = run, .count = head.count},
            &(struct archive_floor){
                .index = head.first_index, .revision = head.revision, .chain = head.before}),
        ERR_OK);
    (void)pack(rig, COUNT);
    assert_true(group_of(rig, 2000).view.reference.is_columnar);
    assert_whole(rig, 1, COUNT);
}

static enum err keep_floor(struct archive *archive, MDB_txn *txn, void *data)
{
    const struct archive_reference *head = data;

    return archive_lmdb_floor_put(archive, txn, head->first_index, &head->before);
}

TEST_WITH(fetched_history_is_compressed_at_once, begin, end)
{
    AUTO(run_unref) struct run *run = NULL;
    struct archive_rig *rig = *cmocka_state;
    struct archive_reference head;
    struct archive_floor floor;

    archive_lmdb_ops.enable_columns(rig->archive);
    (void)pack(rig, COUNT);
    head = group_of(rig, 1000).view.reference;
    run = copy_entries(rig, 1, head.first_index - 1);
    for (bool is_done = false; !is_done;) {
        assert_int_equal(archive_lmdb_ops.trim(rig->archive, head.first_index, &is_done), ERR_OK);
    }
    assert_int_equal(archive_lmdb_write(rig->archive, keep_floor, &head), ERR_OK);
    assert_int_equal(archive_lmdb_ops.prepend(rig->archive,
                         &(struct archive_piece){.run = run, .count = run_count(run)},
                         &(struct chain){0}, &floor),
        ERR_OK);
    assert_true(group_of(rig, 1).view.reference.is_columnar);
    assert_whole(rig, 1, COUNT);
}
