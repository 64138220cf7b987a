/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/runtime/conmon_linux.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "agent/images/folder_linux.h"
#include "agent/runtime/command_linux.h"
#include "agent/runtime/oci_config.h"
#include "agent/runtime/runtime_log_linux.h"
#include "base/arena.h"
#include "base/auto.h"
#include "base/doc_json.h"
#include "base/text.h"

enum {
    ARGS_MAX = 48,
    ANSWER_MAX = 64 << 10,
    CREATE_TIMEOUT_MS = 120000,
    START_TIMEOUT_MS = 30000,
    END_TIMEOUT_MS = 5000,
    MESSAGE_SHOWN_MAX = 400,
};

/* Read what conmon says, one line of JSON, until it closes its end. */
static enum err read_answer(int fd, struct buffer *out, struct error *error)
{
    uint64_t until = command_now_ms() + CREATE_TIMEOUT_MS;

    for (;;) {
        uint64_t now = command_now_ms();
        struct pollfd ready = {.fd = fd, .events = POLLIN};
        int count = poll(&ready, 1, now < until ? (int)(until - now) : 0);
        uint8_t *room;
        ssize_t size;

        if (count == 0) {
            return error_set(error, ERR_TIMEOUT, "conmon is not responding");
        }
        room = buffer_reserve(out, 4096);
        size = room == NULL ? 0 : read(fd, room, 4096);
        if (size < 0 && (errno == EINTR || errno == EAGAIN)) {
            continue;
        }
        if (size <= 0) {
            return ERR_OK;
        }
        buffer_commit(out, (size_t)size);
        if (memchr(out->base, '\n', out->size) != NULL) {
            return ERR_OK;
        }
    }
}

/* runc's own words, without the parts that are the same in each of them. */
static enum err refuse(const struct doc *message, struct error *error)
{
    static const char prefix[] = "runc create failed: ";
    struct bytes text =
        message != NULL && message->type == DOC_STRING ? doc_bytes(message) : (struct bytes){0};

    text = text_trim(text);
    while (text.size > 0 && text.base[text.size - 1] == '\n') {
        text.size--;
    }
    if (text_begins(text, prefix)) {
        text = bytes_of(text.base + sizeof prefix - 1, text.size - (sizeof prefix - 1));
    }
    if (text.size > MESSAGE_SHOWN_MAX) {
        text.size = MESSAGE_SHOWN_MAX;
    }
    if (text.size == 0) {
        return error_set(error, ERR_IO, "failed to create container: no reason was given");
    }
    return error_set(error, ERR_IO, "failed to create container: %.*s", TEXT_OF(text));
}

static enum err read_pid(struct bytes answer, int *out_pid, struct error *error)
{
    AUTO(arena_deinit) struct arena arena = {0};
    const struct doc *pid;
    struct doc doc;

    arena_init(&arena, 4 * ANSWER_MAX);
    if (answer.size == 0) {
        return error_set(error, ERR_IO, "conmon exited without a response");
    }
    if (doc_json_decode(answer, &arena, &doc, error) != ERR_OK) {
        error_prefix(error, "conmon");
        return error == NULL ? ERR_PROTOCOL : error->code;
    }
    pid = doc_lookup(&doc, "data");
    if (pid == NULL) {
        pid = doc_lookup(&doc, "pid");
    }
    if (pid == NULL || pid->type != DOC_INT || pid->integer <= 0 || pid->integer > INT32_MAX) {
        return refuse(doc_lookup(&doc, "message"), error);
    }
    *out_pid = (int)pid->integer;
    return ERR_OK;
}

static void add_flags(const struct conmon_container *container, const char **args, size_t count)
{
    if (container->has_stdin) {
        args[count++] = "--stdin";
        if (!container->is_stdin_once) {
            args[count++] = "--leave-stdin-open";
        }
    }
    if (container->has_tty) {
        args[count++] = "--terminal";
    }
}

/* What conmon calls the output: it runs elsewhere than we do. */
static enum err name_log(const char *path, char out_name[FOLDER_PATH_MAX], struct error *error)
{
    char here[FOLDER_PATH_MAX];

    if (path[0] == '/') {
        return folder_path(out_name, error, "k8s-file:%s", path);
    }
    return getcwd(here, sizeof here) == NULL
               ? folder_fail(error, "the working directory for", path)
               : folder_path(out_name, error, "k8s-file:%s/%s", here, path);
}

