/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/env_sim.h"

enum { RECORD = 3000, RECORDS = 40, CRASHES = 1000 };

struct machine {
    struct env_sim *sim;
    struct env_sim_host *host;
    struct env *env;
    struct env_file *file;
};

struct making {
    struct machine *machine;
    struct env_job job;
};

static void machine_init(struct machine *machine, uint64_t seed)
{
    *machine = (struct machine){0};
    assert_int_equal(env_sim_create(seed, &machine->sim), ERR_OK);
    machine->host = env_sim_host_create(machine->sim, "a");
    machine->env = env_sim_host_env(machine->host);
}

static void machine_deinit(struct machine *machine)
{
    env_file_close(&machine->file);
    env_sim_destroy(&machine->sim);
}

static void machine_lose_power(struct machine *machine)
{
    env_sim_host_crash(machine->host, ENV_SIM_POWER_LOST);
    env_file_close(&machine->file);
    machine->env = env_sim_host_reboot(machine->host);
}

static enum err open_file(struct machine *machine, const char *path, unsigned flags)
{
    return env_file_open(machine->env, path, flags, &machine->file, NULL);
}

static enum err write_text(struct machine *machine, uint64_t offset, const char *text)
{
    struct bytes parts[] = {bytes_of(text, 1), bytes_of(text + 1, strlen(text) - 1)};

    return env_file_write(machine->file, offset, parts, 2);
}

static void assert_content(struct machine *machine, const char *expected)
{
    char got[100] = {0};
    size_t size;

    assert_int_equal(env_file_read(machine->file, 0, got, sizeof got - 1, &size), ERR_OK);
    assert_int_equal(size, strlen(expected));
    assert_string_equal(got, expected);
}

/* -- Power cuts ------------------------------------------------------------------------------ */

struct record {
    struct env_job job;
    struct machine *machine;
    int number;
    int *acknowledged;
    uint8_t bytes[RECORD];
};

static void run_record(struct env_job *job)
{
    struct record *record = LIST_ITEM(job, struct record, job);
    struct bytes part = bytes_of(record->bytes, RECORD);
    uint64_t offset = (uint64_t)record->number * RECORD;

    assert_int_equal(env_file_write(record->machine->file, offset, &part, 1), ERR_OK);
    assert_int_equal(env_file_sync(record->machine->file), ERR_OK);
}

static void on_record_done(struct env_job *job)
{
    struct record *record = LIST_ITEM(job, struct record, job);

    assert_int_equal(*record->acknowledged, record->number);
    ++*record->acknowledged;
}

/* Bytes of a record after the power cut that are those written. */
static int count_kept(struct machine *machine, int number)
{
    uint8_t got[RECORD];
    size_t size;
    int kept = 0;

    assert_int_equal(
        env_file_read(machine->file, (uint64_t)number * RECORD, got, RECORD, &size), ERR_OK);
    if (size > 0 && got[0] == number + 1 && memcmp(got, got + 1, size - 1) == 0) {
        return (int)size;
    }
    for (size_t i = 0; i < size; i++) {
        kept += got[i] == number + 1;
        assert_true(got[i] == number + 1 || got[i] == 0);
    }
    return kept;
}

