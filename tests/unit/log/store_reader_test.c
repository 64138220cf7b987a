/* SPDX-License-Identifier: Apache-2.0 */
#include "log/store.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/auto.h"
#include "base/gate.h"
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

/* `run` holds the entries from `index` on, `count` of them, of `term`. */
static void assert_run(const struct run *run, uint64_t index, uint32_t count, uint64_t term)
{
    assert_non_null(run);
    assert_true(run_first_index(run) == index);
    assert_int_equal(run_count(run), count);
    for (uint32_t i = 0; i < count; i++) {
        struct entry entry;

        run_entry(run, i, &entry);
        assert_true(store_rig_is_entry(&entry, index + i, term));
    }
}

static void entries_are_read_from_memory_and_from_the_archive(void **cmocka_state)
{
    struct store_rig *rig = *cmocka_state;

    store_rig_open(rig);
    store_rig_write(rig, 1, 1, 60, 100);
    store_rig_write(rig, 61, 1, 40, 100);
    store_rig_archive(rig, 60);
    for (int round = 0; round < 2; round++) {
        struct run *run = NULL;

        assert_int_equal(store_rig_read(rig, 1, 10, 1u << 20, &run), ERR_OK);
        assert_run(run, 1, 10, 1);
        run_unref(&run);
        assert_int_equal(store_rig_read(rig, 55, 1000, 1u << 20, &run), ERR_OK);
        assert_run(run, 55, 6, 1);
        run_unref(&run);
        assert_int_equal(store_rig_read(rig, 100, 10, 1u << 20, &run), ERR_OK);
        assert_run(run, 100, 1, 1);
        run_unref(&run);
        assert_int_equal(store_rig_read(rig, 101, 10, 1u << 20, &run), ERR_NOT_FOUND);
        assert_null(run);
        assert_int_equal(store_rig_read(rig, 0, 10, 1u << 20, &run), ERR_GONE);
        store_rig_open(rig);
    }
}

static void a_read_keeps_to_its_size_but_gives_one_entry(void **cmocka_state)
{
    struct store_rig *rig = *cmocka_state;
    struct run *run = NULL;

    store_rig_open(rig);
    store_rig_write(rig, 1, 1, 20, 1000);
    for (int round = 0; round < 2; round++) {
        assert_int_equal(store_rig_read(rig, 3, 20, 5000, &run), ERR_OK);
        assert_true(run_count(run) >= 3 && run_count(run) <= 4);
        assert_true(run_packed(run, 0, run_count(run)).size <= 5000);
        run_unref(&run);
        assert_int_equal(store_rig_read(rig, 3, 20, 1, &run), ERR_OK);
        assert_run(run, 3, 1, 1);
        run_unref(&run);
        store_rig_archive(rig, 20);
        store_rig_open(rig);
    }
}

struct two {
    struct store_write writes[2];
    int answers;
};

static struct two two;

static void on_written(struct store_write *write, enum err result)
{
    (void)write;
    assert_int_equal(result, ERR_OK);
    two.answers++;
}

static void what_waits_to_be_written_is_found_without_what_it_replaces(void **cmocka_state)
{
    struct store_rig *rig = *cmocka_state;
    AUTO(run_unref) struct run *first = store_rig_run(11, 1, 10, 100);
    AUTO(run_unref) struct run *second = store_rig_run(8, 2, 5, 100);
    const struct {
        uint64_t index;
        uint64_t run_first;
        uint32_t run_count;
        uint64_t term;
    } cases[] = {{5, 1, 7, 1}, {7, 1, 7, 1}, {8, 8, 5, 2}, {12, 8, 5, 2}};

    store_rig_open(rig);
    store_rig_write(rig, 1, 1, 10, 100);
    two = (struct two){.writes = {{.run = first, .on_written = on_written},
                           {.run = second, .on_written = on_written}}};
    store_write(rig->store, &two.writes[0]);
    store_write(rig->store, &two.writes[1]);
    for (int round = 0; round < 2; round++) {
        uint32_t position = 0;

        for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
            AUTO(run_unref) struct run *run = store_find(rig->store, cases[i].index, &position);

            assert_run(run, cases[i].run_first, cases[i].run_count, cases[i].term);
            assert_true(position == cases[i].index - cases[i].run_first);
        }
        assert_null(store_find(rig->store, 13, &position));
        posix_world_run_until(&rig->world, &two.answers, 2);
    }
}

struct count_job {
    struct store_job job;
    int answers;
    enum err result;
    struct archive_stat stat;
};

static enum err get_stat(
    struct store_job *job, const struct archive_ops *ops, struct archive *archive)
{
    return ops->stat(archive, &LIST_ITEM(job, struct count_job, job)->stat);
}

static void on_stat(struct store_job *job, enum err result)
{
    struct count_job *count = LIST_ITEM(job, struct count_job, job);

    count->answers++;
    count->result = result;
}

static void a_job_gets_the_archive(void **cmocka_state)
{
    struct store_rig *rig = *cmocka_state;

    store_rig_open(rig);
    store_rig_write(rig, 1, 1, 10, 100);
    store_rig_archive(rig, 10);
    for (int is_writer = 0; is_writer < 2; is_writer++) {
        struct count_job count = {.job = {.run = get_stat, .on_done = on_stat}};

        store_submit(rig->store, &count.job, is_writer == 1);
        posix_world_run_until(&rig->world, &count.answers, 1);
        assert_int_equal(count.result, ERR_OK);
        assert_true(count.stat.index_last == 10);
    }
}

struct study {
    struct store_job job;
    struct gate *gate; /* That it waits at; NULL: none. */
    bool is_done;
};

static enum err study(struct store_job *job, const struct archive_ops *ops, struct archive *archive)
{
    struct gate *gate = LIST_ITEM(job, struct study, job)->gate;

    (void)ops;
    (void)archive;
    if (gate != NULL) {
        gate_enter(gate);
        gate_leave(gate);
    }
    return ERR_OK;
}

static void on_studied(struct store_job *job, enum err result)
{
    assert_int_equal(result, ERR_OK);
    LIST_ITEM(job, struct study, job)->is_done = true;
}

static void no_study_waits_behind_a_long_one_while_a_worker_is_free(void **cmocka_state)
{
    struct study slow = {.job = {.run = study, .on_done = on_studied}};
    struct store_rig rig;

    (void)cmocka_state;
    store_rig_init(&rig);
    store_rig_open(&rig);
    assert_int_equal(gate_create(&slow.gate), ERR_OK);
    gate_close(slow.gate);
    store_study(rig.store, &slow.job);
    for (unsigned i = 0; i < 2 * STORE_STUDIES_MAX; i++) {
        struct study quick = {.job = {.run = study, .on_done = on_studied}};

        store_study(rig.store, &quick.job);
        while (!quick.is_done) {
            posix_world_run_for(&rig.world, 1);
        }
    }
    assert_false(slow.is_done);
    gate_open(slow.gate);
    while (!slow.is_done) {
        posix_world_run_for(&rig.world, 1);
    }
    gate_destroy(&slow.gate);
    store_rig_deinit(&rig);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_study_waits_behind_a_long_one_while_a_worker_is_free),
        TEST(entries_are_read_from_memory_and_from_the_archive),
        TEST(a_read_keeps_to_its_size_but_gives_one_entry),
        TEST(what_waits_to_be_written_is_found_without_what_it_replaces),
        TEST(a_job_gets_the_archive),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
