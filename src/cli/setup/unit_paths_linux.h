/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The paths in a service's settings, and what its systemd unit needs to reach them.
 *
 * Thread   one; blocking.
 */
#ifndef CLI_SETUP_UNIT_PATHS_LINUX_H
#define CLI_SETUP_UNIT_PATHS_LINUX_H

#include <limits.h>

#include "base/buffer.h"
#include "cli/arguments.h"

#define UNIT_PATHS_LOGS_DIR "/var/log/reckon"

/* A path that a service reads, or a directory in which it writes. */
struct unit_path {
    enum subcommand_id service;
    int flag;
    enum path_use use;
    bool is_written;
    char path[PATH_MAX];
};

typedef enum err (*unit_path_fn)(const struct unit_path *use, void *data, struct error *error);

/* Whether `path` is `dir` or lies in it, judged by the text alone. */
bool unit_paths_is_below(const char *path, const char *dir);

/* Call `on_use` for each absolute path in the settings, until it fails. */
MUST_USE enum err unit_paths_for_each(enum subcommand_id service, const struct arguments *settings,
    unit_path_fn on_use, void *data, struct error *error);

/* Append the drop-in for the settings of a server or an agent; nothing if the packaged unit
 * suffices. Creates the directories that the drop-in names, but not their parents. ERR_INVALID: a
 * path cannot be used under systemd. */
MUST_USE enum err unit_paths_prepare(enum subcommand_id service, const struct arguments *settings,
    struct buffer *out, struct error *error);

/* In the server's sandbox: if a configured path is out of reach, say why and how to fix it. Returns
 * ERR_FORBIDDEN for the first such path. */
MUST_USE enum err unit_paths_check(const struct arguments *settings, struct error *error);

#endif
