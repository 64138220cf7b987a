/* SPDX-License-Identifier: Apache-2.0 */
#include "log/store_archiver.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/auto.h"
#include "base/beacon.h"
#include "log/archive_lmdb.h"
#include "support/piece_walk.h"
#include "support/store_rig.h"

static int make_rig(void **cmocka_state)
{
    static struct store_rig rig;

    store_rig_init(&rig);
    *cmocka_state = &rig;
    return 0;
}

static int drop_rig(void **cmocka_state)
{
    store_rig_deinit(*cmocka_state);
    return 0;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, make_rig, drop_rig)

/* -- An archive that fails when it is told to ------------------------------------------------- */

static enum err append_result;
static int appends_refused;
static struct beacon appends_done; /* By the archive's worker. */
static uint64_t entries_told;      /* Of pieces that say what they come to. */

static enum err faulty_append(struct archive *archive, const struct archive_piece *pieces,
    size_t count, const struct journal_position *journal, struct archive_mark *out_mark)
{
    if (append_result != ERR_OK) {
        appends_refused++;
        return append_result;
    }
    beacon_add(&appends_done, 1);
    for (size_t i = 0; i < count; i++) {
        assert_true(piece_walk_agrees(&pieces[i]));
        entries_told += pieces[i].behind.index != 0 ? pieces[i].count : 0;
    }
    return archive_lmdb_ops.append(archive, pieces, count, journal, out_mark);
}

static struct archive_ops faulty_ops;

static void use_faulty_archive(struct store_rig *rig)
{
    faulty_ops = archive_lmdb_ops;
    faulty_ops.append = faulty_append;
    append_result = ERR_OK;
    appends_refused = 0;
    beacon_show(&appends_done, 0);
    entries_told = 0;
    rig->options.archive_ops = &faulty_ops;
}

static void an_archive_without_space_loses_nothing_and_goes_on_later(void **cmocka_state)
{
    struct store_rig *rig = *cmocka_state;
    struct store_stat stat;
    uint64_t index = 1;
    enum err err = ERR_OK;

    use_faulty_archive(rig);
    store_rig_open(rig);
    append_result = ERR_NO_SPACE;
    while (err == ERR_OK) {
        AUTO(run_unref) struct run *run = store_rig_run(index, 1, 10, 1000);

        err = store_rig_try_write(rig, run);
        if (err == ERR_OK) {
            index += 10;
            store_commit(rig->store, index - 1);
        }
    }
    assert_int_equal(err, ERR_NO_SPACE);
    assert_true(appends_refused > 0);
    assert_true(index > 500);
    assert_true(store_room(rig->store, WRITE_ORDINARY) < 64u << 10);
    store_stat(rig->store, &stat);
    assert_true(stat.is_full);
    assert_false(stat.is_failed);
    append_result = ERR_OK;
    store_rig_archive(rig, index - 1);
    store_rig_write(rig, index, 1, 10, 1000);
    store_rig_open(rig);
    assert_true(rig->start.mark.index >= index - 1);
}

static void an_archive_that_fails_stops_the_store(void **cmocka_state)
{
    struct store_rig *rig = *cmocka_state;
    AUTO(run_unref) struct run *run = store_rig_run(11, 1, 1, 10);
    struct store_stat stat = {0};

    use_faulty_archive(rig);
    store_rig_open(rig);
    store_rig_write(rig, 1, 1, 10, 1000);
    append_result = ERR_IO;
    store_commit(rig->store, 10);
    for (int i = 0; !stat.is_failed; i++) {
        assert_true(i < 10000);
        posix_world_run_for(&rig->world, 1);
        store_stat(rig->store, &stat);
    }
    assert_int_equal(store_rig_try_write(rig, run), ERR_IO);
    assert_int_equal(store_room(rig->store, WRITE_ORDINARY), 0);
    append_result = ERR_OK;
    store_rig_open(rig);
    assert_int_equal(rig->start.tail_count, 1);
}

