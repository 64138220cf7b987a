/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/runtime/engine_linux_impl.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "agent/runtime/command_linux.h"
#include "agent/runtime/oci_config.h"
#include "agent/runtime/runtime_log_linux.h"
#include "base/auto.h"
#include "base/doc_json.h"
#include "base/text.h"

enum {
    ARENA_MAX = 64 << 20,
    READY_TIMEOUT_MS = 60000,
    READY_POLL_MS = 2,
    TERMINAL_PATH_MAX = 64,
};

/* A command on its way. */
struct launch {
    struct engine_exec *out;
    int ends[3];                      /* What the program gets; -1: nothing. */
    char terminal[TERMINAL_PATH_MAX]; /* "" without one. */
    char log[FOLDER_PATH_MAX];
    char pid_file[FOLDER_PATH_MAX];
    int oom_score_adj; /* The container's. */
    struct error *error;
};

static void launch_deinit(struct launch *launch)
{
    for (int i = 0; i < 3; i++) {
        folder_close(&launch->ends[i]);
    }
}

/* -- Preparation ------------------------------------------------------------------------------- */

/* A terminal of ours is the program's: the OCI runtime passes everything on between it and the one
 * in the container, its size too. */
static enum err open_terminal(struct launch *launch)
{
    int master = posix_openpt(O_RDWR | O_NOCTTY | O_CLOEXEC | O_NONBLOCK);

    launch->out->io.terminal = master;
    if (master < 0 || grantpt(master) != 0 || unlockpt(master) != 0 ||
        ptsname_r(master, launch->terminal, sizeof launch->terminal) != 0) {
        return folder_fail(launch->error, "open", "a terminal");
    }
    return ERR_OK;
}

/* One end is ours and does not block, the other the program's. */
static enum err open_pipe(struct launch *launch, int number, int *out_ours)
{
    int ends[2];
    bool is_input = number == 0;

    if (pipe2(ends, O_CLOEXEC) != 0) {
        return folder_fail(launch->error, "create", "a pipe");
    }
    *out_ours = ends[is_input ? 1 : 0];
    launch->ends[number] = ends[is_input ? 0 : 1];
    /* crun does not give the pipe to a user namespace, which then could not open /dev/stderr. */
    (void)fchmod(*out_ours, 0666);
    return fcntl(*out_ours, F_SETFL, O_NONBLOCK) == 0
               ? ERR_OK
               : folder_fail(launch->error, "set up", "a pipe");
}

static enum err prepare(
    struct engine *engine, const struct runtime_exec *exec, struct launch *launch)
{
    struct engine_exec *out = launch->out;
    enum err err = folder_path(out->dir, launch->error, "%s/execs/XXXXXX", engine->dir);

    if (err == ERR_OK && mkdtemp(out->dir) == NULL) {
        err = folder_fail(launch->error, "create", out->dir);
        out->dir[0] = '\0';
    }
    if (err == ERR_OK) {
        err = folder_path(launch->log, launch->error, "%s/log", out->dir);
    }
    if (err == ERR_OK) {
        err = folder_path(launch->pid_file, launch->error, "%s/pid", out->dir);
    }
    if (err == ERR_OK && exec->has_tty) {
        return open_terminal(launch);
    }
    if (err == ERR_OK && exec->has_stdin) {
        err = open_pipe(launch, 0, &out->io.in);
    }
    if (err == ERR_OK && exec->has_stdout) {
        err = open_pipe(launch, 1, &out->io.out);
    }
    return err == ERR_OK && exec->has_stderr ? open_pipe(launch, 2, &out->io.err) : err;
}

/* As with containerd, this replaces the container's own TERM. */
static enum err set_terminal_type(struct doc *process, struct arena *arena)
{
    const struct doc *own = doc_lookup(process, "env");
    const uint32_t count = own != NULL && own->type == DOC_ARRAY ? own->count : 0;
    struct doc env = doc_array();
    enum err err = doc_array_append(&env, arena, doc_text("TERM=xterm"));

    for (uint32_t i = 0; err == ERR_OK && i < count; i++) {
        const struct doc *variable = &own->elements[i];

        if (variable->type == DOC_STRING && !text_begins(doc_bytes(variable), "TERM=")) {
            err = doc_array_append(&env, arena, *variable);
        }
    }
    return err == ERR_OK ? doc_object_set(process, arena, bytes_of_string("env"), env) : err;
}