static enum err run_conmon(const struct conmon_container *container, const char *runtime_log,
    int sync_fd, struct error *error)
{
    static const char *const env[] = {"_OCI_SYNCPIPE=3", NULL};
    char log[FOLDER_PATH_MAX];
    char pid_file[FOLDER_PATH_MAX];
    char conmon_file[FOLDER_PATH_MAX];
    const char *args[ARGS_MAX] = {container->conmon, "--api-version", "1", "--cid", container->id,
        "--cuuid", container->id, "--name", container->id, "--runtime", container->runc,
        "--runtime-arg", "--root", "--runtime-arg", container->root, "--runtime-arg", "--log",
        "--runtime-arg", runtime_log, "--runtime-arg", "--log-format=json", "--bundle",
        container->bundle, "--container-pidfile", pid_file, "--exit-dir", container->exit_dir,
        "--log-path", log, "--log-level", "error", "--full-attach", "--no-sync-log",
        "--conmon-pidfile", conmon_file, "--persist-dir", container->persist_dir};
    struct command command = {.args = args,
        .env = env,
        .stdio = {-1, -1, -1},
        .extra = sync_fd,
        .dir = container->bundle}; /* Where it leaves a file when memory was short. */
    size_t count = 0;
    int code;
    int pid;
    enum err err = name_log(container->log_path, log, error);

    if (err == ERR_OK) {
        err = folder_path(pid_file, error, "%s/pid", container->bundle);
    }
    if (err == ERR_OK) {
        err = folder_path(conmon_file, error, "%s/conmon.pid", container->bundle);
    }
    while (args[count] != NULL) {
        count++;
    }
    add_flags(container, args, count);
    if (err == ERR_OK) {
        err = command_start(&command, &pid, error);
    }
    if (err != ERR_OK) {
        return err;
    }
    /* It goes on in a child of its own. */
    code = command_wait(pid);
    return code == 0 ? ERR_OK : error_set(error, ERR_IO, "conmon exited with %d", code);
}

/* If conmon gets no terminal, it exits, which can kill the runtime before that has logged why. */
static void explain(const char *runtime_log, bool lacks_terminal, struct error *error)
{
    char message[RUNTIME_LOG_MESSAGE_SIZE];

    if (runtime_log_read_error(runtime_log, message)) {
        const struct doc text = doc_text(message);

        (void)refuse(&text, error);
    } else if (lacks_terminal) {
        (void)error_set(error, ERR_IO,
            "failed to create container: the OCI runtime failed before it opened the terminal, "
            "possibly at a mount; run the container without tty to see why");
    }
}

enum err conmon_create(const struct conmon_container *container, int *out_pid, struct error *error)
{
    AUTO(buffer_deinit) struct buffer answer = {0};
    AUTO(folder_close) int in = -1;
    char runtime_log[FOLDER_PATH_MAX]; /* Without it, warnings go to the container's log. */
    int ends[2];
    enum err err = folder_path(runtime_log, error, "%s/runtime.log", container->bundle);

    if (err != ERR_OK) {
        return err;
    }
    if (pipe2(ends, O_CLOEXEC) != 0) {
        return folder_fail(error, "pipe for", "conmon");
    }
    in = ends[0];
    buffer_init(&answer, ANSWER_MAX);
    err = run_conmon(container, runtime_log, ends[1], error);
    folder_close(&ends[1]);
    if (err == ERR_OK) {
        err = read_answer(in, &answer, error);
    }
    if (err != ERR_OK) {
        return err;
    }
    err = read_pid(buffer_bytes(&answer), out_pid, error);
    if (err == ERR_IO) {
        explain(runtime_log, container->has_tty && answer.size == 0, error);
    }
    return err;
}

/* -- Start ------------------------------------------------------------------------------------- */

static int open_pid(int pid)
{
    return (int)syscall(SYS_pidfd_open, pid, 0);
}

/* The created process waits until somebody reads its pipe: that is what `runc start` does, which
 * takes a process of its own and tens of milliseconds. False where there is no such pipe. */
static bool read_start_pipe(const char *path, int pid)
{
    /* The process first: once its pipe is open it may run, and end, at any moment. */
    AUTO(folder_close) int process = open_pid(pid);
    AUTO(folder_close) int fifo = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    struct pollfd ready[] = {{.fd = fifo, .events = POLLIN}, {.fd = process, .events = POLLIN}};
    uint64_t until = command_now_ms() + START_TIMEOUT_MS;
    char byte;

    while (fifo >= 0 && process >= 0 && command_now_ms() < until) {
        if (poll(ready, 2, 1000) < 0 && errno != EINTR) {
            return false;
        }
        if ((ready[0].revents & POLLIN) != 0 && read(fifo, &byte, 1) == 1) {
            return unlink(path) == 0;
        }
        if (ready[1].revents != 0) {
            return false;
        }
    }
    return false;
}

/* A CDI device can bring such hooks, which newer versions of runc run only in `runc start`. */
static bool has_poststart_hooks(const char *bundle)
{
    static const char key[] = "\"poststart\":";
    AUTO(buffer_deinit) struct buffer text = {.size_max = OCI_CONFIG_SIZE_MAX};
    char path[FOLDER_PATH_MAX];
    struct error ignored;

    return folder_path(path, &ignored, "%s/config.json", bundle) == ERR_OK &&
           folder_read(path, &text, &ignored) == ERR_OK && text.size > 0 &&
           memmem(text.base, text.size, key, sizeof key - 1) != NULL;
}

