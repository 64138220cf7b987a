/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/verify/parallel_verify.h"

#include "base/auto.h"
#include "log/archive_lmdb.h"
#include "support/archive_rig.h"
#include "unit/unit.h"

enum { COUNT = 2000, RANGE = 100 };

static struct archive_rig rig;

static int begin(void **cmocka_state)
{
    bool is_done;

    (void)cmocka_state;
    archive_rig_init(&rig);
    assert_int_equal(archive_rig_append(&rig, COUNT, 100), ERR_OK);
    assert_int_equal(archive_lmdb_ops.purge_body(rig.archive, 1 + RANGE), ERR_OK);
    archive_lmdb_ops.enable_columns(rig.archive);
    assert_int_equal(archive_lmdb_ops.bundle(rig.archive, COUNT / 2, &is_done), ERR_OK);
    return 0;
}

static int end(void **cmocka_state)
{
    (void)cmocka_state;
    archive_rig_deinit(&rig);
    return 0;
}

static enum err step(void *data, const struct archive_entry *entry)
{
    return log_verify_step(data, entry, NULL);
}

static struct log_verify verify_since(const struct checkpoint *since)
{
    const struct data_log log = {
        .env = rig.rig.env, .ops = &archive_lmdb_ops, .archive = rig.archive, .mark = rig.mark};
    struct log_verify verify = {.since = since, .since_count = since != NULL};

    assert_int_equal(archive_lmdb_ops.read(rig.archive, 1, 1, step, &verify), ERR_OK);
    parallel_verify_advance(&verify, &log, UINT64_MAX, RANGE, &(struct progress){0});
    return verify;
}

TEST_WITH(each_entry_counts_once, begin, end)
{
    const struct log_verify verify = verify_since(NULL);

    assert_int_equal(verify.index, COUNT);
    assert_int_equal(verify.bodies, COUNT - 1);
    assert_int_equal(verify.purged, 1);
    assert_memory_equal(verify.chain.hash, rig.mark.chain.hash, sizeof verify.chain.hash);
}

TEST_WITH(it_stops_before_the_range_with_a_false_body, begin, end)
{
    AUTO(run_unref) struct run *source = store_rig_run(COUNT + 1, 1, 1, 100);
    AUTO(run_unref) struct run *run = run_create(0);
    struct entry entry;

    run_entry(source, 0, &entry);
    entry.body.size--;
    run_set_first_index(run, COUNT + 1);
    assert_int_equal(run_append(run, &entry), ERR_OK);
    assert_int_equal(archive_rig_append_run(&rig, run), ERR_OK);
    assert_int_equal(archive_rig_append(&rig, 5 * RANGE, 100), ERR_OK);
    assert_int_equal(verify_since(NULL).index, COUNT + 1 - RANGE);
}

TEST_WITH(a_checkpoint_inside_a_range_is_compared, begin, end)
{
    struct checkpoint since = {.size = COUNT};
    struct log_verify sequential = {.since = &since, .since_count = 1};

    assert_int_equal(archive_lmdb_ops.read(rig.archive, 1, 1250, step, &sequential), ERR_OK);
    since.size = 1250;
    assert_int_equal(verify_since(&since).index, 1201);
    since.root = merkle_row_root(&sequential.row);
    assert_int_equal(verify_since(&since).index, COUNT);
    assert_int_equal(verify_since(&since).since_next, 1);
}
