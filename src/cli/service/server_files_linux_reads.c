/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The files that the server reads. They stay root's, and the server's group may read them. The
 * server's own loaders tell which files a setting leads to.
 */
#include "cli/service/server_files_linux_impl.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "agent/images/folder_linux.h"
#include "base/auto.h"
#include "base/check.h"
#include "base/text.h"
#include "base/try.h"
#include "server/adopt/adopted_keys.h"
#include "server/config/manifest_dir.h"
#include "server/config/manifest_file.h"
#include "server/data_dir.h"
#include "server/remote/admission_config.h"

#define CANNOT_READ "the user " SERVER_USER " cannot read %.180s, "
#define NOT_REPLACEABLE                                                                            \
    "the server will not start after %.180s is replaced with mode 0600, because "
#define OTHERS_CHANGE "a user other than root can change "

enum { ARENA_MAX = 64 << 20 };

/* The work on one setting. */
struct reader {
    const struct server_files *files;
    const char *doubt;   /* Why root may not have chosen the next files, or NULL. */
    bool is_optional;    /* Its files may be missing. */
    struct error *error; /* The first failure. */
};

static void keep_first(const struct reader *reader, const struct error *error)
{
    if (reader->error->code == ERR_OK) {
        *reader->error = *error;
    }
}

/* -- One file ---------------------------------------------------------------------------------- */

static enum err set_group(const struct reader *reader, const struct found_file *found,
    const char *path, struct error *error)
{
    const struct server_files *files = reader->files;
    const bool is_return = files->options.is_return;
    const mode_t granted = is_return ? 0 : S_IRGRP | (S_ISDIR(found->status.st_mode) ? S_IXGRP : 0);
    const mode_t mode = (found->status.st_mode & ACCESSPERMS & ~(mode_t)S_IRWXG) | granted;
    char name[FOUND_FILE_NAME_SIZE];

    found_file_name(found, name);
    if (server_files_announce(files, path,
            is_return ? "its group becomes root" : "the group " SERVER_USER " may read it") &&
        server_files_set_group(files, name, mode, NULL) != ERR_OK) {
        return folder_fail(error, "let the group " SERVER_USER " read", path);
    }
    return ERR_OK;
}

/* Why root may not have chosen this file, or NULL. In another user's directory, a file of root's
 * with one link is one that root has put there. */
static const char *find_doubt(const struct reader *reader, const struct found_file *found)
{
    if (reader->doubt != NULL) {
        return reader->doubt;
    }
    if (found_file_may_be_planted(found)) {
        return OTHERS_CHANGE "one of its directories, and may have made it a link";
    }
    return found->path_writer != FILE_WRITER_ROOT && !S_ISREG(found->status.st_mode) ? OTHERS_CHANGE
               "one of its directories"
                                                                                     : NULL;
}

/* Whether the server reads the file through its group, which a replacement would lack. */
static bool needs_group(const struct reader *reader, const struct stat *status)
{
    return S_ISREG(status->st_mode) && status->st_uid == 0 &&
           status->st_gid == reader->files->user.gid && (status->st_mode & S_IROTH) == 0;
}

static void check_replaceable(
    const struct reader *reader, const struct found_file *found, const char *path)
{
    const char *doubt = find_doubt(reader, found);
    struct error *warning = server_files_warning(reader->files);

    if (reader->is_optional || !needs_group(reader, &found->status)) {
        return;
    }
    if (doubt != NULL) {
        (void)error_set(warning, ERR_FORBIDDEN,
            NOT_REPLACEABLE "%s: prevent that, or keep the file in /etc/reckon", path, doubt);
    }
}

static enum err grant_file(const struct reader *reader, const struct found_file *found,
    const char *path, struct error *error)
{
    const struct server_files *files = reader->files;
    const struct stat *status = &found->status;
    const int mode = S_ISDIR(status->st_mode) ? R_OK | X_OK : R_OK;
    const char *doubt = find_doubt(reader, found);
    char name[FOUND_FILE_NAME_SIZE];

    found_file_name(found, name);
    if (env_posix_user_can(name, mode)) {
        check_replaceable(reader, found, path);
        return ERR_OK;
    }
    if (status->st_uid != 0 || (status->st_gid != 0 && status->st_gid != files->user.gid)) {
        return error_set(error, ERR_FORBIDDEN,
            CANNOT_READ "which belongs to another user or group: chown it to root:root, or let the "
                        "group " SERVER_USER " read it",
            path);
    }
    if (doubt != NULL) {
        return error_set(error, ERR_FORBIDDEN,
            CANNOT_READ "and %s: prevent that, or let the group " SERVER_USER " read it", path,
            doubt);
    }
    if (S_ISDIR(status->st_mode) && !env_posix_user_can(name, X_OK) &&
        server_files_is_private_dir(files, path)) {
        /* At a start, a refusal would stop the server. */
        TRY(files->options.creates ? server_files_protect_unnamed(files, path, error) : ERR_OK);
        TRY(server_files_check_private_dir(files, path, error));
    }
    return set_group(reader, found, path, error);
}

