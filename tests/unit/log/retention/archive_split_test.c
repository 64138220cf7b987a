/* SPDX-License-Identifier: Apache-2.0 */
#include "log/retention/archive_split.h"

#include "support/archive_rig.h"
#include "unit/unit.h"

enum { COUNT = 3000, PURGED = 1502 };

static struct archive_rig rig;

static int tear_down(void **cmocka_state)
{
    (void)cmocka_state;
    archive_rig_deinit(&rig);
    return 0;
}

static void add_snapshot(uint64_t index)
{
    const struct bytes part = bytes_of_string("state");

    assert_int_equal(archive_lmdb_ops.shelf_put(rig.archive, index, 1, &part, 1), ERR_OK);
    assert_int_equal(archive_lmdb_ops.shelf_put(rig.archive, index, 0, &part, 1), ERR_OK);
}

static uint64_t oldest_snapshot(void)
{
    uint64_t index = 0;

    assert_int_equal(archive_lmdb_ops.shelf_next(rig.archive, 0, &index), ERR_OK);
    return index;
}

static int set_up(void **cmocka_state)
{
    (void)cmocka_state;
    archive_rig_init(&rig);
    assert_int_equal(archive_rig_append(&rig, COUNT, 100), ERR_OK);
    return 0;
}

static enum err copy_entry(void *data, const struct archive_entry *entry)
{
    *(struct archive_entry *)data = *entry;
    return ERR_OK;
}

/* Without its header and body. */
static struct archive_entry read_entry(uint64_t index)
{
    struct archive_entry entry = {0};

    assert_int_equal(archive_lmdb_ops.read(rig.archive, index, 1, copy_entry, &entry), ERR_OK);
    return entry;
}

static void trim_and_check(uint64_t index)
{
    const struct archive_entry dropped = read_entry(index - 1), kept = read_entry(index);
    struct archive_entry entry;
    struct archive_floor floor;
    uint64_t found = 0;

    add_snapshot(index - 1);
    for (bool is_done = false; !is_done;) {
        assert_int_equal(archive_split_trim(rig.archive, index, index - 1, &is_done), ERR_OK);
    }
    assert_int_equal(oldest_snapshot(), index - 1);
    assert_int_equal(archive_lmdb_ops.get_floor(rig.archive, &floor), ERR_OK);
    assert_int_equal(floor.index, index);
    assert_int_equal(floor.revision, kept.revision);
    entry = read_entry(index);
    assert_memory_equal(&entry.chain, &kept.chain, sizeof kept.chain);
    assert_int_equal(archive_lmdb_ops.find_revision(rig.archive, kept.revision, &found), ERR_OK);
    assert_int_equal(found, index);
    assert_int_equal(
        archive_lmdb_ops.find_revision(rig.archive, dropped.revision, &found), ERR_GONE);
}

static void trim_and_read(uint64_t index)
{
    uint64_t count = 0;

    trim_and_check(index);
    assert_int_equal(archive_rig_check(&rig, index, COUNT, &count), ERR_OK);
    assert_int_equal(count, COUNT + 1 - index);
}

TEST_WITH(a_group_is_cut_at_any_entry, set_up, tear_down)
{
    for (uint64_t index = 2; index < 2 * ARCHIVE_GROUP_MAX; index++) {
        trim_and_read(index);
    }
    trim_and_read(COUNT);
}

TEST_WITH(a_bundle_is_cut_and_compressed_again, set_up, tear_down)
{
    for (uint64_t index = 30; index < COUNT; index += 700) {
        for (bool is_done = false; !is_done;) {
            assert_int_equal(archive_lmdb_ops.bundle(rig.archive, COUNT, &is_done), ERR_OK);
        }
        trim_and_read(index);
        archive_lmdb_ops.enable_columns(rig.archive);
    }
}

TEST_WITH(a_purged_entry_stays_purged, set_up, tear_down)
{
    assert_int_equal(archive_lmdb_ops.purge_body(rig.archive, PURGED), ERR_OK);
    trim_and_check(PURGED - 1);
    assert_true(read_entry(PURGED).is_purged);
    assert_false(read_entry(PURGED + 1).is_purged);
}
