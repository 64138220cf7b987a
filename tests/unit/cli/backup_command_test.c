/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <sched.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "support/reckon_rig.h"

static struct reckon_rig rig;

static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    reckon_rig_init(&rig, RECKON);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    reckon_rig_deinit(&rig);
    return 0;
}

#define DATA "--data", rig.servers[1].data

static void a_backup_of_a_live_cluster_begins_a_new_one(void **cmocka_state)
{
    char file[96];
    char *live;

    (void)cmocka_state;
    reckon_rig_start_cluster(&rig, 3);
    for (int i = 0; i < 10; i++) {
        char name[64];
        snprintf(name, sizeof name, "/configmaps/default/n%d", i);
        assert_int_equal(reckon_rig_run(&rig, "object", "put", name, DATA, NULL), 0);
    }
    snprintf(file, sizeof file, "%s/backup", rig.dir);
    assert_int_equal(reckon_rig_run(&rig, "object", "list", "/configmaps", DATA, NULL), 0);
    live = strdup(rig.out);
    assert_int_equal(reckon_rig_run(&rig, "backup", file, "--data", rig.servers[2].data, NULL), 0);
    assert_int_equal(reckon_rig_run(&rig, "backup", file, DATA, NULL), EXIT_CODE_FAILED);

    snprintf(rig.servers[4].address, sizeof rig.servers[4].address, "127.0.0.1:0");
    assert_int_equal(reckon_rig_run(&rig, "restore", file, "--data", rig.servers[4].data,
                         "--advertise", rig.servers[1].address, NULL),
        0);
    assert_int_equal(reckon_rig_run(&rig, "restore", file, "--data", rig.servers[4].data, NULL),
        EXIT_CODE_FAILED);
    assert_non_null(strstr(rig.err, "needs its own directory"));
    for (int i = 1; i <= 3; i++) {
        (void)reckon_rig_stop(&rig, i, SIGKILL);
    }
    assert_int_equal(reckon_rig_start(&rig, 4, NULL, NULL), RECKON_RIG_SERVING);
    reckon_rig_wait(&rig, "", "object", "list", "/configmaps", "--data", rig.servers[4].data, NULL);
    assert_string_equal(rig.out, live);
    free(live);
    assert_int_equal(
        reckon_rig_run(&rig, "object", "put", "/a/b/c", "--data", rig.servers[4].data, NULL), 0);
    assert_int_equal(reckon_rig_run(&rig, "log", "verify", "--data", rig.servers[4].data, NULL), 0);
    /* The former administrator has no say in it. */
    assert_int_equal(reckon_rig_run(&rig, "status", DATA, "--server", rig.servers[4].address, NULL),
        EXIT_CODE_UNREACHED);
    assert_non_null(strstr(rig.err, "certificate verify failed"));
}

/* It would call the other cluster's nodes and metrics, and take today for its own time. */
static void a_backup_of_a_fork_begins_a_fork(void **cmocka_state)
{
    static const char words[] = "a fork of reckon as of revision ";
    char file[96], mark[128];

    (void)cmocka_state;
    snprintf(file, sizeof file, "%s/backup", rig.dir);
    reckon_rig_start_cluster(&rig, 1);
    assert_int_equal(reckon_rig_run(&rig, "object", "put", "/configmaps/default/a", DATA, NULL), 0);
    assert_int_equal(reckon_rig_stop(&rig, 1, SIGTERM), 0);
    assert_int_equal(reckon_rig_run(&rig, "fork", "--from", rig.servers[1].data, "--data",
                         rig.servers[2].data, NULL),
        0);
    assert_int_equal(reckon_rig_start(&rig, 2, NULL, NULL), RECKON_RIG_SERVING);
    assert_int_equal(reckon_rig_run(&rig, "backup", file, "--data", rig.servers[2].data, NULL), 0);
    assert_int_equal(reckon_rig_run(&rig, "restore", file, "--data", rig.servers[3].data, NULL), 0);
    snprintf(mark, sizeof mark, "%s/fork", rig.servers[3].data);
    assert_int_equal(access(mark, R_OK), 0);
    assert_int_equal(reckon_rig_start(&rig, 3, NULL, NULL), RECKON_RIG_SERVING);
    reckon_rig_wait(&rig, words, "status", "--data", rig.servers[3].data, NULL);
}

