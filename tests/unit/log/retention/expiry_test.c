/* SPDX-License-Identifier: Apache-2.0 */
#include "log/retention/expiry.h"

#include "base/auto.h"
#include "support/archive_rig.h"
#include "unit/unit.h"

#define MINUTE_MS UINT64_C(60000)

enum { COUNT = 40 };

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

/* One group, in which entry i was written at minute i. */
static int set_up(void **cmocka_state)
{
    AUTO(run_unref) struct run *run = run_create(0);

    (void)cmocka_state;
    archive_rig_init(&rig);
    run_set_first_index(run, 1);
    for (uint64_t i = 1; i <= COUNT; i++) {
        AUTO(run_unref) struct run *one = store_rig_run_at(i, 1, 1, 100, i * MINUTE_MS);

        assert_int_equal(run_append_packed(run, run_packed(one, 0, 1)), ERR_OK);
    }
    assert_int_equal(archive_rig_append_run(&rig, run), ERR_OK);
    return 0;
}

/* The entries up to `expired` have expired, and all but the last five of them are overdue. */
static struct store_archiver_bounds bounds_at(uint64_t expired)
{
    return (struct store_archiver_bounds){.image_index = COUNT,
        .now_ms = (expired + 100) * MINUTE_MS + 1,
        .age_ms = 100 * MINUTE_MS,
        .overdue_ms = 105 * MINUTE_MS,
        .is_replayable = true};
}

static struct expiry_point find(struct store_archiver_bounds bounds)
{
    struct expiry_point point;

    assert_int_equal(expiry_find(&archive_lmdb_ops, rig.archive, &bounds, &point), ERR_OK);
    return point;
}

/* Returns the oldest entry that is left. */
static uint64_t cut_with(const struct archive_ops *ops, struct store_archiver_bounds bounds)
{
    struct archive_stat stat;

    for (bool has_more = true; has_more;) {
        assert_int_equal(expiry_cut(ops, rig.archive, &bounds, &has_more), ERR_OK);
    }
    assert_int_equal(ops->stat(rig.archive, &stat), ERR_OK);
    return stat.index_first;
}

static uint64_t cut(struct store_archiver_bounds bounds)
{
    return cut_with(&archive_lmdb_ops, bounds);
}

TEST_WITH(a_snapshot_is_wanted_only_for_overdue_entries, set_up, tear_down)
{
    assert_int_equal(find(bounds_at(5)).wanted, 0);
    assert_int_equal(find(bounds_at(6)).wanted, 6);
    add_snapshot(6);
    assert_int_equal(find(bounds_at(11)).snapshot, 6);
    assert_int_equal(find(bounds_at(11)).wanted, 0);
    assert_int_equal(find(bounds_at(12)).wanted, 12);
    assert_int_equal(find(bounds_at(900)).wanted, COUNT);
}

/* I-27 */
TEST_WITH(the_cut_follows_the_latest_expired_snapshot, set_up, tear_down)
{
    assert_int_equal(cut(bounds_at(20)), 1);
    add_snapshot(3);
    add_snapshot(20);
    add_snapshot(21);
    assert_int_equal(cut(bounds_at(5)), 1);
    assert_int_equal(cut(bounds_at(20)), 21);
    assert_int_equal(oldest_snapshot(), 20);
}

TEST_WITH(the_last_entry_stays_without_the_state_before_it, set_up, tear_down)
{
    add_snapshot(COUNT - 1);
    add_snapshot(COUNT);
    assert_int_equal(cut(bounds_at(900)), COUNT);
    assert_int_equal(oldest_snapshot(), COUNT);
}

TEST_WITH(entries_from_the_raft_snapshot_on_stay, set_up, tear_down)
{
    struct store_archiver_bounds bounds = bounds_at(900);

    add_snapshot(20);
    bounds.image_index = 19;
    assert_int_equal(cut(bounds), 1);
    bounds.image_index = 20;
    assert_int_equal(cut(bounds), 20);
}

TEST_WITH(entries_that_an_audit_sink_holds_stay, set_up, tear_down)
{
    struct store_archiver_bounds bounds = bounds_at(900);

    bounds.hold = 20;
    assert_int_equal(find(bounds).wanted, 19);
    add_snapshot(19);
    add_snapshot(20);
    assert_int_equal(cut(bounds), 20);
    assert_int_equal(oldest_snapshot(), 19);
}

TEST_WITH(on_a_full_disk_the_size_limit_gets_a_snapshot, set_up, tear_down)
{
    struct store_archiver_bounds bounds = bounds_at(0);
    struct archive_stat stat;

    for (uint64_t index = COUNT + 1; index <= COUNT + 20; index++) {
        AUTO(run_unref) struct run *run = store_rig_run_at(index, 1, 1, 100, index * MINUTE_MS);

        assert_int_equal(archive_rig_append_run(&rig, run), ERR_OK);
    }
    assert_int_equal(archive_lmdb_ops.stat(rig.archive, &stat), ERR_OK);
    bounds.bytes_max = stat.used_bytes / 2;
    assert_int_equal(find(bounds).wanted, 0);
    bounds.is_disk_full = true;
    assert_int_equal(find(bounds).wanted, COUNT + 10);
    add_snapshot(COUNT + 10);
    assert_int_equal(find(bounds).wanted, 0);
    assert_int_equal(find(bounds).snapshot, COUNT + 10);
    bounds.bytes_max = 2 * stat.used_bytes;
    assert_int_equal(find(bounds).snapshot, 0);
}

static enum err get_damaged(
    struct archive *archive, uint64_t index, uint32_t part, struct buffer *out)
{
    return part == 1 ? ERR_CORRUPT : archive_lmdb_ops.shelf_get(archive, index, part, out);
}

TEST_WITH(the_log_is_not_cut_at_a_damaged_snapshot, set_up, tear_down)
{
    struct archive_ops damaged = archive_lmdb_ops;

    damaged.shelf_get = get_damaged;
    add_snapshot(20);
    assert_int_equal(cut_with(&damaged, bounds_at(900)), 1);
}

TEST(the_size_limit_is_blamed_only_if_the_retention_cannot_fit)
{
    struct store_archiver_bounds bounds = {.now_ms = 100, .retention_ms = 30, .bytes_max = 1000};

    assert_true(expiry_is_cut_by_size(&bounds, 900, 100 - 20));
    assert_true(expiry_is_cut_by_size(&bounds, 5000, 100));
    assert_false(expiry_is_cut_by_size(&bounds, 600, 100 - 20));  /* It will fit. */
    assert_false(expiry_is_cut_by_size(&bounds, 400, 100 - 1));   /* It is too early to tell. */
    assert_false(expiry_is_cut_by_size(&bounds, 5000, 100 - 30)); /* It is long enough. */
    bounds.bytes_max = 0;
    assert_false(expiry_is_cut_by_size(&bounds, 5000, 100));
}
