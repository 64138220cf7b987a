/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/runtime/command_linux.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "agent/images/folder_linux.h"
#include "base/auto.h"
#include "base/text.h"

static const char PATH[] = "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

enum { ENV_MAX = 256, EXTRA_FD = 3 };

uint64_t command_now_ms(void)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_MONOTONIC, &now); /* Cannot fail with this clock. */
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

bool command_find(const char *name, char *out_path, size_t size)
{
    struct bytes rest = bytes_of_string(strchr(PATH, '=') + 1);
    struct bytes folder;

    while (text_next(&rest, ':', &folder)) {
        int written = snprintf(out_path, size, "%.*s/%s", TEXT_OF(folder), name);

        if (written > 0 && (size_t)written < size && access(out_path, X_OK) == 0) {
            return true;
        }
    }
    return false;
}

/* Descriptors that have to move: the program gets exactly these four. */
static int set_files(posix_spawn_file_actions_t *files, const struct command *command)
{
    int code = 0;

    if (command->terminal != NULL) {
        /* The first one that the leader of a session opens becomes its controlling terminal. */
        code = posix_spawn_file_actions_addopen(files, 0, command->terminal, O_RDWR, 0);
        for (int i = 1; i < 3 && code == 0; i++) {
            code = posix_spawn_file_actions_adddup2(files, 0, i);
        }
    }
    for (int i = 0; i < 3 && code == 0 && command->terminal == NULL; i++) {
        code = command->stdio[i] < 0
                   ? posix_spawn_file_actions_addopen(
                         files, i, "/dev/null", i == 0 ? O_RDONLY : O_WRONLY, 0)
                   : posix_spawn_file_actions_adddup2(files, command->stdio[i], i);
    }
    if (code == 0 && command->extra >= 0) {
        code = posix_spawn_file_actions_adddup2(files, command->extra, EXTRA_FD);
    }
    if (code == 0 && command->dir != NULL) {
        code = posix_spawn_file_actions_addchdir_np(files, command->dir);
    }
    return code;
}

static int set_signals(posix_spawnattr_t *attributes, bool is_leader)
{
    sigset_t none;
    sigset_t all;
    int code;

    sigemptyset(&none);
    /* sigfillset() omits glibc's internal signals, which the child would then ignore. */
    memset(&all, 0xff, sizeof all);
    code = posix_spawnattr_setsigmask(attributes, &none);
    if (code == 0) {
        code = posix_spawnattr_setsigdefault(attributes, &all);
    }
    if (code == 0) {
        code = posix_spawnattr_setflags(
            attributes, (short)(POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF |
                                (is_leader ? POSIX_SPAWN_SETSID : POSIX_SPAWN_SETPGROUP)));
    }
    return code;
}

enum err command_start(const struct command *command, int *out_pid, struct error *error)
{
    posix_spawn_file_actions_t files;
    posix_spawnattr_t attributes;
    const char *env[ENV_MAX + 2] = {PATH};
    size_t count = 0;
    char *const *args;
    char *const *own_env;
    const char *const *list = env;
    pid_t pid = 0;
    int code;

    for (; count < ENV_MAX && command->env != NULL && command->env[count] != NULL; count++) {
        env[count] = command->env[count];
    }
    env[count] = PATH;
    /* posix_spawn's declaration lacks the const that its use keeps. */
    memcpy(&args, &command->args, sizeof args);
    memcpy(&own_env, &list, sizeof own_env);
    code = posix_spawn_file_actions_init(&files);
    if (code == 0) {
        code = posix_spawnattr_init(&attributes);
        if (code == 0) {
            code = set_files(&files, command);
            code = code == 0 ? set_signals(&attributes, command->terminal != NULL) : code;
            code =
                code == 0 ? posix_spawnp(&pid, args[0], &files, &attributes, args, own_env) : code;
            (void)posix_spawnattr_destroy(&attributes);
        }
        (void)posix_spawn_file_actions_destroy(&files);
    }
    if (code != 0) {
        errno = code;
        return folder_fail(error, "start", args[0]);
    }
    *out_pid = pid;
    return ERR_OK;
}

int command_wait(int pid)
{
    int status = 0;

    while (waitpid(pid, &status, 0) < 0) {
        if (errno != EINTR) {
            return 255; /* Not our child: a mistake that its caller reports as a failure. */
        }
    }
    return WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status);
}