static enum err grant(const struct reader *reader, const struct found_file *found, const char *path,
    struct error *error)
{
    const struct server_files_options *options = &reader->files->options;
    struct server_files parents = *reader->files;
    char name[FOUND_FILE_NAME_SIZE];

    if (found->hidden_by.size > 0 && !options->is_return) {
        return error_set(error, ERR_FORBIDDEN,
            "systemd hides %.*s from the server, and %.180s leads there: keep the file in "
            "/etc/reckon",
            TEXT_OF(found->hidden_by), path);
    }
    if (reader->doubt != NULL || found->path_writer != FILE_WRITER_ROOT) {
        parents.options.is_dry_run = true;
        parents.options.report = NULL;
    }
    TRY(server_files_open_parents(&parents, path, error));
    if (options->is_return) {
        return found->status.st_uid == 0 && found->status.st_gid == parents.user.gid
                   ? set_group(reader, found, path, error)
                   : ERR_OK;
    }
    TRY(grant_file(reader, found, path, error));
    /* Before a start, a later setting may still open a parent. */
    found_file_name(found, name);
    return options->is_dry_run || env_posix_user_can(options->is_running ? path : name, R_OK)
               ? ERR_OK
               : error_set(error, ERR_FORBIDDEN,
                     CANNOT_READ "and reckon cannot change that: let the group " SERVER_USER
                                 " read it and enter its directories",
                     path);
}

/* Before a start, the server itself reports what is missing, and the files in its own directories
 * are yet to change their owner. */
static enum err explain(const struct reader *reader, const struct found_file *found,
    const char *path, int failure, struct error *error)
{
    const struct server_files_options *options = &reader->files->options;
    struct stat status;

    if (options->is_return) {
        return ERR_OK;
    }
    if (env_posix_user_can(path, R_OK) && found->hidden_by.size == 0) {
        if (stat(path, &status) == 0 && needs_group(reader, &status)) {
            (void)error_set(server_files_warning(reader->files), ERR_FORBIDDEN,
                NOT_REPLACEABLE "the server can change where that path leads: keep the file in "
                                "/etc/reckon",
                path);
        }
        return ERR_OK;
    }
    if (failure == EPERM && found->path_writer == FILE_WRITER_SERVER &&
        (options->is_running || !env_posix_user_controls(path))) {
        return error_set(error, ERR_FORBIDDEN,
            CANNOT_READ "and can change where that path leads: keep the file in /etc/reckon", path);
    }
    return options->is_running && !reader->is_optional
               ? error_set(error, ERR_NOT_FOUND, "cannot open %.200s: %s: put the file back", path,
                     strerrordesc_np(failure))
               : ERR_OK;
}

/* `type` is S_IFREG or S_IFDIR. Returns whether `found` is open, and of that type. */
static bool share(
    const struct reader *reader, const char *path, mode_t type, struct found_file *found)
{
    const int failure = found_file_open(found, reader->files, path);
    const bool is_found = failure == 0 && (found->status.st_mode & S_IFMT) == type;
    struct error error = {0};

    if (is_found && reader->files->round->is_collecting) {
        server_files_note_named(reader->files, &found->status);
    } else if (is_found) {
        (void)!grant(reader, found, path, &error);
    } else if (failure != 0) {
        (void)!explain(reader, found, path, failure, &error);
    } else if (reader->files->options.is_running) {
        (void)error_set(&error, ERR_INVALID, "%.200s is not a %s: replace it by one", path,
            type == S_IFDIR ? "directory" : "regular file");
    }
    keep_first(reader, &error);
    return is_found;
}

static void share_file(void *data, const char *path)
{
    AUTO(found_file_close) struct found_file found = {.fd = -1};

    (void)share(data, path, S_IFREG, &found);
}

/* -- Directories ------------------------------------------------------------------------------- */

/* Returns whether it is a directory. Unless root alone decides what is in it, `reader` only checks
 * its files from now on. */
static bool share_dir(struct reader *reader, const char *path)
{
    AUTO(found_file_close) struct found_file found = {.fd = -1};

    if (!share(reader, path, S_IFDIR, &found)) {
        return false;
    }
    if (found.has_untrusted_link || found_file_writer(&found, reader->files) != FILE_WRITER_ROOT) {
        reader->doubt = OTHERS_CHANGE "one of its directories";
    }
    return true;
}

struct manifests {
    struct reader reader;
    const char *path;
    unsigned depth; /* Levels of subdirectories that may still be entered. */
};

