/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The environment in which a fork is served. The process makes no outgoing connections, and its
 * wall clock resumes where the fork's log ends, so time stands still while the fork is not running.
 *
 * Thread   one; blocking, before anything else is opened.
 */
#ifndef CLI_HISTORY_FORK_WORLD_H
#define CLI_HISTORY_FORK_WORLD_H

#include "base/env.h"

/* Enter it where `dir` is the data directory of a fork, which `out_is_fork` says. ERR_BUSY:
 * somebody serves it; ERR_CORRUPT and the like: the error names what is wrong. */
MUST_USE enum err fork_world_enter(
    struct env *env, const char *dir, bool *out_is_fork, struct error *error);

/* Have the clock begin at this time, since 1970. */
void fork_world_begin(struct env *env, uint64_t time_ms);

/* Where the archive in `dir`, of a backup, is that of a fork, have the directory say so, and the
 * clock begin where its log ends: what is made of it is a fork again, and its certificates are good
 * then. What a disk does; the error names it. */
MUST_USE enum err fork_world_restore(struct env *env, const char *dir, struct error *error);

#endif