/* -- Retention ------------------------------------------------------------------------------- */

static struct archive *open_archive(struct store_rig *rig)
{
    struct archive *archive = NULL;

    assert_int_equal(archive_lmdb_ops.open(rig->env, rig->dir, false, &archive, NULL), ERR_OK);
    return archive;
}

/* `count` entries, one second apart: entry i at i seconds. */
static void append(struct archive *archive, uint64_t count)
{
    for (uint64_t index = 1; index <= count; index += 100) {
        AUTO(run_unref) struct run *run = run_create(0);
        struct archive_piece piece = {.run = run};
        struct journal_position journal = {0};
        struct archive_mark mark;

        run_set_first_index(run, index);
        for (uint64_t i = index; i < index + 100; i++) {
            AUTO(run_unref) struct run *one = store_rig_run_at(i, 1, 1, 500, 1000 * i);

            assert_int_equal(run_append_packed(run, run_packed(one, 0, 1)), ERR_OK);
        }
        piece.count = 100;
        assert_int_equal(archive_lmdb_ops.append(archive, &piece, 1, &journal, &mark), ERR_OK);
    }
}

/* Trim until nothing more goes; returns the oldest entry left. */
static uint64_t trim_within(struct archive *archive, const struct store_archiver_bounds *bounds)
{
    struct archive_stat stat;
    bool more = true;

    while (more) {
        assert_int_equal(store_archiver_trim(&archive_lmdb_ops, archive, bounds, &more), ERR_OK);
    }
    assert_int_equal(archive_lmdb_ops.stat(archive, &stat), ERR_OK);
    return stat.index_first;
}

static uint64_t trim_all(
    struct archive *archive, uint64_t image, uint64_t now_ms, uint64_t age_ms, uint64_t bytes)
{
    struct store_archiver_bounds bounds = {
        .image_index = image, .now_ms = now_ms, .age_ms = age_ms, .bytes_max = bytes};

    return trim_within(archive, &bounds);
}

static void entries_older_than_retention_leave_and_no_others(void **cmocka_state)
{
    struct store_rig *rig = *cmocka_state;
    struct archive *archive = open_archive(rig);
    uint64_t first;

    append(archive, 10000);
    assert_true(trim_all(archive, 10000, 10000000, UINT64_MAX, 0) == 1);
    assert_true(trim_all(archive, 10000, 10000000, 10000000, 0) == 1);
    first = trim_all(archive, 10000, 10000000, 3000000, 0);
    assert_true(first > 7000 - 2 * ARCHIVE_GROUP_MAX);
    assert_true(first <= 7000);
    archive_lmdb_ops.close(&archive);
}

static void shelve(struct archive *archive, uint64_t index)
{
    assert_int_equal(archive_lmdb_ops.shelf_put(
                         archive, index, 1, (struct bytes[]){bytes_of_string("a state")}, 1),
        ERR_OK);
    assert_int_equal(
        archive_lmdb_ops.shelf_put(archive, index, 0, (struct bytes[]){bytes_of_string("head")}, 1),
        ERR_OK);
}

/* I-27 */
static void what_is_left_begins_where_it_can_be_played_from(void **cmocka_state)
{
    struct store_rig *rig = *cmocka_state;
    struct archive *archive = open_archive(rig);
    struct store_archiver_bounds bounds = {
        .image_index = 10000, .now_ms = 10000000, .age_ms = 3500000, .is_replayable = true};
    uint64_t base = 0;
    uint64_t first;

    append(archive, 10000);
    assert_int_equal(trim_within(archive, &bounds), 1);
    shelve(archive, 5000);
    shelve(archive, 6000);
    shelve(archive, 8000);
    first = trim_within(archive, &bounds);
    assert_true(first <= 6001 && first > 6001 - 2 * ARCHIVE_GROUP_MAX);
    assert_int_equal(archive_lmdb_ops.shelf_next(archive, 0, &base), ERR_OK);
    assert_int_equal(base, 6000);
    bounds.bytes_max = 1;
    first = trim_within(archive, &bounds);
    assert_true(first <= 8001 && first > 8001 - 2 * ARCHIVE_GROUP_MAX);
    archive_lmdb_ops.close(&archive);
}

