/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/service/server_files_linux.h"

#include <fcntl.h>
#include <libgen.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/images/folder_linux.h"
#include "base/auto.h"
#include "base/text_match.h"
#include "base/try.h"
#include "cli/recovery/backup_flags.h"
#include "cli/service/server_files_linux_impl.h"
#include "cli/syntax/default_data.h"

bool server_files_announce(const struct server_files *files, const char *path, const char *change)
{
    if (files->options.report != NULL) {
        (void)fprintf(files->options.report, "  %s: %s\n", path, change);
    }
    return !files->options.is_dry_run;
}

bool server_files_allows(const char *path, int mode)
{
    AUTO(folder_close) int fd = open(path, O_PATH | O_CLOEXEC);
    char name[32];

    (void)snprintf(name, sizeof name, "/proc/self/fd/%d", fd);
    return fd >= 0 && env_posix_user_can(name, mode);
}

/* -- Parent directories ------------------------------------------------------------------------ */

static bool is_same(const struct stat *status, const char *path)
{
    struct stat other;

    return stat(path, &other) == 0 && other.st_dev == status->st_dev &&
           other.st_ino == status->st_ino;
}

static bool is_parent(const struct stat *status, const char *path)
{
    char copy[PATH_MAX];

    (void)snprintf(copy, sizeof copy, "%s", path);
    return is_same(status, dirname(copy));
}

/* Under umask 077, directories for credentials in /etc/reckon get mode 0700. */
static bool is_in_config_dir(const struct server_files *files, const char *dir)
{
    char copy[PATH_MAX], top[PATH_MAX], real[PATH_MAX];

    (void)snprintf(copy, sizeof copy, "%s", files->config);
    return text_ends_with(bytes_of_string(dirname(copy)), "/reckon") &&
           realpath(copy, top) != NULL && realpath(dir, real) != NULL &&
           unit_paths_is_below(real, top) &&
           (files->agent->data == NULL || !unit_paths_is_below(real, files->agent->data));
}

/* reckon creates these directories with mode 0700. */
static bool is_reckons(const struct server_files *files, const char *dir, const struct stat *status)
{
    const char *data = files->server->data;
    const char *name = data != NULL ? strrchr(data, '/') : NULL;

    return status->st_uid == 0 && !is_same(status, "/root") &&
           (is_same(status, DEFAULT_DATA_ROOT) || is_parent(status, files->config) ||
               is_in_config_dir(files, dir) ||
               (name != NULL && strcmp(name, "/server") == 0 && is_parent(status, data)));
}

/* The new group must never have the permissions of the old one. */
enum err server_files_set_group(const char *path, gid_t group, mode_t mode, struct error *error)
{
    return chmod(path, mode & ~(mode_t)S_IRWXG) == 0 && chown(path, (uid_t)-1, group) == 0 &&
                   chmod(path, mode) == 0
               ? ERR_OK
               : folder_fail(error, "change the group of", path);
}

/* Other users stay out: files that an administrator has saved there may be readable by all. */
static enum err open_parent(const struct server_files *files, const char *dir, struct error *error)
{
    struct stat status;
    mode_t mode;

    if (stat(dir, &status) != 0) {
        return ERR_OK;
    }
    mode = status.st_mode & ALLPERMS & ~(mode_t)S_IRWXG;
    if (files->options.is_return) {
        return status.st_uid == 0 && status.st_gid == files->user.gid &&
                       server_files_announce(files, dir, "its group becomes root")
                   ? server_files_set_group(dir, 0, mode, error)
                   : ERR_OK;
    }
    if (server_files_allows(dir, X_OK)) {
        return ERR_OK;
    }
    if (!is_reckons(files, dir, &status) ||
        (status.st_gid != 0 && status.st_gid != files->user.gid)) {
        return error_set(error, ERR_FORBIDDEN,
            "the user " SERVER_USER " cannot enter %.150s: allow that, or choose another place",
            dir);
    }
    return server_files_announce(files, dir, "the group " SERVER_USER " may enter it")
               ? server_files_set_group(dir, files->user.gid, mode | S_IXGRP, error)
               : ERR_OK;
}

static enum err open_each(const struct server_files *files, const char *path, struct error *error)
{
    char dir[PATH_MAX];

    for (const char *end = strchr(path + 1, '/'); end != NULL && end[1] != '\0';
         end = strchr(end + 1, '/')) {
        (void)snprintf(dir, sizeof dir, "%.*s", (int)(end - path), path);
        TRY(open_parent(files, dir, error));
    }
    return ERR_OK;
}

