/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "agent/stream/output_reader.h"
#include "support/posix_world.h"

#define LINE "2026-12-18T15:04:01.000000001+00:00 stdout F "

struct rig {
    struct posix_world world;
    struct env_worker *worker;
    char dir[64];
    struct output_reader *reader;
    struct buffer text;
    int count; /* Bytes of text, to wait for. */
    int ended;
    enum err result;
    bool is_holding; /* Do not ask on. */
    bool is_ending;  /* Destroy the reader in its callback. */
};

static void on_text(void *data, struct bytes text)
{
    struct rig *rig = data;

    assert_true(text.size > 0);
    assert_int_equal(buffer_append(&rig->text, text.base, text.size), ERR_OK);
    rig->count += (int)text.size;
    if (!rig->is_holding) {
        output_reader_next(rig->reader);
    }
    if (rig->is_ending) {
        output_reader_destroy(&rig->reader);
    }
}

static void on_ended(void *data, const struct error *error)
{
    struct rig *rig = data;

    rig->result = error == NULL ? ERR_OK : error->code;
    rig->ended++;
}

static const struct output_reader_hooks hooks = {.on_text = on_text, .on_ended = on_ended};

static void rig_init(struct rig *rig)
{
    memset(rig, 0, sizeof *rig);
    snprintf(rig->dir, sizeof rig->dir, "/tmp/output-reader-XXXXXX");
    assert_non_null(mkdtemp(rig->dir));
    posix_world_init(&rig->world);
    buffer_init(&rig->text, 64 << 20);
    assert_int_equal(env_worker_create(rig->world.env, "test", &rig->worker), ERR_OK);
}

static void rig_deinit(struct rig *rig)
{
    char command[96];

    output_reader_destroy(&rig->reader);
    env_worker_destroy(&rig->worker);
    buffer_deinit(&rig->text);
    posix_world_deinit(&rig->world);
    snprintf(command, sizeof command, "rm -rf %s", rig->dir);
    assert_int_equal(system(command), 0);
}

static void append(struct rig *rig, const char *name, const char *text)
{
    char path[128];
    FILE *file;

    snprintf(path, sizeof path, "%s/%s", rig->dir, name);
    file = fopen(path, "a");
    assert_non_null(file);
    assert_true(fputs(text, file) >= 0);
    assert_int_equal(fclose(file), 0);
}

static void move_file(struct rig *rig, const char *from, const char *to)
{
    char paths[2][128];

    snprintf(paths[0], sizeof paths[0], "%s/%s", rig->dir, from);
    snprintf(paths[1], sizeof paths[1], "%s/%s", rig->dir, to);
    assert_int_equal(rename(paths[0], paths[1]), 0);
}

static enum err begin(struct rig *rig, uint32_t attempt, int64_t tail, bool is_following)
{
    struct output_reader_options options = {.env = rig->world.env,
        .worker = rig->worker,
        .folder = rig->dir,
        .attempt = attempt,
        .has_tail = tail >= 0,
        .tail_lines = (uint64_t)tail,
        .is_following = is_following,
        .hooks = &hooks,
        .data = rig};

    output_reader_destroy(&rig->reader);
    buffer_clear(&rig->text);
    rig->ended = 0;
    rig->count = 0;
    return output_reader_create(&options, &rig->reader);
}

static void assert_read(struct rig *rig, uint32_t attempt, int64_t tail, const char *expected)
{
    assert_int_equal(begin(rig, attempt, tail, false), ERR_OK);
    posix_world_run_until(&rig->world, &rig->ended, 1);
    assert_int_equal(rig->result, ERR_OK);
    assert_int_equal(rig->text.size, strlen(expected));
    assert_memory_equal(rig->text.base, expected, strlen(expected));
}

static void all_files_of_an_attempt_are_read_in_their_order(void **cmocka_state)
{
    struct rig rig;
    (void)cmocka_state;

    rig_init(&rig);
    append(&rig, "0.log", LINE "other attempt\n");
    append(&rig, "1.log", LINE "five\n");
    append(&rig, "1.log.20260102-000000", LINE "three\n" LINE "four\n");
    append(&rig, "1.log.20260101-000000", LINE "one\n" LINE "two\n");
    append(&rig, "11.log", LINE "and another\n");
    assert_read(&rig, 1, -1, "one\ntwo\nthree\nfour\nfive\n");
    assert_read(&rig, 1, 1, "five\n");
    assert_read(&rig, 1, 3, "three\nfour\nfive\n");
    assert_read(&rig, 1, 4, "two\nthree\nfour\nfive\n");
    assert_read(&rig, 1, 9, "one\ntwo\nthree\nfour\nfive\n");
    assert_read(&rig, 0, 0, "");
    rig_deinit(&rig);
}