static void a_snapshot_inside_a_group_does_not_stop_retention(void **cmocka_state)
{
    struct archive *archive = open_archive(*cmocka_state);
    struct store_archiver_bounds bounds = {
        .image_index = 4000, .now_ms = 4000000, .age_ms = 1500000, .is_replayable = true};
    uint64_t base = 0;

    append(archive, 4000);
    shelve(archive, 1030);
    shelve(archive, 2030);
    shelve(archive, 3030);
    assert_int_equal(trim_within(archive, &bounds), 2001);
    bounds.bytes_max = 1;
    assert_int_equal(trim_within(archive, &bounds), 3001);
    assert_int_equal(archive_lmdb_ops.shelf_next(archive, 0, &base), ERR_OK);
    assert_int_equal(base, 3030);
    archive_lmdb_ops.close(&archive);
}

static enum err get_damaged(
    struct archive *archive, uint64_t index, uint32_t part, struct buffer *out)
{
    return part == 1 ? ERR_CORRUPT : archive_lmdb_ops.shelf_get(archive, index, part, out);
}

static void the_log_is_not_cut_at_a_damaged_snapshot(void **cmocka_state)
{
    struct archive *archive = open_archive(*cmocka_state);
    struct store_archiver_bounds bounds = {
        .image_index = 2000, .bytes_max = 1, .is_replayable = true};
    struct archive_ops damaged = archive_lmdb_ops;
    bool has_dropped = true;

    damaged.shelf_get = get_damaged;
    append(archive, 2000);
    shelve(archive, 1000);
    assert_int_equal(store_archiver_trim(&damaged, archive, &bounds, &has_dropped), ERR_OK);
    assert_false(has_dropped);
    assert_true(trim_within(archive, &bounds) > 1);
    archive_lmdb_ops.close(&archive);
}

static void held_entries_stay_with_the_state_before_them(void **cmocka_state)
{
    struct archive *archive = open_archive(*cmocka_state);
    struct store_archiver_bounds bounds = {
        .image_index = 3000, .bytes_max = 1, .hold = 2000, .is_replayable = true};
    uint64_t base = 0;

    append(archive, 3000);
    shelve(archive, 1000);
    shelve(archive, 2000);
    assert_true(trim_within(archive, &bounds) <= 1001);
    assert_int_equal(archive_lmdb_ops.shelf_next(archive, 0, &base), ERR_OK);
    assert_int_equal(base, 1000);
    bounds.hold = 2001;
    assert_true(trim_within(archive, &bounds) > 1001);
    archive_lmdb_ops.close(&archive);
}

static void nothing_behind_the_image_is_dropped(void **cmocka_state)
{
    struct store_rig *rig = *cmocka_state;
    struct archive *archive = open_archive(rig);

    append(archive, 2000);
    assert_true(trim_all(archive, 0, 10000000, 1, 1) == 1);
    assert_true(trim_all(archive, 500, 10000000, 1, 1) <= 500);
    assert_true(trim_all(archive, 1000, 10000000, 1, 0) <= 1000);
    archive_lmdb_ops.close(&archive);
}

static void a_bound_on_bytes_is_kept(void **cmocka_state)
{
    struct store_rig *rig = *cmocka_state;
    struct archive *archive = open_archive(rig);
    struct archive_stat stat;

    append(archive, 10000);
    assert_int_equal(archive_lmdb_ops.stat(archive, &stat), ERR_OK);
    assert_true(stat.used_bytes > 4000000);
    assert_true(trim_all(archive, 10000, 0, UINT64_MAX, 2000000) > 1);
    assert_int_equal(archive_lmdb_ops.stat(archive, &stat), ERR_OK);
    assert_true(stat.used_bytes <= 2000000);
    assert_true(stat.used_bytes > 1000000);
    archive_lmdb_ops.close(&archive);
}