static void share_manifests(struct manifests *dir);

/* Saves the work on each name of the path. */
static bool is_known_readable(const struct server_files *files, const char *path)
{
    return files->options.is_running && env_posix_user_can(path, R_OK);
}

static void on_name_listed(void *data, const char *name)
{
    const struct manifests *parent = data;
    struct reader reader = parent->reader;
    char path[FOLDER_PATH_MAX];
    struct stat status;

    if (folder_path(path, NULL, "%s/%s", parent->path, name) != ERR_OK ||
        lstat(path, &status) != 0) {
        return;
    }
    if (S_ISDIR(status.st_mode)) {
        share_manifests(&(struct manifests){reader, path, parent->depth - 1});
    } else if (!manifest_file_is_named(name)) {
        return;
    } else if (S_ISLNK(status.st_mode) && !reader.files->options.is_return) {
        reader.doubt = "it is a link, which may have come with the manifests";
        share_file(&reader, path);
    } else if (S_ISREG(status.st_mode) && reader.files->round->is_collecting) {
        server_files_note_named(reader.files, &status);
    } else if (S_ISREG(status.st_mode) && !is_known_readable(reader.files, path)) {
        share_file(&reader, path);
    }
}

static void share_manifests(struct manifests *dir)
{
    struct error error = {0};

    if (share_dir(&dir->reader, dir->path) && dir->depth > 0 &&
        folder_list(dir->path, on_name_listed, dir, &error) != ERR_OK) {
        keep_first(&dir->reader, &error);
    }
}

/* kubeadm's directory also has keys that the server does not need. */
static void share_keys(struct reader *reader, const char *dir)
{
    char path[FOLDER_PATH_MAX];

    if (!share_dir(reader, dir)) {
        return;
    }
    for (const char *const *name = adopted_keys_file_names; *name != NULL; name++) {
        if (folder_path(path, NULL, "%s/%s", dir, *name) == ERR_OK) {
            share_file(reader, path);
        }
    }
}

/* -- Files that name other files --------------------------------------------------------------- */

/* Root does not parse what the server can write. The text comes from the file that was checked. */
static enum err read_config(void *data, const char *path, struct buffer *out, struct error *error)
{
    AUTO(found_file_close) struct found_file found = {.fd = -1};
    struct reader *reader = data;
    const bool is_found = share(reader, path, S_IFREG, &found);
    const enum file_writer writer =
        is_found ? found_file_writer(&found, reader->files) : found.path_writer;
    char name[FOUND_FILE_NAME_SIZE];

    if (writer == FILE_WRITER_SERVER) {
        return error_set(error, ERR_FORBIDDEN,
            "the user " SERVER_USER " can change %.150s, so it gets no access to the files named "
            "there: keep it in /etc/reckon, and let only root write to it",
            path);
    }
    if (!is_found) {
        return error_set(error, ERR_NOT_FOUND, "cannot open %.200s", path);
    }
    if (writer != FILE_WRITER_ROOT || found_file_may_be_planted(&found)) {
        reader->doubt = OTHERS_CHANGE "the file that names it";
    }
    found_file_name(&found, name);
    return data_dir_read_path(reader->files->env, name, out, error);
}

static void share_config(struct reader *reader, enum path_use use, const char *path)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    const struct server_files *files = reader->files;
    const struct client_config_visitor visitor = {read_config, share_file, reader};
    const struct admission_config_file file = {
        path, arguments_list(&files->server->admission_control_config_mounts), &visitor};
    struct webhook_credentials credentials;
    struct cluster_settings settings = {0};
    struct client_config config;
    struct error error = {0};
    enum err err =
        use == PATH_USE_ADMISSION
            ? admission_config_load(files->env, file, &arena, &credentials, &settings, &error)
            : client_config_load(files->env, path,
                  &(struct client_config_options){.visitor = &visitor}, &arena, &config, &error);

    /* At a start, the server itself reports an invalid file. */
    if (err != ERR_OK && files->options.is_running) {
        keep_first(reader, &error);
    }
}

enum err server_files_transfer_input(
    const struct server_files *files, enum path_use use, const char *path, struct error *error)
{
    struct reader reader = {.files = files,
        .is_optional = use == PATH_USE_MANIFESTS || use == PATH_USE_PKI_DIR,
        .error = error};

    if (use == PATH_USE_MANIFESTS) {
        share_manifests(&(struct manifests){reader, path, MANIFEST_DIR_DEPTH_MAX});
    } else if (use == PATH_USE_PKI_DIR) {
        share_keys(&reader, path);
    } else if (use == PATH_USE_KUBECONFIG || use == PATH_USE_ADMISSION) {
        share_config(&reader, use, path);
    } else {
        CHECK(use == PATH_USE_INPUT);
        share_file(&reader, path);
    }
    return error->code;
}
