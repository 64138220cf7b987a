/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Shared by the parts of server_files_linux.
 */
#ifndef CLI_SERVICE_SERVER_FILES_LINUX_IMPL_H
#define CLI_SERVICE_SERVER_FILES_LINUX_IMPL_H

#include <sys/stat.h>

#include "cli/service/server_files_linux.h"
#include "cli/setup/unit_paths_linux.h"

#define FOUND_FILE_NAME_SIZE 32

/* Who can change a file or a directory, from the most trusted to the least. */
enum file_writer { FILE_WRITER_ROOT, FILE_WRITER_OTHERS, FILE_WRITER_SERVER };

struct found_file {
    int fd; /* O_PATH, or -1. */
    struct stat status;
    enum file_writer path_writer; /* Who can make the path lead elsewhere; set on failure too. */
    bool has_untrusted_link; /* It followed a symbolic link that a user other than root can move. */
    struct bytes hidden_by; /* The entry of `options.hidden` that the path leads through, if any. */
};

/* The state of one server_files_transfer(). */
struct server_files_round {
    bool is_collecting;   /* This pass changes nothing, and only fills `named`. */
    struct buffer named;  /* The device and inode of each file that the settings lead to. */
    struct error warning; /* The first problem that does not yet keep the server from a file. */
};

/* Returns an errno, or 0. EPERM: the server's user can change the path, so it was not followed. */
int found_file_open(struct found_file *found, const struct server_files *files, const char *path);

void found_file_close(struct found_file *found);

/* A path that leads to the open file, whatever happens to its name. */
void found_file_name(const struct found_file *found, char out_name[FOUND_FILE_NAME_SIZE]);

/* Who can change the contents. */
enum file_writer found_file_writer(
    const struct found_file *found, const struct server_files *files);

/* Whether a user other than root can have made it a link to a file from elsewhere. */
bool found_file_may_be_planted(const struct found_file *found);

/* Where to put a warning; NULL if there already is one. */
struct error *server_files_warning(const struct server_files *files);

/* Record that a setting leads to the file. */
void server_files_note_named(const struct server_files *files, const struct stat *status);

/* Whether `dir` is a subdirectory of /etc/reckon. Under umask 077, those get mode 0700. */
bool server_files_is_private_dir(const struct server_files *files, const char *dir);

/* Fail if entering `dir` gives the user a file that no setting names. */
MUST_USE enum err server_files_check_private_dir(
    const struct server_files *files, const char *dir, struct error *error);

/* Close those files to other users, where that is safe. */
MUST_USE enum err server_files_protect_unnamed(
    const struct server_files *files, const char *dir, struct error *error);

/* Check the subdirectories of /etc/reckon that were opened earlier, whether or not a setting still
 * leads through them. With `is_return`, close them. */
MUST_USE enum err server_files_review_private_dirs(
    const struct server_files *files, struct error *error);

/* Report a change. Returns whether to make it. */
bool server_files_announce(const struct server_files *files, const char *path, const char *change);

/* Whether the user has the permissions `mode` on `path` itself, whatever those of its parents. */
bool server_files_allows(const char *path, int mode);

/* Give `path` to the server's group, or with `is_return` to root's, with the group bits of `mode`.
 * Nobody else that an ACL names gains or loses a right. */
MUST_USE enum err server_files_set_group(
    const struct server_files *files, const char *path, mode_t mode, struct error *error);

/* Let the user through the existing parents of `path`, or fail if they are not reckon's own. With
 * `is_return`, undo that. */
MUST_USE enum err server_files_open_parents(
    const struct server_files *files, const char *path, struct error *error);

/* Transfer a path that the server reads, and the files that it refers to. `error` must be
 * zeroed. */
MUST_USE enum err server_files_transfer_input(
    const struct server_files *files, enum path_use use, const char *path, struct error *error);

/* Transfer a directory in which the server writes. */
MUST_USE enum err server_files_transfer_output(
    struct server_files *files, const struct unit_path *use, struct error *error);

#endif