static void what_is_written_later_follows_over_a_rotation(void **cmocka_state)
{
    struct rig rig;
    (void)cmocka_state;

    rig_init(&rig);
    append(&rig, "0.log", LINE "1\n" LINE "2\n");
    assert_int_equal(begin(&rig, 0, 1, true), ERR_OK);
    posix_world_run_until(&rig.world, &rig.count, 2);
    append(&rig, "0.log", LINE "3\n" LINE "4 is writ");
    posix_world_run_until(&rig.world, &rig.count, 4);
    append(&rig, "0.log", "ten\n");
    posix_world_run_until(&rig.world, &rig.count, 17);
    move_file(&rig, "0.log", "0.log.20260101-000000");
    posix_world_run_for(&rig.world, 5);
    append(&rig, "0.log.20260101-000000", LINE "5\n"); /* conmon has not noticed yet. */
    append(&rig, "0.log", LINE "6\n");
    posix_world_run_until(&rig.world, &rig.count, 21);
    assert_int_equal(rig.ended, 0);
    append(&rig, "0.log", LINE "7\n");
    output_reader_finish(rig.reader);
    posix_world_run_until(&rig.world, &rig.ended, 1);
    assert_int_equal(rig.result, ERR_OK);
    assert_memory_equal(rig.text.base, "2\n3\n4 is written\n5\n6\n7\n", 23);
    rig_deinit(&rig);
}

static void a_reader_waits_until_it_is_asked_on(void **cmocka_state)
{
    struct rig rig;
    int first;
    (void)cmocka_state;

    rig_init(&rig);
    for (int i = 0; i < 3000; i++) {
        append(&rig, "0.log", LINE "0123456789012345678901234567890123456789\n");
    }
    rig.is_holding = true;
    assert_int_equal(begin(&rig, 0, -1, false), ERR_OK);
    posix_world_run_until(&rig.world, &rig.count, 1);
    first = rig.count;
    posix_world_run_for(&rig.world, 5);
    assert_int_equal(rig.count, first);
    rig.is_holding = false;
    output_reader_next(rig.reader);
    posix_world_run_until(&rig.world, &rig.ended, 1);
    assert_int_equal(rig.count, 3000 * 41);
    rig_deinit(&rig);
}

static void a_tail_omits_lines_that_are_written_during_the_read(void **cmocka_state)
{
    struct rig rig;
    (void)cmocka_state;

    rig_init(&rig);
    append(&rig, "0.log", LINE "1\n2026-12-18T15:04:01Z stdout P 2\n" LINE "b\n" LINE "3\n");
    rig.is_holding = true;
    assert_int_equal(begin(&rig, 0, 2, false), ERR_OK);
    posix_world_run_until(&rig.world, &rig.count, 1);
    append(&rig, "0.log", LINE "4\n");
    rig.is_holding = false;
    output_reader_next(rig.reader);
    posix_world_run_until(&rig.world, &rig.ended, 1);
    assert_int_equal(rig.result, ERR_OK);
    assert_int_equal(rig.text.size, 5);
    assert_memory_equal(rig.text.base, "2b\n3\n", 5);
    rig_deinit(&rig);
}

static void a_reader_may_go_in_its_callback(void **cmocka_state)
{
    struct rig rig;
    (void)cmocka_state;

    rig_init(&rig);
    append(&rig, "0.log", LINE "1\n");
    rig.is_ending = true;
    for (int i = 0; i < 2; i++) {
        rig.is_holding = i == 1;
        assert_int_equal(begin(&rig, 0, -1, true), ERR_OK);
        posix_world_run_until(&rig.world, &rig.count, 2);
        assert_null(rig.reader);
    }
    rig_deinit(&rig);
}

static void missing_output_is_told(void **cmocka_state)
{
    struct rig rig;
    (void)cmocka_state;

    rig_init(&rig);
    append(&rig, "1.log", LINE "1\n");
    assert_int_equal(begin(&rig, 0, -1, false), ERR_OK);
    posix_world_run_until(&rig.world, &rig.ended, 1);
    assert_int_equal(rig.result, ERR_NOT_FOUND);
    rig_deinit(&rig);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(all_files_of_an_attempt_are_read_in_their_order),
        cmocka_unit_test(what_is_written_later_follows_over_a_rotation),
        cmocka_unit_test(a_reader_waits_until_it_is_asked_on),
        cmocka_unit_test(a_tail_omits_lines_that_are_written_during_the_read),
        cmocka_unit_test(a_reader_may_go_in_its_callback),
        cmocka_unit_test(missing_output_is_told),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
