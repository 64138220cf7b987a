/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Starts and stops the agent's confined child processes.
 *
 * A child is this binary, started again with the child's name as argv[0] (children.def). It has
 * none of the agent's memory, environment or descriptors, except for those that it is given.
 *
 *   agent: child_start() ────────────────────────────▶ child: its function in children.def
 *   agent: child_await_ready() ◀── skipped steps ───── child: child_confine()
 *
 * Owner    child_start() and child_stop().
 * Thread   any; these functions block. A child is killed when the thread that started it exits.
 */
#ifndef AGENT_CONFINEMENT_CHILD_LINUX_H
#define AGENT_CONFINEMENT_CHILD_LINUX_H

#include "agent/confinement/child_channel_linux.h"

#define CHILD_FDS_MAX 8
#define CHILD_VARIABLES_MAX 32

struct child_options {
    const char *name;             /* From children.def. */
    const char *const *variables; /* Names of variables to pass on, up to a NULL; may be NULL. */
    const int *fds;               /* They become CHILD_FIRST_FD and so on. */
    size_t fd_count;
};

/* A zeroed struct stands for no child. */
struct child {
    int pid;
    int channel; /* Set it to -1 after passing it to another owner. */
};

MUST_USE enum err child_start(
    const struct child_options *options, struct child *out_child, struct error *error);

/* Kill the child if it still runs, and wait for it. Returns its exit code, 128 plus the number of
 * the signal that ended it, or 0 if there was no child. */
int child_stop(struct child *child);

/* Run the child that argv[0] names, and exit. Returns if it names none. main() calls this first. */
void child_dispatch(int argc, char **argv);

#endif
