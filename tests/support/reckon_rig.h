/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Real servers, each a process of its own, and subcommands that run in the test's.
 *
 * Owner    the test; init/deinit. Whatever goes wrong in here fails the running test.
 * Thread   one.
 * Limit    RECKON_RIG_SERVERS_MAX servers; RECKON_RIG_TEXT_MAX bytes that a subcommand prints.
 */
#ifndef SUPPORT_RECKON_RIG_H
#define SUPPORT_RECKON_RIG_H

#include <stdbool.h>
#include <sys/types.h>

#include "cli/arguments.h"

#define RECKON_RIG_SERVERS_MAX 5
#define RECKON_RIG_TEXT_MAX (1u << 20)

struct reckon_rig {
    const char *program;
    char dir[64]; /* Removed at the end. */
    struct {
        pid_t pid;         /* 0: not running. */
        char data[96];     /* Its data directory. */
        char address[280]; /* Where it was reached last. */
        char metrics[300];
    } servers[RECKON_RIG_SERVERS_MAX + 1]; /* From 1 on. */
    char out[RECKON_RIG_TEXT_MAX];         /* What the last subcommand printed. */
    char err[RECKON_RIG_TEXT_MAX];
};

/* `program` is the binary that runs servers. */
void reckon_rig_init(struct reckon_rig *rig, const char *program);
void reckon_rig_deinit(struct reckon_rig *rig);

/* Start server `number` where it was, or anew: the first of a cluster, or with `token` to join one;
 * further flags end with NULL. Returns when it serves, or, where it ends before that, its exit
 * code. */
enum { RECKON_RIG_SERVING = -1 };
int reckon_rig_start(struct reckon_rig *rig, int number, const char *token, ...);

/* Servers 1 to `count`, all of them voters. Each has stored that, and reaches the others. */
void reckon_rig_start_cluster(struct reckon_rig *rig, int count);

/* End it with this signal and wait; returns its exit code, -1 where the signal killed it. */
int reckon_rig_stop(struct reckon_rig *rig, int number, int signal);

/* Carry out a subcommand in this process: the words and flags end with NULL. Gives its exit code;
 * out and err have what it printed. */
int reckon_rig_run(struct reckon_rig *rig, ...);

/* The same until the exit code is 0 and `text` stands in what was printed. */
void reckon_rig_wait(struct reckon_rig *rig, const char *text, ...);

/* Wait until the server exits by itself; returns its exit code. */
int reckon_rig_await_end(struct reckon_rig *rig, int number);

/* Kill the server at a moment when its journal holds acknowledged writes that its archive lacks.
 * Returns how many objects /things//N (N from 0) were written for that. */
int reckon_rig_kill_unarchived(struct reckon_rig *rig, int number);

/* Assert that the server has the first `count` of those objects. */
void reckon_rig_assert_things(struct reckon_rig *rig, int number, int count);

/* A token for one server, valid until the next call. */
const char *reckon_rig_token(struct reckon_rig *rig, int number);

/* Transfer leadership to server `number`, unless it is the leader. */
void reckon_rig_make_leader(struct reckon_rig *rig, int number);

/* A figure in the status of server `number`. */
uint64_t reckon_rig_figure(struct reckon_rig *rig, int number, const char *name);

/* Wait until that figure is at least `minimum`, and return it. */
uint64_t reckon_rig_await_figure(
    struct reckon_rig *rig, int number, const char *name, uint64_t minimum);

#endif
