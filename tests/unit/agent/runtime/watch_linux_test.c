/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/inotify.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/images/folder_linux.h"
#include "agent/runtime/command_linux.h"
#include "agent/runtime/watch_linux.h"
#include "base/auto.h"
#include "base/text.h"

static char dir[64];
static bool is_inotify_exhausted;

/* Replaces libc's: the real limit is shared with all processes of the user. */
int inotify_init1(int flags)
{
    errno = EMFILE;
    return is_inotify_exhausted ? -1 : (int)syscall(SYS_inotify_init1, flags);
}

static void put(const char *name)
{
    char path[FOLDER_PATH_MAX];
    struct error error = {0};

    assert_int_equal(folder_path(path, &error, "%s/%s", dir, name), ERR_OK);
    assert_int_equal(folder_write(path, bytes_of_string("0"), 0600, false, &error), ERR_OK);
}

static void files_processes_and_wakes_are_seen(void **cmocka_state)
{
    struct command command = {
        .args = (const char *const[]){"true", NULL}, .stdio = {-1, -1, -1}, .extra = -1};
    static struct watch_outcome outcome;
    struct watch *watch;
    struct error error = {0};
    int process;
    int pid;
    (void)cmocka_state;

    assert_int_equal(watch_create(dir, &watch, &error), ERR_OK);
    put("one");
    watch_wait(watch, NULL, 0, &outcome);
    assert_int_equal(outcome.names_count, 1);
    assert_string_equal(outcome.names[0], "one");
    watch_wake(watch);
    watch_wake(watch);
    watch_wait(watch, NULL, 0, &outcome);
    assert_int_equal(outcome.names_count, 0);
    assert_int_equal(command_start(&command, &pid, &error), ERR_OK);
    process = (int)syscall(SYS_pidfd_open, pid, 0);
    watch_wait(watch, &process, 1, &outcome);
    assert_true(outcome.has_ended[0]);
    assert_int_equal(command_wait(pid), 0);
    close(process);
    watch_destroy(&watch);
}

static void more_files_than_fit_come_in_turns(void **cmocka_state)
{
    static struct watch_outcome outcome;
    struct watch *watch;
    struct error error = {0};
    size_t count = 0;
    char name[16];
    (void)cmocka_state;

    assert_int_equal(watch_create(dir, &watch, &error), ERR_OK);
    for (int i = 0; i < 3 * WATCH_NAMES_MAX; i++) {
        snprintf(name, sizeof name, "f%d", i);
        put(name);
    }
    while (count < 3 * WATCH_NAMES_MAX) {
        watch_wait(watch, NULL, 0, &outcome);
        count += outcome.names_count;
    }
    assert_int_equal(count, 3 * WATCH_NAMES_MAX);
    watch_destroy(&watch);
}

static int make_dir(void **cmocka_state)
{
    (void)cmocka_state;
    snprintf(dir, sizeof dir, "/tmp/reckon-watch-XXXXXX");
    return mkdtemp(dir) == NULL;
}

static int remove_dir(void **cmocka_state)
{
    struct error error;
    (void)cmocka_state;
    return folder_remove(dir, &error) != ERR_OK;
}

static void without_inotify_the_caller_is_told_to_scan(void **cmocka_state)
{
    static struct watch_outcome outcome;
    struct watch *watch;
    struct error error = {0};
    (void)cmocka_state;

    is_inotify_exhausted = true;
    assert_int_equal(watch_create(dir, &watch, &error), ERR_OK);
    is_inotify_exhausted = false;
    for (int i = 0; i < 2; i++) {
        watch_wait(watch, NULL, 0, &outcome);
        assert_true(outcome.has_missed);
    }
    watch_destroy(&watch);
}

static void the_inotify_limit_is_raised_and_never_lowered(void **cmocka_state)
{
    static const char *const cases[][2] = {{"128\n", "8192\n"}, {"65536\n", "65536\n"}};
    char path[FOLDER_PATH_MAX];
    struct error error = {0};
    (void)cmocka_state;

    assert_int_equal(folder_path(path, &error, "%s/limit", dir), ERR_OK);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        AUTO(buffer_deinit) struct buffer text = {0};

        buffer_init(&text, 1 << 16);
        assert_int_equal(
            folder_write(path, bytes_of_string(cases[i][0]), 0600, false, &error), ERR_OK);
        assert_int_equal(watch_raise_limit(path, &error), ERR_OK);
        assert_int_equal(folder_read(path, &text, &error), ERR_OK);
        assert_true(text_is(buffer_bytes(&text), cases[i][1]));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            without_inotify_the_caller_is_told_to_scan, make_dir, remove_dir),
        cmocka_unit_test_setup_teardown(
            the_inotify_limit_is_raised_and_never_lowered, make_dir, remove_dir),
        cmocka_unit_test_setup_teardown(files_processes_and_wakes_are_seen, make_dir, remove_dir),
        cmocka_unit_test_setup_teardown(more_files_than_fit_come_in_turns, make_dir, remove_dir),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