static void what_was_synced_survives_a_thousand_power_cuts_and_the_rest_is_torn(void **cmocka_state)
{
    static struct record records[RECORDS];
    int torn = 0;
    int whole = 0;
    int lost = 0;

    (void)cmocka_state;
    for (uint64_t seed = 0; seed < CRASHES; seed++) {
        struct machine machine;
        struct env_worker *worker;
        int acknowledged = 0;

        machine_init(&machine, seed);
        assert_int_equal(open_file(&machine, "journal", ENV_FILE_CREATE), ERR_OK);
        assert_int_equal(env_file_allocate(machine.file, RECORDS * RECORD), ERR_OK);
        assert_int_equal(env_dir_sync(machine.env, "."), ERR_OK);
        assert_int_equal(env_worker_create(machine.env, "journal", &worker), ERR_OK);
        for (int i = 0; i < RECORDS; i++) {
            records[i] = (struct record){.job = {.run = run_record, .on_done = on_record_done},
                .machine = &machine,
                .number = i,
                .acknowledged = &acknowledged};
            memset(records[i].bytes, i + 1, RECORD);
            env_worker_submit(worker, &records[i].job);
        }
        env_sim_run_until(machine.sim, env_sim_random(machine.sim, 7 * ENV_SIM_MS));
        machine_lose_power(&machine);
        env_worker_destroy(&worker);
        assert_int_equal(open_file(&machine, "journal", 0), ERR_OK);
        for (int i = 0; i < RECORDS; i++) {
            int kept = count_kept(&machine, i);

            if (i < acknowledged) {
                assert_int_equal(kept, RECORD);
            } else if (i > acknowledged) {
                assert_int_equal(kept, 0);
            } else {
                lost += kept == 0;
                whole += kept == RECORD;
                torn += kept != 0 && kept != RECORD;
            }
        }
        machine_deinit(&machine);
    }
    assert_true(lost > CRASHES / 10);
    assert_true(whole > CRASHES / 10);
    assert_true(torn > CRASHES / 10);
}

static void a_killed_process_loses_nothing_it_wrote(void **cmocka_state)
{
    struct machine machine;

    (void)cmocka_state;
    machine_init(&machine, 1);
    assert_int_equal(open_file(&machine, "f", ENV_FILE_CREATE), ERR_OK);
    assert_int_equal(write_text(&machine, 0, "kept"), ERR_OK);
    assert_int_equal(env_sim_host_disk_unsynced(machine.host), 2);
    env_sim_host_crash(machine.host, ENV_SIM_KILLED);
    env_file_close(&machine.file);
    machine.env = env_sim_host_reboot(machine.host);
    assert_int_equal(open_file(&machine, "f", 0), ERR_OK);
    assert_content(&machine, "kept");
    machine_deinit(&machine);
}

static void a_lying_disk_loses_what_was_synced(void **cmocka_state)
{
    int lost = 0;

    (void)cmocka_state;
    for (uint64_t seed = 0; seed < 100; seed++) {
        struct machine machine;
        uint64_t size;

        machine_init(&machine, seed);
        assert_int_equal(open_file(&machine, "f", ENV_FILE_CREATE), ERR_OK);
        assert_int_equal(env_dir_sync(machine.env, "."), ERR_OK);
        env_sim_host_set_disk(machine.host, &(struct env_sim_disk_options){.is_lying = true});
        assert_int_equal(write_text(&machine, 0, "gone"), ERR_OK);
        assert_int_equal(env_file_sync(machine.file), ERR_OK);
        machine_lose_power(&machine);
        assert_int_equal(open_file(&machine, "f", 0), ERR_OK);
        assert_int_equal(env_file_size(machine.file, &size), ERR_OK);
        lost += size == 0;
        machine_deinit(&machine);
    }
    assert_in_range(lost, 10, 90);
}

/* -- Names ----------------------------------------------------------------------------------- */