static void trims_by_itself(struct store_rig *rig)
{
    struct run *run = NULL;
    uint64_t index = 1;
    enum err err = ERR_OK;

    store_rig_open(rig);
    for (int i = 0; err != ERR_GONE; i++) {
        assert_true(i < 200);
        store_rig_write(rig, index, 1, 20, 1000);
        index += 20;
        store_rig_archive(rig, index - 1);
        assert_int_equal(store_rig_image(rig, index - 1, 100), ERR_OK);
        store_rig_open(rig);
        err = store_rig_read(rig, 1, 1, 1000, &run);
        run_unref(&run);
    }
    assert_int_equal(store_rig_read(rig, index - 1, 1, 1000, &run), ERR_OK);
    run_unref(&run);
}

static void a_store_trims_by_itself(void **cmocka_state)
{
    struct store_rig *rig = *cmocka_state;

    rig->options.retention_bytes = 200000;
    trims_by_itself(rig);
}

/* A leader would send them to a new server. */
static void dropped_entries_are_not_read_from_memory(void **cmocka_state)
{
    struct store_rig *rig = *cmocka_state;
    AUTO(run_unref) struct run *run = NULL;
    uint32_t position;
    uint64_t first;

    rig->options.retention_bytes = 1;
    store_rig_open(rig);
    store_rig_write(rig, 1, 1, 10, 100);
    store_rig_write(rig, 11, 1, 4 * ARCHIVE_GROUP_MAX, 100);
    store_rig_archive(rig, 10 + 4 * ARCHIVE_GROUP_MAX);
    assert_int_equal(store_rig_image(rig, 3 * ARCHIVE_GROUP_MAX, 100), ERR_OK);
    for (int i = 0; (first = store_repair_state(rig->store)->first) <= 11; i++) {
        assert_true(i < 10000);
        posix_world_run_for(&rig->world, 1);
    }
    assert_null(store_find(rig->store, 1, &position));
    assert_int_equal(store_rig_read(rig, first - 1, 1, 1000, &run), ERR_GONE);
    run = store_find(rig->store, first, &position);
    assert_non_null(run);
}

static void a_store_drops_what_stayed_in_slots(void **cmocka_state)
{
    struct store_rig *rig = *cmocka_state;

    rig->options.retention_bytes = 400000;
    rig->options.stay_bytes = 1;
    trims_by_itself(rig);
}

/* Many small entries of one group commit leave together. */
static void a_long_group_does_not_stop_retention(void **cmocka_state)
{
    struct store_rig *rig = *cmocka_state;
    struct archive *archive;

    rig->options.journal_size = 16u << 20;
    rig->options.stay_bytes = 1;
    store_rig_open(rig);
    for (uint64_t index = 1; index <= 9000; index += 3000) {
        store_rig_write(rig, index, 1, 3000, 1);
        store_rig_archive(rig, index + 2999);
    }
    store_rig_close(rig);
    archive = open_archive(rig);
    assert_true(trim_all(archive, 3000, 10000000, UINT64_MAX, 1) == 1);
    assert_true(trim_all(archive, 7000, 10000000, UINT64_MAX, 1) == 6001);
    assert_true(trim_all(archive, 9000, 10000000, 1, 0) == 6001);
    archive_lmdb_ops.close(&archive);
}