enum err server_files_open_parents(
    const struct server_files *files, const char *path, struct error *error)
{
    char real[PATH_MAX];
    enum err err = open_each(files, path, error);

    if (err == ERR_OK && realpath(path, real) != NULL && strcmp(real, path) != 0) {
        err = open_each(files, real, error);
    }
    if (err != ERR_OK) {
        error_prefix(error, "%.150s", path);
    }
    return err;
}

/* -- The agent's files ------------------------------------------------------------------------- */

/* The unit hides the default paths too, but only if they exist when the server starts. */
static enum err protect(const struct server_files *files, const char *path, struct error *error)
{
    struct stat status;

    if (path == NULL || files->options.is_return || files->options.is_running) {
        return ERR_OK;
    }
    if (env_posix_user_controls(path)) {
        return error_set(error, ERR_FORBIDDEN,
            "%.200s is the agent's, but lies in a directory of the server: move it", path);
    }
    if (stat(path, &status) != 0 || (status.st_mode & S_IRWXO) == 0) {
        return ERR_OK;
    }
    if (server_files_announce(files, path, "it is the agent's, so other users lose their access") &&
        chmod(path, status.st_mode & ALLPERMS & ~(mode_t)S_IRWXO) != 0) {
        return folder_fail(error, "chmod", path);
    }
    return ERR_OK;
}

/* -- The settings ------------------------------------------------------------------------------ */

static enum err on_path(const struct unit_path *use, void *data, struct error *error)
{
    struct server_files *files = data;
    struct error own = {0};
    enum err err = ERR_OK;

    if (!use->is_written) {
        err = server_files_transfer_input(files, use->use, use->path, &own);
    } else if (!files->options.is_running) {
        err = server_files_transfer_output(files, use, &own);
    }
    if (err != ERR_OK && error->code == ERR_OK) {
        (void)error_set(error, err, "--%s: %s",
            arguments_flag(arguments_subcommand(SUBCOMMAND_server), use->flag).name, own.text);
    }
    return ERR_OK;
}

static void transfer_file(struct server_files *files, const char *path)
{
    struct error own = {0};

    if (path != NULL && path[0] == '/' &&
        server_files_transfer_input(files, PATH_USE_INPUT, path, &own) != ERR_OK &&
        files->error.code == ERR_OK) {
        files->error = own;
    }
}

/* The variables that take the place of flags, and the one that OpenSSL reads. */
static void transfer_environment(struct server_files *files)
{
    const char *url = files->server->backup_to;
    struct backup_store_options backup;

    if (url != NULL && backup_store_is_s3(url) &&
        backup_flags_store(files->server, url, &backup, NULL) == ERR_OK) {
        transfer_file(
            files, files->server->backup_s3_credentials == NULL ? backup.credentials : NULL);
        transfer_file(files, files->server->backup_s3_endpoint_ca == NULL ? backup.ca_file : NULL);
    }
    transfer_file(files, getenv("SSL_CERT_FILE"));
}

/* Whoever can change the settings can have root give them any file. */
static enum err check_config(const struct server_files *files, struct error *error)
{
    AUTO(found_file_close) struct found_file found = {.fd = -1};
    const bool is_found = found_file_open(&found, files, files->config) == 0;

    if (found.path_writer == FILE_WRITER_SERVER) {
        return error_set(error, ERR_FORBIDDEN,
            "%.200s lies in a directory that the user " SERVER_USER " can change: move it",
            files->config);
    }
    if (is_found && found_file_writer(&found, files) == FILE_WRITER_SERVER) {
        return error_set(error, ERR_FORBIDDEN,
            "the user " SERVER_USER " can change %.200s: let only root write to it", files->config);
    }
    return ERR_OK;
}

enum err server_files_transfer(struct server_files *files)
{
    struct error *error = &files->error, later = {0};

    *error = (struct error){0};
    TRY(check_config(files, error));
    (void)!server_files_transfer_input(files, PATH_USE_INPUT, files->config, error);
    (void)!protect(files, files->agent->data, error->code == ERR_OK ? error : &later);
    (void)!protect(files, files->agent->token_file, error->code == ERR_OK ? error : &later);
    TRY(unit_paths_for_each(SUBCOMMAND_server, files->server, on_path, files, error));
    if (files->options.has_servers_environment) {
        transfer_environment(files);
    }
    return error->code;
}