static void unsynced_names_may_vanish_and_a_rename_is_whole_or_not(void **cmocka_state)
{
    int vanished = 0;
    int renamed = 0;

    (void)cmocka_state;
    for (uint64_t seed = 0; seed < 200; seed++) {
        struct machine machine;
        bool has_new;
        bool has_old;

        machine_init(&machine, seed);
        assert_int_equal(env_dir_make(machine.env, "d"), ERR_OK);
        assert_int_equal(env_dir_sync(machine.env, "."), ERR_OK);
        assert_int_equal(open_file(&machine, "d/old", ENV_FILE_CREATE), ERR_OK);
        assert_int_equal(write_text(&machine, 0, "text"), ERR_OK);
        assert_int_equal(env_file_sync(machine.file), ERR_OK);
        assert_int_equal(env_dir_sync(machine.env, "d"), ERR_OK);
        env_file_close(&machine.file);
        assert_int_equal(env_path_rename(machine.env, "d/old", "d/new"), ERR_OK);
        assert_int_equal(open_file(&machine, "d/another", ENV_FILE_CREATE), ERR_OK);
        machine_lose_power(&machine);
        has_new = open_file(&machine, "d/new", 0) == ERR_OK;
        if (has_new) {
            assert_content(&machine, "text");
            env_file_close(&machine.file);
        }
        has_old = open_file(&machine, "d/old", 0) == ERR_OK;
        if (has_old) {
            assert_content(&machine, "text");
            env_file_close(&machine.file);
        }
        assert_true(has_old != has_new);
        renamed += has_new;
        vanished += open_file(&machine, "d/another", 0) == ERR_NOT_FOUND;
        machine_deinit(&machine);
    }
    assert_in_range(renamed, 40, 160);
    assert_in_range(vanished, 40, 199);
}

/* A file that gets its name when it is whole. */
static void make_whole(struct env_job *job)
{
    struct machine *machine = LIST_ITEM(job, struct making, job)->machine;

    assert_int_equal(open_file(machine, "new", ENV_FILE_CREATE), ERR_OK);
    assert_int_equal(write_text(machine, 0, "text"), ERR_OK);
    assert_int_equal(env_file_sync(machine->file), ERR_OK);
    env_file_close(&machine->file);
    assert_int_equal(env_path_rename(machine->env, "new", "whole"), ERR_OK);
}

static void never_done(struct env_job *job)
{
    (void)job;
    fail();
}

static void what_a_job_does_behind_a_sync_never_comes_before_it(void **cmocka_state)
{
    (void)cmocka_state;
    for (uint64_t seed = 0; seed < 200; seed++) {
        struct machine machine;
        struct making making = {
            .machine = &machine, .job = {.run = make_whole, .on_done = never_done}};
        struct env_worker *worker;

        machine_init(&machine, seed);
        assert_int_equal(env_worker_create(machine.env, "maker", &worker), ERR_OK);
        env_worker_submit(worker, &making.job);
        env_sim_run_until(machine.sim, ENV_SIM_MS / 20); /* It takes twice that at least. */
        machine_lose_power(&machine);
        env_worker_destroy(&worker);
        assert_int_equal(open_file(&machine, "whole", 0), ERR_NOT_FOUND);
        machine_deinit(&machine);
    }
}

static void collect_name(void *data, const char *name)
{
    char *names = data;

    strcat(names, name);
    strcat(names, " ");
}

static void folders_behave_like_folders(void **cmocka_state)
{
    struct machine machine;
    struct error error = {0};
    char names[100] = "";

    (void)cmocka_state;
    machine_init(&machine, 1);
    assert_int_equal(env_dir_make(machine.env, "d"), ERR_OK);
    assert_int_equal(env_dir_make(machine.env, "d"), ERR_EXISTS);
    assert_int_equal(env_dir_make(machine.env, "missing/d"), ERR_NOT_FOUND);
    assert_int_equal(open_file(&machine, "d", 0), ERR_INVALID);
    assert_int_equal(env_file_open(machine.env, "d/none", 0, &machine.file, &error), ERR_NOT_FOUND);
    assert_non_null(strstr(error.text, "d/none"));
    for (const char *const *name = (const char *const[]){"d/c", "d/a", "d/b", NULL}; *name != NULL;
         name++) {
        assert_int_equal(open_file(&machine, *name, ENV_FILE_CREATE | ENV_FILE_EXCLUSIVE), ERR_OK);
        env_file_close(&machine.file);
        assert_int_equal(
            open_file(&machine, *name, ENV_FILE_CREATE | ENV_FILE_EXCLUSIVE), ERR_EXISTS);
    }
    assert_int_equal(env_dir_list(machine.env, "d", collect_name, names), ERR_OK);
    assert_string_equal(names, "a b c ");
    assert_int_equal(env_path_remove(machine.env, "d"), ERR_IO);
    assert_int_equal(env_path_rename(machine.env, "d/a", "d/b"), ERR_OK);
    assert_int_equal(env_path_remove(machine.env, "d/b"), ERR_OK);
    assert_int_equal(env_path_remove(machine.env, "d/b"), ERR_NOT_FOUND);
    assert_int_equal(env_path_remove(machine.env, "d/c"), ERR_OK);
    assert_int_equal(env_path_remove(machine.env, "d"), ERR_OK);
    assert_int_equal(env_dir_list(machine.env, "d", collect_name, names), ERR_NOT_FOUND);
    assert_int_equal(env_dir_sync(machine.env, "d"), ERR_NOT_FOUND);
    machine_deinit(&machine);
}

