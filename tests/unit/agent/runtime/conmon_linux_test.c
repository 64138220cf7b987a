/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/images/folder_linux.h"
#include "agent/runtime/command_linux.h"
#include "agent/runtime/conmon_linux.h"

static void a_signal_reaches_only_the_process_that_is_meant(void **cmocka_state)
{
    struct command command = {
        .args = (const char *const[]){"sleep", "1000", NULL}, .stdio = {-1, -1, -1}, .extra = -1};
    struct error error = {0};
    uint64_t ticks;
    int pid;
    (void)cmocka_state;

    assert_int_equal(command_start(&command, &pid, &error), ERR_OK);
    ticks = conmon_start_ticks(pid);
    assert_int_not_equal(ticks, 0);
    assert_int_equal(conmon_kill(pid, ticks + 1, SIGKILL), ERR_NOT_FOUND);
    assert_int_equal(conmon_kill(pid, 0, SIGKILL), ERR_NOT_FOUND);
    assert_int_equal(conmon_kill(pid, ticks, SIGTERM), ERR_OK);
    assert_int_equal(command_wait(pid), 128 + SIGTERM);
    assert_int_equal(conmon_start_ticks(pid), 0);
    assert_int_equal(conmon_kill(pid, ticks, SIGTERM), ERR_NOT_FOUND);
    assert_int_equal(conmon_start_ticks(0), 0);
}

static void what_the_runtime_says_is_passed_on(void **cmocka_state)
{
    char dir[] = "/tmp/reckon-conmon-XXXXXX";
    char log[64];
    char runc[256] = "";
    struct conmon_container container = {.conmon = "conmon",
        .runc = runc,
        .root = dir,
        .id = strrchr(dir, '/') + 1,
        .bundle = dir,
        .exit_dir = dir,
        .persist_dir = dir,
        .log_path = log};
    struct error error = {0};
    int pid;
    (void)cmocka_state;

    assert_true(command_find("runc", runc, sizeof runc));
    assert_non_null(mkdtemp(dir));
    snprintf(log, sizeof log, "%s/log", dir);
    /* There is no config.json. */
    assert_int_equal(conmon_create(&container, &pid, &error), ERR_IO);
    assert_non_null(strstr(error.text, "config.json"));
    conmon_await_end(dir);
    assert_int_equal(folder_remove(dir, &error), ERR_OK);
}

/* Record a process named conmon, started for the container `id`, in the bundle of container "a1".
 * Returns the signal that ends it: SIGTERM if conmon_await_end() has left it alone. */
static int await_process_of(const char *id)
{
    char dir[] = "/tmp/reckon-conmon-XXXXXX";
    char program[64], bundle[64], path[80];
    const struct command command = {
        .args = (const char *const[]){program, "-c", "kill -STOP $$", "--cid", id, NULL},
        .stdio = {-1, -1, -1},
        .extra = -1};
    struct error error = {0};
    FILE *file;
    int pid;

    assert_non_null(mkdtemp(dir));
    snprintf(program, sizeof program, "%s/conmon", dir);
    snprintf(bundle, sizeof bundle, "%s/a1", dir);
    snprintf(path, sizeof path, "%s/conmon.pid", bundle);
    assert_int_equal(symlink("/bin/sh", program), 0);
    assert_int_equal(mkdir(bundle, 0700), 0);
    assert_int_equal(command_start(&command, &pid, &error), ERR_OK);
    assert_int_equal(waitpid(pid, NULL, WUNTRACED), pid);
    file = fopen(path, "we");
    assert_non_null(file);
    fprintf(file, "%d", pid);
    assert_int_equal(fclose(file), 0);
    conmon_await_end(bundle);
    assert_int_equal(kill(pid, SIGTERM), 0);
    assert_int_equal(kill(pid, SIGCONT), 0);
    assert_int_equal(folder_remove(dir, &error), ERR_OK);
    return command_wait(pid) - 128;
}

static void a_conmon_that_reuses_the_pid_is_not_killed(void **cmocka_state)
{
    (void)cmocka_state;

    assert_int_equal(await_process_of("a10"), SIGTERM);
    assert_int_equal(await_process_of("a1"), SIGKILL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_signal_reaches_only_the_process_that_is_meant),
        cmocka_unit_test(what_the_runtime_says_is_passed_on),
        cmocka_unit_test(a_conmon_that_reuses_the_pid_is_not_killed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