static void what_is_no_backup_is_refused(void **cmocka_state)
{
    char file[96];
    FILE *out;

    (void)cmocka_state;
    snprintf(file, sizeof file, "%s/no-backup", rig.dir);
    assert_int_equal(reckon_rig_run(&rig, "restore", file, NULL), EXIT_CODE_USAGE);
    assert_int_equal(reckon_rig_run(&rig, "restore", file, "--data", rig.servers[1].data, NULL),
        EXIT_CODE_FAILED);
    out = fopen(file, "w");
    assert_non_null(out);
    for (int i = 0; i < 10000; i++) {
        fputs("this is no archive", out);
    }
    assert_int_equal(fclose(out), 0);
    assert_int_not_equal(
        reckon_rig_run(&rig, "restore", file, "--data", rig.servers[2].data, NULL), 0);
    /* Nothing is left that a server could take for an empty cluster, or that is in the way. */
    for (int i = 1; i <= 2; i++) {
        char half[128];
        snprintf(half, sizeof half, "%s.restoring", rig.servers[i].data);
        assert_int_equal(access(rig.servers[i].data, F_OK), -1);
        assert_int_equal(access(half, F_OK), -1);
    }
}

static long size_of(const char *path)
{
    struct stat status;

    assert_int_equal(stat(path, &status), 0);
    return (long)status.st_size;
}

static void flip_bit(const char *path, long offset)
{
    FILE *file = fopen(path, "r+");
    int byte;

    assert_non_null(file);
    assert_int_equal(fseek(file, offset, offset < 0 ? SEEK_END : SEEK_SET), 0);
    byte = fgetc(file);
    assert_int_not_equal(byte, EOF);
    assert_int_equal(fseek(file, -1, SEEK_CUR), 0);
    assert_int_equal(fputc(byte ^ 4, file), byte ^ 4);
    assert_int_equal(fclose(file), 0);
}

static void one_changed_bit_is_found_and_leaves_nothing(void **cmocka_state)
{
    static const long offsets[] = {9, 5000, 20001, -100, -64, -1};
    char file[96], half[128];

    (void)cmocka_state;
    reckon_rig_start_cluster(&rig, 1);
    snprintf(file, sizeof file, "%s/backup", rig.dir);
    snprintf(half, sizeof half, "%s.restoring", rig.servers[2].data);
    assert_int_equal(reckon_rig_run(&rig, "backup", file, DATA, NULL), 0);
    for (size_t i = 0; i < sizeof offsets / sizeof offsets[0]; i++) {
        flip_bit(file, offsets[i]);
        assert_int_equal(reckon_rig_run(&rig, "restore", file, "--data", rig.servers[2].data, NULL),
            EXIT_CODE_DAMAGED);
        assert_non_null(strstr(rig.err, "is damaged"));
        assert_int_equal(access(rig.servers[2].data, F_OK), -1);
        assert_int_equal(access(half, F_OK), -1);
        flip_bit(file, offsets[i]);
    }
    assert_int_equal(truncate(file, size_of(file) - 64), 0);
    assert_int_equal(reckon_rig_run(&rig, "restore", file, "--data", rig.servers[2].data, NULL),
        EXIT_CODE_DAMAGED);
    assert_int_equal(truncate(file, size_of(file) - 1), 0);
    assert_int_equal(reckon_rig_run(&rig, "restore", file, "--data", rig.servers[3].data, NULL),
        EXIT_CODE_DAMAGED);
}

/* Before a byte of it is copied: that could take hours. */
static void without_room_a_restore_is_refused_at_once(void **cmocka_state)
{
    const char *data = rig.servers[1].data;
    char file[96], half[128];

    (void)cmocka_state;
    snprintf(file, sizeof file, "%s/huge", rig.dir);
    fclose(fopen(file, "w"));
    if (truncate(file, (off_t)8 << 40) != 0) {
        print_message("not tested: no file of 8 TiB: %s\n", strerror(errno));
        skip();
    }
    assert_int_equal(reckon_rig_run(&rig, "restore", file, "--data", data, NULL), EXIT_CODE_FAILED);
    assert_non_null(strstr(rig.err, "not enough disk space: 8796093022208 bytes are needed"));
    snprintf(half, sizeof half, "%s.restoring", data);
    assert_int_equal(access(half, F_OK), -1);
}

