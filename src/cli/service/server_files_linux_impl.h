/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Shared by the parts of server_files_linux.
 */
#ifndef CLI_SERVICE_SERVER_FILES_LINUX_IMPL_H
#define CLI_SERVICE_SERVER_FILES_LINUX_IMPL_H

#include "cli/service/server_files_linux.h"
#include "cli/setup/unit_paths_linux.h"

/* Report a change. Returns whether to make it. */
bool server_files_announce(const struct server_files *files, const char *path, const char *change);

/* Whether the user has the permissions `mode` on `path` itself, whatever those of its parents. */
bool server_files_allows(const char *path, int mode);

MUST_USE enum err server_files_set_group(
    const char *path, gid_t group, mode_t mode, struct error *error);

/* Let the user through the existing parents of `path`, or fail if they are not reckon's own. With
 * `is_return`, undo that. */
MUST_USE enum err server_files_open_parents(
    const struct server_files *files, const char *path, struct error *error);

/* Transfer a path that the server reads, and the files that it refers to. */
MUST_USE enum err server_files_transfer_input(
    const struct server_files *files, int flag, const char *path, struct error *error);

/* Transfer a directory in which the server writes. */
MUST_USE enum err server_files_transfer_output(
    struct server_files *files, const struct unit_path *use, struct error *error);

#endif
