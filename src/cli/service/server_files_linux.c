/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/service/server_files_linux.h"

#include <libgen.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/images/folder_linux.h"
#include "base/auto.h"
#include "base/try.h"
#include "cli/recovery/backup_flags.h"
#include "cli/service/server_files_linux_impl.h"
#include "cli/syntax/default_data.h"

enum { NAMED_SIZE_MAX = 16 << 20 };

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

/* reckon creates these directories with mode 0700. */
static bool is_reckons(const struct server_files *files, const char *dir, const struct stat *status)
{
    const char *data = files->server->data;
    const char *name = data != NULL ? strrchr(data, '/') : NULL;

    return status->st_uid == 0 && !is_same(status, "/root") &&
           (is_same(status, DEFAULT_DATA_ROOT) || is_parent(status, files->config) ||
               server_files_is_private_dir(files, dir) ||
               (name != NULL && strcmp(name, "/server") == 0 && is_parent(status, data)));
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
                   ? server_files_set_group(files, dir, mode, error)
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
    if (server_files_is_private_dir(files, dir)) {
        TRY(server_files_check_private_dir(files, dir, error));
    }
    return server_files_announce(files, dir, "the group " SERVER_USER " may enter it")
               ? server_files_set_group(files, dir, mode | S_IXGRP, error)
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

/* The unit hides the default paths too, but only the files that exist when the server starts. */
static enum err protect(const struct server_files *files, const char *path, struct error *error)
{
    AUTO(found_file_close) struct found_file found = {.fd = -1};
    char name[FOUND_FILE_NAME_SIZE];

    if (path == NULL || files->options.is_return) {
        return ERR_OK;
    }
    if (env_posix_user_controls(path)) {
        return error_set(error, ERR_FORBIDDEN,
            "%.200s is the agent's, but lies in a directory of the server: move it", path);
    }
    if ((found_file_open(&found, files, path) != 0 && stat(path, &found.status) != 0) ||
        (found.status.st_mode & S_IRWXO) == 0) {
        return ERR_OK;
    }
    if (found.fd < 0 || found_file_may_be_planted(&found)) {
        return error_set(error, ERR_FORBIDDEN,
            "%.200s is the agent's, but all users have access to it: run chmod o= on it", path);
    }
    found_file_name(&found, name);
    if (server_files_announce(files, path, "it is the agent's, so other users lose their access") &&
        chmod(name, found.status.st_mode & ALLPERMS & ~(mode_t)S_IRWXO) != 0) {
        return folder_fail(error, "chmod", path);
    }
    return ERR_OK;
}

/* An administrator may share it with other users on purpose, so its mode stays. */
static void check_admin_kubeconfig(const struct server_files *files)
{
    char copy[PATH_MAX], path[FOLDER_PATH_MAX];

    (void)snprintf(copy, sizeof copy, "%s", files->config);
    if (folder_path(path, NULL, "%s/kubeconfig", dirname(copy)) == ERR_OK &&
        env_posix_user_can(path, R_OK)) {
        (void)error_set(server_files_warning(files), ERR_FORBIDDEN,
            "the user " SERVER_USER " may read %.200s, and the sandbox hides that file only until "
            "it is replaced: run chmod o= on it",
            path);
    }
}

/* -- The settings ------------------------------------------------------------------------------ */

static enum err on_path(const struct unit_path *use, void *data, struct error *error)
{
    struct server_files *files = data;
    struct error own = {0};
    enum err err = ERR_OK;

    if (!use->is_written) {
        err = server_files_transfer_input(files, use->use, use->path, &own);
    } else if (!files->options.is_running && !files->round->is_collecting) {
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

static enum err transfer_all(struct server_files *files)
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

static void collect_named(const struct server_files *files)
{
    struct server_files trial = *files;

    trial.options.is_dry_run = true;
    trial.options.report = NULL;
    files->round->is_collecting = true;
    (void)!transfer_all(&trial);
    files->round->is_collecting = false;
    files->round->warning = (struct error){0};
}

enum err server_files_transfer(struct server_files *files)
{
    struct server_files_round round = {.named = {.size_max = NAMED_SIZE_MAX}};

    files->round = &round;
    collect_named(files);
    if (transfer_all(files) == ERR_OK && files->options.is_return) {
        (void)!server_files_review_private_dirs(files, &files->error);
    } else if (files->error.code == ERR_OK && files->options.is_running) {
        check_admin_kubeconfig(files);
        (void)!server_files_review_private_dirs(files, server_files_warning(files));
        files->error = round.warning;
    }
    files->round = NULL;
    buffer_deinit(&round.named);
    return files->error.code;
}
