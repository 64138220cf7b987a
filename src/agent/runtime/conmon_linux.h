/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Containers under conmon, which outlives us: it writes a container's output to a file in the CRI
 * format, and its exit code to another.
 *
 * Owner    nothing is kept between calls.
 * Thread   any; these block.
 */
#ifndef AGENT_RUNTIME_CONMON_LINUX_H
#define AGENT_RUNTIME_CONMON_LINUX_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "base/error.h"

struct conmon_container {
    const char *conmon; /* Program. */
    const char *runc;   /* Program. */
    const char *root;   /* Where the OCI runtime keeps its state. */
    const char *id;
    const char *bundle;      /* Folder with config.json; conmon's own files go there, too. */
    const char *exit_dir;    /* The exit code goes to the file EXIT_DIR/ID, by a rename. */
    const char *persist_dir; /* Before that, it goes to PERSIST_DIR/exit. */
    const char *log_path;
    bool has_stdin;
    bool is_stdin_once;
    bool has_tty;
};

/* Have it created, not started; gives its first process. The error has what the OCI runtime said:
 * ERR_IO. */
MUST_USE enum err conmon_create(
    const struct conmon_container *container, int *out_pid, struct error *error);

/* Let the program of a created container run. ERR_NOT_FOUND where it has gone already. */
MUST_USE enum err conmon_start(
    const struct conmon_container *container, int pid, struct error *error);

/* When the process began, in ticks since the machine did (proc(5), stat, field 22); 0 where there
 * is no such process, or it is dead and only waited for. */
uint64_t conmon_start_ticks(int pid);

/* Send a signal to the process, if it is still the one that began then. ERR_NOT_FOUND. */
MUST_USE enum err conmon_kill(int pid, uint64_t start_ticks, int signal);

/* The process id that the conmon of the bundle has written down; 0 where there is none. */
int conmon_pid(const char *bundle);

/* Whether the conmon of the bundle runs. The bundle must be named after the container's ID. */
bool conmon_is_running(const char *bundle);

/* Wait until the conmon of the bundle has written everything and ended; one that does not is
 * killed. Its container must have ended, and the bundle must be named after the container's ID. */
void conmon_await_end(const char *bundle);

#endif