static void expect_refusal(const char *file, const char *data, const char *place)
{
    char expected[256];

    assert_int_equal(reckon_rig_run(&rig, "backup", file, "--data", data, NULL), EXIT_CODE_FAILED);
    snprintf(expected, sizeof expected, "reckon backup: %s: not enough disk space: ", place);
    assert_int_equal(strncmp(rig.err, expected, strlen(expected)), 0);
    assert_non_null(strstr(rig.err, " bytes are needed, 16384 are free\n"));
    assert_int_equal(access(file, F_OK), -1);
}

/* Only the destination needs space, not the server. */
static void without_room_a_backup_is_refused_at_once(void **cmocka_state)
{
    const char *data = rig.servers[1].data;
    char small[96], file[128];

    (void)cmocka_state;
    snprintf(small, sizeof small, "%s/small", rig.dir);
    snprintf(file, sizeof file, "%s/backup", small);
    assert_int_equal(mkdir(small, 0700), 0);
    if (unshare(CLONE_NEWNS) != 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0 ||
        mount("none", small, "tmpfs", 0, "size=16k") != 0) {
        print_message("not tested: cannot mount a small tmpfs: %s\n", strerror(errno));
        skip();
    }
    reckon_rig_start_cluster(&rig, 1);
    while (reckon_rig_figure(&rig, 1, "archiveUsedBytes") <= 16384) {
        assert_int_equal(reckon_rig_run(&rig, "object", "put", "/a/b/c", DATA, NULL), 0);
    }
    expect_refusal(file, data, file);
    assert_int_equal(umount(small), 0);

    assert_int_equal(mount(data, small, NULL, MS_BIND, NULL), 0);
    assert_int_equal(mount("none", data, "tmpfs", 0, "size=16k"), 0);
    snprintf(file, sizeof file, "%s/backup", rig.dir);
    assert_int_equal(reckon_rig_run(&rig, "backup", file, "--data", small, NULL), 0);
    assert_int_equal(umount(data), 0);
    assert_int_equal(umount(small), 0);
}

/* The archive alone lacks the acknowledged writes that are still in the journal. */
static void a_data_directory_and_its_files_are_no_backups(void **cmocka_state)
{
    static const char *const names[] = {"", "archive", "journal-00", "lock", "pki/ca.key"};

    (void)cmocka_state;
    reckon_rig_start_cluster(&rig, 1);
    (void)reckon_rig_kill_unarchived(&rig, 1);
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        char file[128];

        snprintf(file, sizeof file, "%s/%s", rig.servers[1].data, names[i]);
        assert_int_equal(reckon_rig_run(&rig, "restore", file, "--data", rig.servers[2].data, NULL),
            EXIT_CODE_DAMAGED);
        assert_non_null(strstr(rig.err, "reckon recover"));
        assert_int_equal(access(rig.servers[2].data, F_OK), -1);
    }
}

/* Written by version 0.1.0, which added no checksum, after `reckon object put /things//0`. */
static void a_backup_of_the_first_release_is_restored(void **cmocka_state)
{
    (void)cmocka_state;
    reckon_rig_start_cluster(&rig, 1); /* For a free port. */
    assert_int_equal(reckon_rig_stop(&rig, 1, SIGTERM), 0);
    assert_int_equal(reckon_rig_run(&rig, "restore", TESTS_DIR "/golden/backup-1.bin", "--data",
                         rig.servers[2].data, "--advertise", rig.servers[1].address, NULL),
        0);
    strcpy(rig.servers[2].address, rig.servers[1].address);
    assert_int_equal(reckon_rig_start(&rig, 2, NULL, NULL), RECKON_RIG_SERVING);
    reckon_rig_assert_things(&rig, 2, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            a_backup_of_a_live_cluster_begins_a_new_one, setup, teardown),
        cmocka_unit_test_setup_teardown(a_backup_of_a_fork_begins_a_fork, setup, teardown),
        cmocka_unit_test_setup_teardown(what_is_no_backup_is_refused, setup, teardown),
        cmocka_unit_test_setup_teardown(
            one_changed_bit_is_found_and_leaves_nothing, setup, teardown),
        cmocka_unit_test_setup_teardown(without_room_a_restore_is_refused_at_once, setup, teardown),
        cmocka_unit_test_setup_teardown(without_room_a_backup_is_refused_at_once, setup, teardown),
        cmocka_unit_test_setup_teardown(
            a_data_directory_and_its_files_are_no_backups, setup, teardown),
        cmocka_unit_test_setup_teardown(a_backup_of_the_first_release_is_restored, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