static void a_removed_file_lives_as_long_as_it_is_open(void **cmocka_state)
{
    struct machine machine;

    (void)cmocka_state;
    machine_init(&machine, 1);
    assert_int_equal(open_file(&machine, "f", ENV_FILE_CREATE), ERR_OK);
    assert_int_equal(env_path_remove(machine.env, "f"), ERR_OK);
    assert_int_equal(env_dir_sync(machine.env, "."), ERR_OK);
    assert_int_equal(write_text(&machine, 0, "still"), ERR_OK);
    assert_content(&machine, "still");
    assert_int_equal(env_sim_host_disk_used(machine.host), 5);
    env_file_close(&machine.file);
    assert_int_equal(env_sim_host_disk_used(machine.host), 0);
    machine_deinit(&machine);
}

/* -- Errors ---------------------------------------------------------------------------------- */

static void a_full_disk_refuses_growth_only(void **cmocka_state)
{
    struct machine machine;

    (void)cmocka_state;
    machine_init(&machine, 1);
    env_sim_host_set_disk(machine.host, &(struct env_sim_disk_options){.capacity = 1000});
    assert_int_equal(open_file(&machine, "f", ENV_FILE_CREATE), ERR_OK);
    assert_int_equal(env_file_allocate(machine.file, 1001), ERR_NO_SPACE);
    assert_int_equal(env_path_check_room(machine.env, "f", 1000, NULL), ERR_OK);
    assert_int_equal(env_path_check_room(machine.env, "f", 1001, NULL), ERR_NO_SPACE);
    assert_int_equal(env_file_allocate(machine.file, 1000), ERR_OK);
    assert_int_equal(write_text(&machine, 996, "text"), ERR_OK);
    assert_int_equal(write_text(&machine, 997, "text"), ERR_NO_SPACE);
    assert_int_equal(env_file_truncate(machine.file, 10), ERR_OK);
    assert_int_equal(write_text(&machine, 990, "text"), ERR_OK);
    machine_deinit(&machine);
}

static void the_nth_write_and_sync_fail(void **cmocka_state)
{
    struct machine machine;

    (void)cmocka_state;
    machine_init(&machine, 1);
    assert_int_equal(open_file(&machine, "f", ENV_FILE_CREATE), ERR_OK);
    env_sim_host_fail_write(machine.host, 2);
    env_sim_host_fail_sync(machine.host, 1);
    assert_int_equal(write_text(&machine, 0, "text"), ERR_OK);
    assert_int_equal(write_text(&machine, 0, "text"), ERR_IO);
    assert_int_equal(write_text(&machine, 0, "text"), ERR_OK);
    assert_int_equal(env_file_sync(machine.file), ERR_IO);
    assert_int_equal(env_file_sync(machine.file), ERR_OK);
    assert_int_equal(env_sim_host_disk_writes(machine.host), 3);
    assert_int_equal(env_sim_host_disk_syncs(machine.host), 2);
    machine_deinit(&machine);
}

