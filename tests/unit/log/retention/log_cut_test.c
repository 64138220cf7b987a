/* SPDX-License-Identifier: Apache-2.0 */
#include "log/retention/log_cut.h"

#include "base/auto.h"
#include "support/archive_rig.h"
#include "unit/unit.h"

#define HOUR_MS UINT64_C(3600000)

enum { COUNT = 40, BASE = 20 };

static struct archive_rig rig;
static struct archive_ops ops;
static struct store_archiver_bounds bounds;

static void put_part(uint64_t index, uint32_t part)
{
    const struct bytes content = bytes_of_string("state");

    assert_int_equal(ops.shelf_put(rig.archive, index, part, &content, 1), ERR_OK);
}

static void add_snapshot(uint64_t index)
{
    put_part(index, 1);
    put_part(index, 0);
}

/* Entry i is a group of its own, from hour i. Those up to BASE have expired. */
static int set_up(void **cmocka_state)
{
    (void)cmocka_state;
    archive_rig_init(&rig);
    for (uint64_t i = 1; i <= COUNT; i++) {
        AUTO(run_unref) struct run *run = store_rig_run_at(i, 1, 1, 100, i * HOUR_MS);

        assert_int_equal(archive_rig_append_run(&rig, run), ERR_OK);
    }
    ops = archive_lmdb_ops;
    bounds = (struct store_archiver_bounds){
        .image_index = COUNT, .now_ms = (BASE + 100) * HOUR_MS + 1, .age_ms = 100 * HOUR_MS};
    return 0;
}

static int tear_down(void **cmocka_state)
{
    (void)cmocka_state;
    archive_rig_deinit(&rig);
    return 0;
}

/* Returns the oldest entry that is left. */
static uint64_t cut(uint64_t base)
{
    struct archive_stat stat;

    for (bool has_more = true; has_more;) {
        assert_int_equal(
            log_cut_at_snapshot(&ops, rig.archive, &bounds, base, LOG_CUT_GROUPS, &has_more),
            ERR_OK);
    }
    assert_int_equal(ops.stat(rig.archive, &stat), ERR_OK);
    return stat.index_first;
}

/* I-27 */
TEST_WITH(a_cut_needs_a_complete_snapshot, set_up, tear_down)
{
    bounds.bytes_max = 1;
    bounds.is_disk_full = true;
    assert_int_equal(cut(BASE), 1);
    add_snapshot(BASE + 1);
    put_part(BASE, 1);
    assert_int_equal(cut(BASE), 1);
    put_part(BASE, 0);
    assert_int_equal(cut(BASE), BASE + 1);
}

TEST_WITH(only_the_size_limit_drops_unexpired_entries, set_up, tear_down)
{
    add_snapshot(BASE + 1);
    bounds.is_disk_full = true;
    assert_int_equal(cut(BASE + 1), 1);
    bounds.bytes_max = 1;
    assert_int_equal(cut(BASE + 1), BASE + 2);
}

TEST_WITH(held_entries_and_those_that_consensus_needs_stay, set_up, tear_down)
{
    add_snapshot(BASE);
    add_snapshot(COUNT + 1);
    bounds.hold = BASE;
    assert_int_equal(cut(BASE), 1);
    bounds.hold = 0;
    bounds.image_index = BASE - 1;
    assert_int_equal(cut(BASE), 1);
    bounds.image_index = BASE;
    assert_int_equal(cut(BASE), BASE);
    bounds.image_index = COUNT + 1;
    bounds.bytes_max = 1;
    assert_int_equal(cut(COUNT + 1), BASE); /* That entry is not archived yet. */
}

static enum err get_damaged(
    struct archive *archive, uint64_t index, uint32_t part, struct buffer *out)
{
    return part == 1 ? ERR_CORRUPT : archive_lmdb_ops.shelf_get(archive, index, part, out);
}

TEST_WITH(a_damaged_snapshot_stops_the_cut_while_it_can_be_computed_again, set_up, tear_down)
{
    bool is_done = false;

    add_snapshot(BASE);
    ops.shelf_get = get_damaged;
    assert_int_equal(cut(BASE), 1);
    add_snapshot(5);
    assert_int_equal(ops.trim(rig.archive, 6, &is_done), ERR_OK);
    assert_int_equal(cut(BASE), 6);
    assert_int_equal(ops.trim(rig.archive, 10, &is_done), ERR_OK);
    assert_int_equal(cut(BASE), BASE + 1);
}