/* Encode the process of the container's config.json, with the command in place of its own. */
static enum err encode_process(struct bytes config_text, const struct runtime_exec *exec,
    struct buffer *out, int *out_oom_score_adj)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    struct doc config, process, args = doc_array();
    enum err err = doc_json_decode(config_text, &arena, &config, NULL);
    const struct doc *own = err == ERR_OK ? doc_lookup(&config, "process") : NULL;
    const struct doc *score;

    if (own == NULL || own->type != DOC_OBJECT) {
        return err != ERR_OK ? err : ERR_INVALID;
    }
    process = *own;
    score = doc_lookup(own, "oomScoreAdj");
    *out_oom_score_adj = score != NULL && score->type == DOC_INT ? (int)score->integer : 0;
    err = doc_object_set(&process, &arena, bytes_of_string("terminal"), doc_bool(exec->has_tty));
    if (err == ERR_OK && exec->has_tty) {
        err = set_terminal_type(&process, &arena);
    }
    for (size_t i = 0; err == ERR_OK && exec->command[i] != NULL; i++) {
        err = doc_array_append(&args, &arena, doc_text(exec->command[i]));
    }
    if (err == ERR_OK) {
        err = doc_object_set(&process, &arena, bytes_of_string("args"), args);
    }
    return err == ERR_OK ? doc_json_encode(&process, DOC_JSON_COMPACT, out) : err;
}

/* Given only a command, crun would not apply all of the container's settings, such as its user
 * and working directory. The file is in memory, because the environment can hold Secrets. */
static enum err open_process_file(
    struct engine *engine, const struct runtime_exec *exec, struct launch *launch, int *out_file)
{
    struct error *error = launch->error;
    AUTO(buffer_deinit) struct buffer config = {.size_max = OCI_CONFIG_SIZE_MAX};
    AUTO(buffer_deinit) struct buffer process = {.size_max = OCI_CONFIG_SIZE_MAX};
    char path[FOLDER_PATH_MAX];
    enum err err = engine_container_path(engine, exec->id, "config.json", path, error);

    if (err == ERR_OK) {
        err = folder_read(path, &config, error);
    }
    if (err != ERR_OK) {
        return err;
    }
    err = encode_process(buffer_bytes(&config), exec, &process, &launch->oom_score_adj);
    if (err != ERR_OK) {
        return error_set(error, err, "cannot encode the command: %s", err_text(err));
    }
    *out_file = memfd_create("process.json", MFD_CLOEXEC);
    return *out_file >= 0 && folder_write_all(*out_file, buffer_bytes(&process)) == ERR_OK
               ? ERR_OK
               : folder_fail(error, "write", "process.json");
}

/* crun 1.8 ignores oomScoreAdj in exec, so the command would inherit the agent's protection from
 * the OOM killer. Errors are ignored: the process may have exited. */
static void set_oom_score(const struct launch *launch, int pid)
{
    char path[48];
    AUTO(folder_close) int file = -1;

    (void)snprintf(path, sizeof path, "/proc/%d/oom_score_adj", pid);
    file = open(path, O_WRONLY | O_CLOEXEC);
    if (file >= 0) {
        (void)dprintf(file, "%d", launch->oom_score_adj);
    }
}

static enum err start(struct engine *engine, const char *program, const struct runtime_exec *exec,
    struct launch *launch)
{
    const char *const args[] = {program != NULL ? program : engine->runc, "--root",
        engine->runc_root, "--log", launch->log, "--log-format", "json", "exec", "--pid-file",
        launch->pid_file, "--process", "/proc/self/fd/3", exec->id, NULL};
    struct command command = {.args = args,
        .stdio = {launch->ends[0], launch->ends[1], launch->ends[2]},
        .terminal = exec->has_tty ? launch->terminal : NULL};
    AUTO(folder_close) int process_file = -1;
    enum err err = open_process_file(engine, exec, launch, &process_file);

    if (err != ERR_OK) {
        return err;
    }
    command.extra = process_file;
    err = command_start(&command, &launch->out->pid, launch->error);
    if (err != ERR_OK) {
        return err;
    }
    set_oom_score(launch, launch->out->pid);
    for (int i = 0; i < 3; i++) {
        folder_close(&launch->ends[i]);
    }
    launch->out->process = (int)syscall(SYS_pidfd_open, launch->out->pid, 0);
    return launch->out->process >= 0 ? ERR_OK
                                     : folder_fail(launch->error, "open the process of", args[0]);
}