/* Read until nobody writes any more. ERR_TIMEOUT. */
static enum err read_output(int fd, int timeout_ms, int stop, struct buffer *out)
{
    uint64_t until = command_now_ms() + (uint64_t)timeout_ms;

    for (;;) {
        uint64_t now = command_now_ms();
        struct pollfd ready[] = {{.fd = fd, .events = POLLIN}, {.fd = stop, .events = POLLIN}};
        char chunk[4096];
        ssize_t size;
        int count = poll(ready, 2, now < until ? (int)(until - now) : 0);

        if (count == 0 || ready[1].revents != 0) {
            return count == 0 ? ERR_TIMEOUT : ERR_CANCELED;
        }
        if (count < 0 && errno == EINTR) {
            continue;
        }
        size = read(fd, chunk, sizeof chunk);
        if (size < 0 && (errno == EINTR || errno == EAGAIN)) {
            continue;
        }
        if (size <= 0) {
            return ERR_OK;
        }
        if (out->size > COMMAND_OUTPUT_MAX / 2) {
            buffer_consume(out, out->size / 2); /* The end is what tells. */
        }
        (void)!buffer_append(out, chunk, (size_t)size); /* It fits. */
    }
}

static struct bytes last_line(struct bytes text)
{
    struct bytes rest = text;
    struct bytes line;
    struct bytes last = {0};

    while (text_next(&rest, '\n', &line)) {
        line = text_trim(line);
        if (line.size > 0 && !text_begins(line, "dmesg(1) ")) { /* mount(8) ends with this hint. */
            last = line;
        }
    }
    return last;
}

/* Run it to its end. What it writes to standard error, and without a descriptor for it also to
 * standard output, is for the error. */
static enum err run(struct command command, int timeout_ms, int stop, struct error *error)
{
    AUTO(buffer_deinit) struct buffer output = {.size_max = COMMAND_OUTPUT_MAX};
    AUTO(folder_close) int in = -1;
    const char *const *args = command.args;
    struct bytes said;
    int ends[2];
    int code;
    int pid;
    enum err err;

    if (pipe2(ends, O_CLOEXEC) != 0) {
        return folder_fail(error, "pipe for", args[0]);
    }
    in = ends[0];
    command.stdio[1] = command.stdio[1] < 0 ? ends[1] : command.stdio[1];
    command.stdio[2] = ends[1];
    command.extra = -1;
    err = command_start(&command, &pid, error);
    folder_close(&ends[1]);
    if (err != ERR_OK) {
        return err;
    }
    err = read_output(in, timeout_ms, stop, &output);
    if (err != ERR_OK) {
        (void)kill(pid, SIGKILL); /* Our child, not waited for yet. */
    }
    code = command_wait(pid);
    if (err == ERR_CANCELED) {
        return error_set(error, err, "%s was stopped", args[0]);
    }
    if (err != ERR_OK) {
        return error_set(error, err, "%s %s: timed out after %d ms", args[0],
            args[1] != NULL ? args[1] : "", timeout_ms);
    }
    said = last_line(buffer_bytes(&output));
    return code == 0 ? ERR_OK
                     : error_set(error, ERR_IO, "%s exited with %d: %.*s", args[0], code,
                           (int)(said.size > 400 ? 400 : said.size), (const char *)said.base);
}

enum err command_run(const char *const *args, int timeout_ms, struct error *error)
{
    return command_run_until(args, timeout_ms, -1, error);
}

enum err command_run_until(const char *const *args, int timeout_ms, int stop, struct error *error)
{
    return run((struct command){.args = args, .stdio = {-1, -1, -1}}, timeout_ms, stop, error);
}

enum err command_ask(const struct command *command, struct bytes input, int timeout_ms,
    struct buffer *out_output, struct error *error)
{
    AUTO(folder_close) int in = memfd_create("input", MFD_CLOEXEC);
    AUTO(folder_close) int out = memfd_create("output", MFD_CLOEXEC);
    struct command own = {.args = command->args, .env = command->env, .stdio = {in, out, -1}};
    char path[FOLDER_PATH_MAX];
    enum err err;

    if (in < 0 || out < 0 || folder_write_all(in, input) != ERR_OK || lseek(in, 0, SEEK_SET) != 0) {
        return folder_fail(error, "prepare", command->args[0]);
    }
    err = run(own, timeout_ms, -1, error);
    err = err == ERR_OK ? folder_path(path, error, "/proc/self/fd/%d", out) : err;
    return err == ERR_OK ? folder_read(path, out_output, error) : err;
}