static void a_failed_sync_is_not_made_good_by_the_next(void **cmocka_state)
{
    int lost = 0;

    (void)cmocka_state;
    for (uint64_t seed = 0; seed < 100; seed++) {
        struct machine machine;
        uint64_t size;

        machine_init(&machine, seed);
        assert_int_equal(open_file(&machine, "f", ENV_FILE_CREATE), ERR_OK);
        assert_int_equal(env_dir_sync(machine.env, "."), ERR_OK);
        assert_int_equal(write_text(&machine, 0, "text"), ERR_OK);
        env_sim_host_fail_sync(machine.host, 1);
        assert_int_equal(env_file_sync(machine.file), ERR_IO);
        assert_int_equal(env_file_sync(machine.file), ERR_OK);
        assert_content(&machine, "text");
        machine_lose_power(&machine);
        assert_int_equal(open_file(&machine, "f", 0), ERR_OK);
        assert_int_equal(env_file_size(machine.file, &size), ERR_OK);
        lost += size < 4;
        machine_deinit(&machine);
    }
    assert_in_range(lost, 20, 95);
}

static void a_lock_excludes_and_rot_shows(void **cmocka_state)
{
    struct machine machine;
    struct env_file *second = NULL;

    (void)cmocka_state;
    machine_init(&machine, 1);
    assert_int_equal(open_file(&machine, "f", ENV_FILE_CREATE | ENV_FILE_LOCK), ERR_OK);
    assert_int_equal(env_file_open(machine.env, "f", ENV_FILE_LOCK, &second, NULL), ERR_BUSY);
    assert_int_equal(write_text(&machine, 0, "abc"), ERR_OK);
    assert_int_equal(env_file_sync(machine.file), ERR_OK);
    assert_int_equal(env_sim_host_disk_rot(machine.host, "f", 1), ERR_OK);
    assert_int_equal(env_sim_host_disk_rot(machine.host, "f", 3), ERR_NOT_FOUND);
    assert_content(&machine, "a\"c");
    env_file_close(&machine.file);
    assert_int_equal(
        env_file_open(machine.env, "f", ENV_FILE_LOCK | ENV_FILE_READ_ONLY, &machine.file, NULL),
        ERR_OK);
    assert_int_equal(write_text(&machine, 0, "abc"), ERR_IO);
    assert_int_equal(
        env_file_open(machine.env, "f", ENV_FILE_LOCK_SHARED, &second, NULL), ERR_BUSY);
    env_file_close(&machine.file);
    assert_int_equal(open_file(&machine, "f", ENV_FILE_LOCK_SHARED), ERR_OK);
    assert_int_equal(env_file_open(machine.env, "f", ENV_FILE_LOCK_SHARED, &second, NULL), ERR_OK);
    env_file_close(&second);
    assert_int_equal(env_file_open(machine.env, "f", ENV_FILE_LOCK, &second, NULL), ERR_BUSY);
    machine_deinit(&machine);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_was_synced_survives_a_thousand_power_cuts_and_the_rest_is_torn),
        cmocka_unit_test(a_killed_process_loses_nothing_it_wrote),
        cmocka_unit_test(a_lying_disk_loses_what_was_synced),
        cmocka_unit_test(unsynced_names_may_vanish_and_a_rename_is_whole_or_not),
        cmocka_unit_test(what_a_job_does_behind_a_sync_never_comes_before_it),
        cmocka_unit_test(folders_behave_like_folders),
        cmocka_unit_test(a_removed_file_lives_as_long_as_it_is_open),
        cmocka_unit_test(a_full_disk_refuses_growth_only),
        cmocka_unit_test(the_nth_write_and_sync_fail),
        cmocka_unit_test(a_failed_sync_is_not_made_good_by_the_next),
        cmocka_unit_test(a_lock_excludes_and_rot_shows),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
