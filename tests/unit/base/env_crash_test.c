/* SPDX-License-Identifier: Apache-2.0 */
#include "base/env_crash.h"

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/crash/activity.h"
#include "base/env_thread.h"
#include "unit/unit.h"

static int (*volatile again)(int depth);

static int overflow_stack(int depth)
{
    return again(depth + 1) + 1;
}

static void *work(void *data)
{
    struct activity activity;

    activity_begin(&activity, ACTIVITY_JOB, "counting", bytes_of("a\0b\nc", 5));
    again = overflow_stack;
    (void)again(0);
    activity_end(&activity);
    return data;
}

TEST(a_stack_overflow_on_a_worker_is_reported_and_stays_fatal)
{
    char text[8192] = "";
    int ends[2], status = 0;
    FILE *output;
    pid_t child;

    assert_int_equal(pipe2(ends, O_CLOEXEC), 0);
    child = fork();
    if (child == 0) {
        pthread_t thread;

        (void)setrlimit(RLIMIT_CORE, &(struct rlimit){0});
        (void)signal(SIGSEGV, SIG_DFL);
        dup2(ends[1], STDERR_FILENO);
        env_crash_catch("/proc/self/fd/2");
        _exit(env_thread_create("counter", work, NULL, &thread) && pthread_join(thread, NULL) == 0);
    }
    close(ends[1]);
    output = fdopen(ends[0], "r");
    assert_true(fread(text, 1, sizeof text - 1, output) > 0);
    fclose(output);
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(WIFSIGNALED(status) && WTERMSIG(status) == SIGSEGV);
    assert_non_null(strstr(text, " " RECKON_VERSION " job counting a/b?c\n"));
    assert_non_null(strstr(text, "working on: counting a/b?c\n"));
    assert_non_null(strstr(text, " overflow_stack\n"));
}
