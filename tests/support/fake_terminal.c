/* SPDX-License-Identifier: Apache-2.0 */
#include "support/fake_terminal.h"

#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

static void run_child(int terminal, int (*run)(void *data), void *data)
{
    int code;

    for (int stream = STDIN_FILENO; stream <= STDERR_FILENO; stream++) {
        (void)dup2(terminal, stream);
    }
    code = run(data);
    (void)fflush(NULL);
    _exit(code);
}

int fake_terminal_run(const char *typed, char out_screen[FAKE_TERMINAL_SCREEN_SIZE],
    int (*run)(void *data), void *data)
{
    const int keyboard = posix_openpt(O_RDWR | O_NOCTTY | O_CLOEXEC);
    char name[64];
    size_t size = 0;
    ssize_t got;
    int terminal, status;
    pid_t child;

    assert_true(keyboard >= 0);
    assert_int_equal(unlockpt(keyboard), 0);
    assert_int_equal(ptsname_r(keyboard, name, sizeof name), 0);
    terminal = open(name, O_RDWR | O_NOCTTY | O_CLOEXEC);
    assert_true(terminal >= 0);
    assert_int_equal(write(keyboard, typed, strlen(typed)), strlen(typed));
    (void)fflush(NULL);
    child = fork();
    assert_true(child >= 0);
    if (child == 0) {
        run_child(terminal, run, data);
    }
    assert_int_equal(close(terminal), 0);
    while ((got = read(keyboard, out_screen + size, FAKE_TERMINAL_SCREEN_SIZE - 1 - size)) > 0) {
        size += (size_t)got;
    }
    out_screen[size] = '\0';
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(close(keyboard), 0);
    assert_true(WIFEXITED(status));
    return WEXITSTATUS(status);
}
