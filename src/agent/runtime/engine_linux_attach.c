/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/runtime/engine_linux_impl.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/auto.h"

enum { SIZE_MAX_TOLD = 1000, TELL_TIMEOUT_MS = 1000 };

/* Open the folder of a container that runs. */
static enum err open_folder(
    struct engine *engine, const char *id, int *out_folder, struct error *error)
{
    AUTO(arena_deinit) struct arena arena = {0};
    struct runtime_record record;
    char path[FOLDER_PATH_MAX];
    enum err err;

    arena_init(&arena, RUNTIME_RECORD_SIZE_MAX * 4);
    err = engine_read_running(engine, id, &arena, &record, error);
    if (err == ERR_OK) {
        err = engine_container_path(engine, id, NULL, path, error);
    }
    if (err == ERR_OK) {
        *out_folder = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
        err = *out_folder >= 0 ? ERR_OK : folder_fail(error, "open", path);
    }
    return err;
}

enum err engine_attach(struct engine *engine, const char *id, int *out_socket, struct error *error)
{
    AUTO(folder_close) int folder = -1;
    AUTO(folder_close) int fd = -1;
    struct sockaddr_un at = {.sun_family = AF_UNIX};
    enum err err = open_folder(engine, id, &folder, error);

    if (err != ERR_OK) {
        return err;
    }
    /* The path itself may be longer than an address can hold. */
    (void)snprintf(at.sun_path, sizeof at.sun_path, "/proc/self/fd/%d/attach", folder);
    fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
    if (fd < 0 || connect(fd, (const struct sockaddr *)&at, sizeof at) != 0) {
        return folder_fail(error, "attach to", id);
    }
    *out_socket = fd;
    fd = -1;
    return ERR_OK;
}

/* Write a line to one of the pipes that conmon listens to. Of two lines that it reads at once it
 * may pass over the second: the pipe is made so small that it counts as full until it is empty. */
static enum err tell(
    struct engine *engine, const char *id, const char *name, const char *line, struct error *error)
{
    AUTO(folder_close) int folder = -1;
    AUTO(folder_close) int pipe = -1;
    struct pollfd empty = {.events = POLLOUT};
    ssize_t size = (ssize_t)strlen(line);
    enum err err = open_folder(engine, id, &folder, error);

    if (err != ERR_OK) {
        return err;
    }
    pipe = openat(folder, name, O_WRONLY | O_NONBLOCK | O_CLOEXEC);
    empty.fd = pipe;
    if (pipe < 0 || fcntl(pipe, F_SETPIPE_SZ, PIPE_BUF) < 0 ||
        poll(&empty, 1, TELL_TIMEOUT_MS) != 1 || write(pipe, line, (size_t)size) != size) {
        return folder_fail(error, "write to the conmon of", id);
    }
    return ERR_OK;
}

enum err engine_terminal_resize(
    struct engine *engine, const char *id, uint16_t columns, uint16_t rows, struct error *error)
{
    char line[32];

    (void)snprintf(line, sizeof line, "%d %d\n", rows < SIZE_MAX_TOLD ? rows : SIZE_MAX_TOLD,
        columns < SIZE_MAX_TOLD ? columns : SIZE_MAX_TOLD);
    return tell(engine, id, "winsz", line, error);
}

enum err engine_output_reopen(struct engine *engine, const char *id, struct error *error)
{
    return tell(engine, id, "ctl", "2 0 0\n", error);
}

void engine_exec_hang_up(const struct engine_exec *exec)
{
    (void)kill(exec->pid, SIGHUP); /* Our child, not waited for yet; it passes signals on. */
}

void engine_exec_kill_group(const struct engine_exec *exec)
{
    uint64_t ticks = conmon_start_ticks(exec->leader);

    /* A process group outlives its leader, whose ID is not reused while it has members. */
    if (exec->leader > 1 && (ticks == 0 || ticks == exec->leader_ticks) &&
        kill(-exec->leader, SIGKILL) != 0 && ticks != 0) {
        (void)kill(exec->leader, SIGKILL); /* An OCI runtime that gives it no session. */
    }
}