enum err conmon_start(const struct conmon_container *container, int pid, struct error *error)
{
    const char *const args[] = {
        container->runc, "--root", container->root, "start", container->id, NULL};
    char path[FOLDER_PATH_MAX];
    char state[FOLDER_PATH_MAX];
    enum err err = folder_path(path, error, "%s/%s/exec.fifo", container->root, container->id);

    if (err == ERR_OK) {
        err = folder_path(state, error, "%s/%s/state.json", container->root, container->id);
    }
    /* crun has a pipe of the same name that works in the other direction, and no state.json. */
    if (err != ERR_OK || (folder_has(state) && !has_poststart_hooks(container->bundle) &&
                             read_start_pipe(path, pid))) {
        return err;
    }
    if (conmon_start_ticks(pid) == 0) {
        return error_set(
            error, ERR_NOT_FOUND, "container %s exited before it was started", container->id);
    }
    return command_run(args, START_TIMEOUT_MS, error);
}

/* -- Processes --------------------------------------------------------------------------------- */

uint64_t conmon_start_ticks(int pid)
{
    AUTO(buffer_deinit) struct buffer text = {0};
    char path[64];
    struct error ignored;
    struct bytes rest;
    struct bytes field = {0};
    const uint8_t *end;
    uint64_t ticks;

    buffer_init(&text, 4096);
    (void)snprintf(path, sizeof path, "/proc/%d/stat", pid);
    if (pid <= 0 || folder_read(path, &text, &ignored) != ERR_OK || text.size == 0) {
        return 0;
    }
    /* The name in brackets may have anything in it, brackets too. */
    end = memrchr(text.base, ')', text.size);
    if (end == NULL || end + 2 >= text.base + text.size || end[2] == 'Z' || end[2] == 'X') {
        return 0;
    }
    rest = bytes_of(end + 2, (size_t)(text.base + text.size - end - 2));
    for (int i = 3; i <= 22; i++) {
        if (!text_next(&rest, ' ', &field)) {
            return 0;
        }
    }
    return text_read_uint(field, &ticks) ? ticks : 0;
}

enum err conmon_kill(int pid, uint64_t start_ticks, int signal)
{
    AUTO(folder_close) int process = open_pid(pid);

    if (process < 0 || start_ticks == 0 || conmon_start_ticks(pid) != start_ticks) {
        return ERR_NOT_FOUND;
    }
    if (syscall(SYS_pidfd_send_signal, process, signal, NULL, 0) != 0) {
        return errno == ESRCH ? ERR_NOT_FOUND : err_from_errno(errno);
    }
    return ERR_OK;
}

int conmon_pid(const char *bundle)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = 64};
    char path[FOLDER_PATH_MAX];
    struct error ignored;
    uint64_t pid;

    return folder_path(path, &ignored, "%s/conmon.pid", bundle) == ERR_OK &&
                   folder_read(path, &text, &ignored) == ERR_OK &&
                   text_read_uint(buffer_bytes(&text), &pid) && pid <= INT32_MAX
               ? (int)pid
               : 0;
}

/* After a reboot or a wraparound, another container's conmon can have the PID. A process that is
 * exiting has no arguments. */
static bool monitors_other_container(int pid, const char *bundle)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = ARGS_MAX * FOLDER_PATH_MAX};
    const char *slash = strrchr(bundle, '/');
    struct bytes rest, argument;
    struct error ignored;
    char path[64];

    (void)snprintf(path, sizeof path, "/proc/%d/cmdline", pid);
    if (folder_read(path, &text, &ignored) != ERR_OK) {
        return true;
    }
    rest = buffer_bytes(&text);
    while (text_next(&rest, '\0', &argument)) {
        if (text_is(argument, slash == NULL ? bundle : slash + 1)) {
            return false;
        }
    }
    return text.size > 0;
}

/* The number may be another process's by now. */
static bool is_monitor(int pid, const char *bundle)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = 64};
    struct error ignored;
    char path[64];

    (void)snprintf(path, sizeof path, "/proc/%d/comm", pid);
    return folder_read(path, &text, &ignored) == ERR_OK &&
           text_begins(buffer_bytes(&text), "conmon") && !monitors_other_container(pid, bundle);
}

bool conmon_is_running(const char *bundle)
{
    const int pid = conmon_pid(bundle);

    return conmon_start_ticks(pid) != 0 && is_monitor(pid, bundle);
}

void conmon_await_end(const char *bundle)
{
    struct pollfd ended = {.events = POLLIN};
    int pid = conmon_pid(bundle);
    AUTO(folder_close) int process = pid == 0 ? -1 : open_pid(pid);

    if (process < 0 || !is_monitor(pid, bundle)) {
        return;
    }
    ended.fd = process;
    if (poll(&ended, 1, END_TIMEOUT_MS) == 0) {
        (void)syscall(SYS_pidfd_send_signal, process, SIGKILL, NULL, 0);
        (void)poll(&ended, 1, END_TIMEOUT_MS);
    }
}