static void steady_writes_are_archived_once_a_delay(void **cmocka_state)
{
    enum { DELAY_MS = 40, DELAYS = 8 };
    struct store_rig *rig = *cmocka_state;
    uint64_t begun_ms = env_now_ms(rig->env);
    uint64_t elapsed_ms = 0;
    uint64_t index, done;

    use_faulty_archive(rig);
    rig->options.archive_delay_ms = DELAY_MS;
    rig->options.journal_size = 64u << 20; /* It does not fill meanwhile. */
    store_rig_open(rig);
    /* The writes go on until the archive has taken some, however late its thread runs. */
    for (index = 1;
         elapsed_ms < DELAYS * DELAY_MS || index <= 4 * DELAYS || beacon_see(&appends_done) == 0;
         index++) {
        store_rig_write(rig, index, 1, 1, 20);
        store_commit(rig->store, index);
        elapsed_ms = env_now_ms(rig->env) - begun_ms;
    }
    done = beacon_see(&appends_done);
    elapsed_ms = env_now_ms(rig->env) - begun_ms;
    assert_in_range(done, 1, elapsed_ms / DELAY_MS + 1);
    store_rig_archive(rig, index - 1);
}

static void the_archive_is_told_what_whole_runs_come_to(void **cmocka_state)
{
    struct store_rig *rig = *cmocka_state;

    use_faulty_archive(rig);
    rig->options.stay_bytes = 1;
    store_rig_open(rig);
    for (uint64_t index = 1; index <= 50; index += 10) {
        store_rig_write(rig, index, 1, 10, 100);
    }
    store_rig_archive(rig, 25);
    assert_int_equal(entries_told, 10); /* Nobody knows what was before the first run. */
    store_rig_archive(rig, 50);
    assert_int_equal(entries_told, 30); /* Nor what is in the middle of the third. */
    store_rig_write(rig, 51, 1, 10, 100);
    store_rig_write(rig, 55, 2, 10, 100); /* Replaces the end of the one before. */
    store_rig_archive(rig, 64);
    assert_int_equal(entries_told, 44);
}

static void what_is_noted_has_a_bound_and_the_rest_is_looked_at(void **cmocka_state)
{
    struct store_rig *rig = *cmocka_state;
    struct archive_mark mark = {.revision_next = 1};
    AUTO(run_unref) struct run *run = store_rig_run(1, 1, 5000, 1);

    use_faulty_archive(rig);
    rig->options.journal_size = 64u << 20;
    store_rig_open(rig);
    assert_int_equal(store_rig_try_write(rig, run), ERR_OK);
    for (uint32_t i = 0; i < 5000; i++) {
        struct archive_piece piece = {.run = run, .position = i, .count = 1};

        assert_int_equal(piece_walk(&piece, &mark), 0);
        store_note(rig->store, &mark);
    }
    rig->applied = mark;
    store_rig_archive(rig, 5000);
    assert_int_equal(entries_told, 0);
    store_rig_write(rig, 5001, 1, 10, 1);
    store_rig_write(rig, 5011, 1, 10, 1);
    store_rig_archive(rig, 5020);
    assert_int_equal(entries_told, 10);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(an_archive_without_space_loses_nothing_and_goes_on_later),
        TEST(an_archive_that_fails_stops_the_store),
        TEST(entries_older_than_retention_leave_and_no_others),
        TEST(what_is_left_begins_where_it_can_be_played_from),
        TEST(a_snapshot_inside_a_group_does_not_stop_retention),
        TEST(the_log_is_not_cut_at_a_damaged_snapshot),
        TEST(held_entries_stay_with_the_state_before_them),
        TEST(nothing_behind_the_image_is_dropped),
        TEST(a_bound_on_bytes_is_kept),
        TEST(a_store_trims_by_itself),
        TEST(dropped_entries_are_not_read_from_memory),
        TEST(a_store_drops_what_stayed_in_slots),
        TEST(a_long_group_does_not_stop_retention),
        TEST(steady_writes_are_archived_once_a_delay),
        TEST(the_archive_is_told_what_whole_runs_come_to),
        TEST(what_is_noted_has_a_bound_and_the_rest_is_looked_at),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
