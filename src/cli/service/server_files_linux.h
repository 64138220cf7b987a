/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Gives the server's user the files and directories that server.yaml names, or takes them back.
 *
 * Thread   one; blocking. It needs root, and the user of env_posix_user_set().
 * Promise  only root chooses the files: no path that the user controls is followed, and no
 *          directory that holds other files changes its owner. One bad path does not stop the work
 * on the others.
 */
#ifndef CLI_SERVICE_SERVER_FILES_LINUX_H
#define CLI_SERVICE_SERVER_FILES_LINUX_H

#include <stdio.h>

#include "base/env.h"
#include "base/env_posix_user.h"
#include "cli/arguments.h"

#define SERVER_USER "reckon-server"

struct server_files_options {
    bool is_return;  /* Give everything back to root. */
    bool is_dry_run; /* Check and report, but change nothing. */
    bool creates;    /* Create the missing directories that the server used to create as root. */
    /* Also transfer a directory that holds a backup, although other servers may share it. */
    bool moves_backup;
    bool is_running; /* The server runs: transfer only its inputs, and report missing ones too. */
    bool has_servers_environment; /* Also transfer the files that environment variables name. */
    FILE *report;                 /* Gets one line per change; may be NULL. */
    const char *hidden; /* The paths that the sandbox hides, separated by spaces; may be NULL. */
};

struct server_files {
    struct env *env;
    struct env_posix_user user;
    const char *config;             /* The path of server.yaml. */
    const struct arguments *server; /* Its settings. */
    const struct arguments *agent;  /* The settings of agent.yaml. */
    struct server_files_options options;
    struct server_files_round *round; /* Internal. */

    bool has_moved_backup; /* A result: the backup's directory has changed its owner. */
    struct error error;    /* A result: the first failure. */
};

/* Returns the code of `files->error`, which names the path and the remedy. */
MUST_USE enum err server_files_transfer(struct server_files *files);

#endif
