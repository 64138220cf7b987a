/* SPDX-License-Identifier: Apache-2.0 */
/*
 * measure FILE NAME COMMAND ...
 *
 * Runs COMMAND, exits as it does, and appends one line to FILE. Its fields, separated by tabs, are
 * NAME, the CPU seconds, the wall seconds, and the source of the CPU time: "perf" or "rusage".
 *
 * An inherited perf counter includes every descendant: daemons, containers, and processes that die
 * with their PID namespace, which even a subreaper never sees. Where the kernel refuses the
 * counter, only the descendants that were waited for are counted.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/perf_event.h>
#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

enum { EXIT_OWN_ERROR = 125, EXIT_NOT_STARTED = 127 };

static _Noreturn void die(const char *what, int code)
{
    (void)fprintf(stderr, "measure: %s: %s\n", what, strerror(errno));
    _exit(code);
}

static double now(void)
{
    struct timespec value;

    (void)clock_gettime(CLOCK_MONOTONIC, &value);
    return (double)value.tv_sec + (double)value.tv_nsec / 1e9;
}

static double seconds_of(struct timeval value)
{
    return (double)value.tv_sec + (double)value.tv_usec / 1e6;
}

/* Returns -1 if the kernel refuses. */
static int open_counter(void)
{
    /* exclude_kernel needs fewer privileges, and the task clock counts system time regardless. */
    struct perf_event_attr attributes = {.type = PERF_TYPE_SOFTWARE,
        .size = sizeof attributes,
        .config = PERF_COUNT_SW_TASK_CLOCK,
        .inherit = 1,
        .exclude_kernel = 1};

    return (int)syscall(SYS_perf_event_open, &attributes, 0, -1, -1, PERF_FLAG_FD_CLOEXEC);
}

static void record(
    const char *path, const char *name, int counter, const struct rusage *usage, double wall)
{
    uint64_t nanoseconds = 0;
    bool is_counted = counter >= 0 && read(counter, &nanoseconds, sizeof nanoseconds) > 0;
    double cpu = is_counted ? (double)nanoseconds / 1e9
                            : seconds_of(usage->ru_utime) + seconds_of(usage->ru_stime);
    int file = open(path, O_WRONLY | O_CREAT | O_APPEND, 0666);

    if (file < 0 || dprintf(file, "%s\t%.3f\t%.3f\t%s\n", name, cpu, wall,
                        is_counted ? "perf" : "rusage") < 0) {
        die(path, EXIT_OWN_ERROR);
    }
    (void)close(file);
}

static int exit_like(int status)
{
    if (WIFSIGNALED(status)) {
        /* Do not overwrite the command's core file. */
        (void)setrlimit(RLIMIT_CORE, &(struct rlimit){0});
        (void)signal(WTERMSIG(status), SIG_DFL);
        (void)raise(WTERMSIG(status));
        return 128 + WTERMSIG(status);
    }
    return WEXITSTATUS(status);
}

int main(int argc, char **argv)
{
    struct rusage usage;
    double start = now();
    int counter, status;
    pid_t child;

    if (argc < 4) {
        (void)fputs("usage: measure FILE NAME COMMAND ...\n", stderr);
        return EXIT_OWN_ERROR;
    }
    counter = open_counter();
    child = fork();
    if (child < 0) {
        die("fork", EXIT_OWN_ERROR);
    }
    if (child == 0) {
        execvp(argv[3], argv + 3);
        die(argv[3], EXIT_NOT_STARTED);
    }
    /* The terminal sends these to the command as well, which may need time to clean up. */
    (void)signal(SIGINT, SIG_IGN);
    (void)signal(SIGQUIT, SIG_IGN);
    if (wait4(child, &status, 0, &usage) < 0) {
        die("wait", EXIT_OWN_ERROR);
    }
    record(argv[1], argv[2], counter, &usage, now() - start);
    return exit_like(status);
}
