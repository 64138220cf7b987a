/* SPDX-License-Identifier: Apache-2.0 */
#include "log/archive_lmdb_env.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <sched.h>
#include <signal.h>
#include <sys/mount.h>
#include <sys/resource.h>

#include <cmocka.h>

#include "base/auto.h"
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

static void a_full_map_grows_by_itself(void **cmocka_state)
{
    struct archive_rig *rig = *cmocka_state;
    uint64_t count = 0;

    archive_lmdb_ops.close(&rig->archive);
    rig->map_size = 256u << 10;
    assert_int_equal(archive_rig_open(rig), ERR_OK);
    for (int i = 0; i < 20; i++) {
        assert_int_equal(archive_rig_append(rig, 300, 1000), ERR_OK);
    }
    assert_int_equal(archive_rig_check(rig, 1, UINT64_MAX, &count), ERR_OK);
    assert_true(count == 6000);
    assert_int_equal(archive_rig_image(rig, 6000, 8u << 20, false), ERR_OK);
    assert_int_equal(archive_rig_open(rig), ERR_OK);
    assert_int_equal(archive_rig_check(rig, 1, UINT64_MAX, &count), ERR_OK);
    assert_true(count == 6000);
}

struct reading {
    struct env_job job;
    struct archive_rig *rig;
    int answers;
    uint64_t last;
    bool is_over;
};

static void read_all(struct env_job *job)
{
    struct reading *reading = LIST_ITEM(job, struct reading, job);
    uint64_t count = 0;

    assert_int_equal(archive_rig_check(reading->rig, 1, UINT64_MAX, &count), ERR_OK);
    assert_true(count >= reading->last);
    reading->last = count;
}

static void read_again(struct env_job *job)
{
    LIST_ITEM(job, struct reading, job)->answers++;
}

static void readers_go_on_while_the_map_grows(void **cmocka_state)
{
    struct archive_rig *rig = *cmocka_state;
    struct env_worker *worker = NULL;
    struct reading reading = {.job = {.run = read_all, .on_done = read_again}, .rig = rig};

    archive_lmdb_ops.close(&rig->archive);
    rig->map_size = 256u << 10;
    assert_int_equal(archive_rig_open(rig), ERR_OK);
    assert_int_equal(env_worker_create(rig->rig.env, "reader", &worker), ERR_OK);
    for (int i = 0; i < 20; i++) {
        env_worker_submit(worker, &reading.job);
        assert_int_equal(archive_rig_append(rig, 300, 1000), ERR_OK);
        posix_world_run_until(&rig->rig.world, &reading.answers, i + 1);
    }
    env_worker_destroy(&worker);
    assert_true(reading.last > 0);
}

static void an_archive_opened_for_reading_shows_what_is_there(void **cmocka_state)
{
    struct archive_rig *rig = *cmocka_state;
    uint64_t count = 0;

    assert_int_equal(archive_rig_append(rig, 70, 100), ERR_OK);
    archive_lmdb_ops.close(&rig->archive);
    assert_int_equal(
        archive_lmdb_ops.open(rig->rig.env, rig->rig.dir, true, &rig->archive, NULL), ERR_OK);
    assert_int_equal(archive_rig_check(rig, 1, UINT64_MAX, &count), ERR_OK);
    assert_true(count == 70);
    assert_int_not_equal(archive_rig_append(rig, 1, 10), ERR_OK);
}

/* -- Formats ----------------------------------------------------------------------------------- */

/* What the first bytes and the size of the state's record are to be. */
struct state_form {
    uint32_t format;
    size_t size;
};

static enum err set_form(struct archive *archive, MDB_txn *txn, void *data)
{
    const struct state_form *form = data;
    uint8_t copy[128] = {0};
    struct bytes content;
    enum err err = archive_meta_get(archive, txn, ARCHIVE_META_STATE, &content);

    if (err == ERR_OK) {
        memcpy(copy, content.base, content.size < form->size ? content.size : form->size);
        bytes_put_u32(copy, form->format);
        err = archive_meta_put(archive, txn, ARCHIVE_META_STATE, bytes_of(copy, form->size));
    }
    return err;
}

static enum err get_form(struct archive *archive, MDB_txn *txn, void *data)
{
    struct state_form *form = data;
    struct bytes content;
    enum err err = archive_meta_get(archive, txn, ARCHIVE_META_STATE, &content);

    if (err == ERR_OK) {
        *form = (struct state_form){.format = bytes_get_u32(content.base), .size = content.size};
    }
    return err;
}

/* docs/internals/formats/archive.md: version 0.1.0 wrote 1 and 2, and must not open what we have
 * written. */
static void an_archive_of_every_format_is_opened_and_goes_on_in_the_newest(void **cmocka_state)
{
    static const struct state_form forms[] = {{1, 120}, {2, 128}, {3, 128}};
    struct archive_rig *rig = *cmocka_state;
    struct state_form form;
    uint64_t count = 0;

    for (size_t i = 0; i < sizeof forms / sizeof forms[0]; i++) {
        assert_int_equal(archive_rig_append(rig, 70, 100), ERR_OK);
        form = forms[i];
        assert_int_equal(archive_lmdb_write(rig->archive, set_form, &form), ERR_OK);
        archive_lmdb_ops.close(&rig->archive);
        assert_int_equal(archive_rig_open(rig), ERR_OK);
        assert_int_equal(archive_rig_check(rig, 1, UINT64_MAX, &count), ERR_OK);
        assert_int_equal(count, rig->mark.index);
        assert_int_equal(archive_rig_append(rig, 1, 100), ERR_OK);
        assert_int_equal(archive_lmdb_read(rig->archive, get_form, &form), ERR_OK);
        assert_int_equal(form.format, 3);
        assert_int_equal(form.size, 128);
    }
}