/* -- Until it runs ----------------------------------------------------------------------------- */

static enum err refuse(struct launch *launch)
{
    char message[RUNTIME_LOG_MESSAGE_SIZE];

    return error_set(launch->error, ERR_IO, "OCI runtime exec failed: %s",
        runtime_log_read_error(launch->log, message) ? message : "no reason was given");
}

/* Poll for the pid file: inotify instances are scarce on a full node, and crun fills the file only
 * after it has created it. The interval grows with the wait. */
static enum err await_ready(struct launch *launch)
{
    struct pollfd ended = {.fd = launch->out->process, .events = POLLIN};
    uint64_t begin = command_now_ms();

    for (uint64_t waited = 0; waited < READY_TIMEOUT_MS; waited = command_now_ms() - begin) {
        bool has_ended = poll(&ended, 1, READY_POLL_MS + (int)(waited / 32)) > 0;
        struct stat about;

        if (stat(launch->pid_file, &about) == 0 && about.st_size > 0) {
            return ERR_OK;
        }
        if (has_ended) {
            return refuse(launch);
        }
    }
    return error_set(launch->error, ERR_TIMEOUT, "the OCI runtime did not start the command");
}

/* Note which process the command is. */
static void find_leader(const struct launch *launch, struct engine_exec *exec)
{
    AUTO(buffer_deinit) struct buffer text = {0};
    struct error ignored;
    uint64_t pid;

    buffer_init(&text, 32);
    if (folder_read(launch->pid_file, &text, &ignored) == ERR_OK &&
        text_read_uint(text_trim(buffer_bytes(&text)), &pid) && pid > 1 && pid <= INT32_MAX) {
        exec->leader = (int)pid;
        exec->leader_ticks = conmon_start_ticks(exec->leader);
        set_oom_score(
            launch, exec->leader); /* The runtime may have forked before it got its own. */
    }
}

void engine_exec_close_io(struct engine_exec *exec)
{
    int *const fds[] = {&exec->io.in, &exec->io.out, &exec->io.err, &exec->io.terminal};

    for (size_t i = 0; i < sizeof fds / sizeof *fds; i++) {
        folder_close(fds[i]);
    }
}

static void give_up(struct engine_exec *exec)
{
    engine_exec_close_io(exec);
    if (exec->pid > 0) {
        (void)kill(exec->pid, SIGKILL); /* Our child, not waited for yet. */
        (void)command_wait(exec->pid);
    }
    folder_close(&exec->process);
}

enum err engine_exec_start(struct engine *engine, const struct runtime_exec *exec,
    struct engine_exec *out_exec, struct error *error)
{
    AUTO(launch_deinit)
    struct launch launch = {.ends = {-1, -1, -1}, .error = error};
    struct engine_exec made = {.io = {-1, -1, -1, -1}, .process = -1};
    AUTO(arena_deinit) struct arena arena = {0};
    struct runtime_record record;
    struct error ignored;
    enum err err;

    arena_init(&arena, RUNTIME_RECORD_SIZE_MAX * 4);
    err = engine_read_running(engine, exec->id, &arena, &record, error);
    if (err == ERR_OK && (exec->command == NULL || exec->command[0] == NULL)) {
        err = error_set(error, ERR_INVALID, "there is no command to run");
    }
    if (err != ERR_OK) {
        return err;
    }
    launch.out = &made;
    err = prepare(engine, exec, &launch);
    if (err == ERR_OK) {
        err = start(engine, record.program, exec, &launch);
    }
    if (err == ERR_OK) {
        err = await_ready(&launch);
    }
    if (err != ERR_OK) {
        give_up(&made);
        if (made.dir[0] != '\0') {
            (void)!folder_remove(made.dir, &ignored); /* Swept away with the runtime's folder. */
        }
        return err;
    }
    find_leader(&launch, &made);
    *out_exec = made;
    return ERR_OK;
}

int engine_exec_end(struct engine_exec *exec)
{
    struct error ignored;
    int code = command_wait(exec->pid);

    folder_close(&exec->process);
    (void)!folder_remove(exec->dir, &ignored); /* A folder with a log and a number. */
    return code;
}

void engine_exec_kill(struct engine_exec *exec)
{
    (void)kill(exec->pid, SIGKILL); /* Our child, not waited for yet. */
    (void)engine_exec_end(exec);
}