static void an_archive_of_a_later_format_or_of_another_size_is_not_opened(void **cmocka_state)
{
    static const struct {
        struct state_form form;
        enum err err;
    } cases[] = {{{5, 128}, ERR_VERSION}, {{0, 120}, ERR_VERSION}, {{1, 128}, ERR_CORRUPT},
        {{3, 120}, ERR_CORRUPT}};

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct archive_rig *rig = *cmocka_state;
        struct state_form form = cases[i].form;
        assert_int_equal(archive_rig_append(rig, 7, 100), ERR_OK);
        assert_int_equal(archive_lmdb_write(rig->archive, set_form, &form), ERR_OK);
        archive_lmdb_ops.close(&rig->archive);
        assert_int_equal(archive_rig_open(rig), cases[i].err);
        drop_rig(cmocka_state);
        make_rig(cmocka_state);
    }
}

/* -- Disks ------------------------------------------------------------------------------------- */

/* From here on the rig's folder is a disk of so many KiB; false where nothing may be mounted. */
static bool mount_disk(struct archive_rig *rig, unsigned size_kib)
{
    char options[32];

    archive_lmdb_ops.close(&rig->archive);
    snprintf(options, sizeof options, "size=%uk", size_kib);
    if (unshare(CLONE_NEWNS) != 0 || mount("none", "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0 ||
        mount("disk", rig->rig.dir, "tmpfs", MS_NOSUID | MS_NODEV, options) != 0) {
        return false;
    }
    rig->mark = (struct archive_mark){0};
    assert_int_equal(archive_rig_open(rig), ERR_OK);
    return true;
}

static enum err append_until_it_fails(struct archive_rig *rig)
{
    enum err err = ERR_OK;

    for (int i = 0; i < 10000 && err == ERR_OK; i++) {
        err = archive_rig_append(rig, 16, 1000);
    }
    return err;
}

/* LMDB calls it an I/O error; the disk itself tells. */
static void a_full_disk_refuses_loses_nothing_and_goes_on_when_there_is_space(void **cmocka_state)
{
    struct archive_rig *rig = *cmocka_state;
    uint64_t last;
    uint64_t count = 0;

    if (!mount_disk(rig, 4096)) {
        print_message("not tested: nothing can be mounted here\n");
        skip();
    }
    assert_int_equal(append_until_it_fails(rig), ERR_NO_SPACE);
    last = rig->mark.index;
    assert_true(last > 1000);
    assert_int_equal(archive_rig_append(rig, 16, 1000), ERR_NO_SPACE);
    assert_int_equal(archive_rig_open(rig), ERR_OK);
    assert_int_equal(rig->mark.index, last);
    assert_int_equal(archive_rig_check(rig, 1, UINT64_MAX, &count), ERR_OK);
    assert_int_equal(count, last);
    assert_int_equal(
        mount("disk", rig->rig.dir, "tmpfs", MS_REMOUNT | MS_NOSUID | MS_NODEV, "size=8192k"), 0);
    assert_int_equal(archive_rig_append(rig, 16, 1000), ERR_OK);
    assert_int_equal(archive_rig_check(rig, 1, UINT64_MAX, &count), ERR_OK);
    assert_int_equal(count, last + 16);
    archive_lmdb_ops.close(&rig->archive);
    assert_int_equal(umount(rig->rig.dir), 0);
}

/* The file may not grow, yet the disk has room: that is an error, and none that passes. */
static void a_write_that_falls_short_on_a_disk_with_room_is_an_error(void **cmocka_state)
{
    struct archive_rig *rig = *cmocka_state;
    struct rlimit before;
    struct rlimit limit;
    uint64_t last;
    uint64_t count = 0;
    enum err err;

    assert_int_equal(archive_rig_append(rig, 64, 1000), ERR_OK);
    assert_int_equal(getrlimit(RLIMIT_FSIZE, &before), 0);
    signal(SIGXFSZ, SIG_IGN);
    limit = before;
    limit.rlim_cur = 2u << 20;
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &limit), 0);
    err = append_until_it_fails(rig);
    last = rig->mark.index;
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &before), 0);
    signal(SIGXFSZ, SIG_DFL);
    assert_true(err != ERR_OK && err != ERR_NO_SPACE);
    assert_int_equal(archive_rig_check(rig, 1, UINT64_MAX, &count), ERR_OK);
    assert_int_equal(count, last);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_full_map_grows_by_itself),
        TEST(readers_go_on_while_the_map_grows),
        TEST(an_archive_opened_for_reading_shows_what_is_there),
        TEST(an_archive_of_every_format_is_opened_and_goes_on_in_the_newest),
        TEST(an_archive_of_a_later_format_or_of_another_size_is_not_opened),
        TEST(a_write_that_falls_short_on_a_disk_with_room_is_an_error),
        TEST(a_full_disk_refuses_loses_nothing_and_goes_on_when_there_is_space),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
