/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/setup/unit_paths_linux.h"

#include <errno.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "agent/images/folder_linux.h"
#include "base/text.h"
#include "base/try.h"
#include "cli/syntax/default_data.h"
#include "server/config/service_sandbox.h"

#define EDIT "with systemctl edit reckon-server"

bool unit_paths_is_below(const char *path, const char *dir)
{
    size_t size = strlen(dir);

    return strncmp(path, dir, size) == 0 && (path[size] == '/' || path[size] == '\0');
}

static bool is_temporary(const char *path)
{
    return unit_paths_is_below(path, "/tmp") || unit_paths_is_below(path, "/var/tmp");
}

static bool is_in_home(const char *path)
{
    return service_sandbox_check(path, NULL) != ERR_OK && !is_temporary(path);
}

enum err unit_paths_for_each(enum subcommand_id service, const struct arguments *settings,
    unit_path_fn on_use, void *data, struct error *error)
{
    for (int flag = 0; flag < FLAG_COUNT; flag++) {
        const struct arguments_flag row = arguments_flag(arguments_subcommand(service), flag);
        bool is_output_file = row.path_use == PATH_USE_OUTPUT_FILE;
        struct unit_path use = {.service = service,
            .flag = flag,
            .use = row.path_use,
            .is_written = is_output_file || row.path_use == PATH_USE_OUTPUT_DIR};
        char number[ARGUMENTS_NUMBER_SIZE];
        struct bytes rest, item;

        if (!settings->given[flag] || row.path_use == PATH_USE_NONE) {
            continue;
        }
        rest = bytes_of_string(arguments_value(settings, flag, number));
        while (text_next(&rest, strchr(row.placeholder, ',') != NULL ? ',' : '\0', &item)) {
            enum err err;

            if (!text_begins(item, "/") || (is_output_file && text_begins(item, "/dev/"))) {
                continue;
            }
            (void)snprintf(use.path, sizeof use.path, "%.*s", TEXT_OF(item));
            if (is_output_file) {
                (void)dirname(use.path);
            }
            err = on_use(&use, data, error);
            if (err != ERR_OK) {
                error_prefix(error, "--%s", row.name);
                return err;
            }
        }
    }
    return ERR_OK;
}

/* -- The drop-in ------------------------------------------------------------------------------- */

static enum err append(struct buffer *out, const char *before, const char *path, const char *after)
{
    char line[2 * PATH_MAX];

    (void)snprintf(line, sizeof line, "%s%s%s\n", before, path, after);
    return buffer_append(out, line, strlen(line));
}

static enum err allow_reading(const char *path, struct buffer *out)
{
    char real[PATH_MAX];

    return is_in_home(path) || (realpath(path, real) != NULL && is_in_home(real))
               ? append(out, "[Service]\nProtectHome=read-only", "", "")
               : ERR_OK;
}

/* The unit creates these directories, and the server can write to them. */
static bool is_packaged(const char *path)
{
    return unit_paths_is_below(path, DEFAULT_DATA_ROOT) ||
           unit_paths_is_below(path, UNIT_PATHS_LOGS_DIR);
}

/* The units wait only for the disks of the default data directories. */
static enum err require_mount(const struct unit_path *use, const char *path, struct buffer *out)
{
    bool is_default = unit_paths_is_below(DEFAULT_DATA_ROOT "/server", path) ||
                      unit_paths_is_below(DEFAULT_DATA_ROOT "/agent", path);

    return use->flag == FLAG_data && !is_default
               ? append(out, "[Unit]\nRequiresMountsFor=\"", path, "\"")
               : ERR_OK;
}

static enum err check_place(const struct unit_path *use, const char *path, struct error *error)
{
    if (strpbrk(path, "\"\\%\n") != NULL) {
        return error_set(
            error, ERR_INVALID, "%.200s: the path has one of \" \\ %% or a newline", path);
    }
    return use->service != SUBCOMMAND_server || (use->flag == FLAG_data && is_in_home(path))
               ? ERR_OK
               : service_sandbox_check(path, error);
}

static enum err allow_writing(
    const struct unit_path *use, const char *path, struct buffer *out, struct error *error)
{
    char real[PATH_MAX];
    const char *resolved = realpath(path, real) != NULL ? real : path;

    TRY(check_place(use, path, error));
    if (is_packaged(resolved)) {
        return require_mount(use, resolved, out);
    }
    if ((mkdir(path, 0700) != 0 && errno != EEXIST) || realpath(path, real) == NULL) {
        return folder_fail(error, "create", path);
    }
    TRY(check_place(use, real, error));
    TRY(require_mount(use, real, out));
    if (use->service != SUBCOMMAND_server) {
        return ERR_OK;
    }
    /* The "-" prefix lets the service start even if the directory does not exist. */
    TRY(append(out, "[Service]\nReadWritePaths=\"-", real, "\""));
    return allow_reading(path, out);
}

/* For DIR/server, the server gets DIR, so that it can create its directory again. */
static enum err allow_data(const struct unit_path *use, struct buffer *out, struct error *error)
{
    char parent[PATH_MAX], *name;
    struct stat status;

    memcpy(parent, use->path, sizeof parent);
    name = strrchr(parent, '/');
    if (name == parent || strcmp(name + 1, arguments_subcommand(use->service)->words) != 0) {
        return allow_writing(use, use->path, out, error);
    }
    *name = '\0';
    if (lstat(use->path, &status) == 0) { /* It may be a link or a mount point. */
        TRY(allow_writing(use, use->path, out, error));
    }
    return allow_writing(use, parent, out, error);
}

static enum err allow(const struct unit_path *use, void *out, struct error *error)
{
    if (use->flag == FLAG_data) {
        return allow_data(use, out, error);
    }
    if (use->service != SUBCOMMAND_server) {
        return ERR_OK; /* The agent has no sandbox. */
    }
    return use->is_written ? allow_writing(use, use->path, out, error)
                           : allow_reading(use->path, out);
}

/* systemd does not start a service if a directory that it manages for it is a symbolic link. */
static enum err reset_if_link(const char *setting, const char *dir, struct buffer *out)
{
    struct stat status;

    return lstat(dir, &status) == 0 && S_ISLNK(status.st_mode)
               ? append(out, "[Service]\n", setting, "=")
               : ERR_OK;
}

enum err unit_paths_prepare(enum subcommand_id service, const struct arguments *settings,
    struct buffer *out, struct error *error)
{
    TRY(unit_paths_for_each(service, settings, allow, out, error));
    if (service != SUBCOMMAND_server) {
        return ERR_OK;
    }
    TRY(reset_if_link("StateDirectory", DEFAULT_DATA_ROOT, out));
    return reset_if_link("LogsDirectory", UNIT_PATHS_LOGS_DIR, out);
}

/* -- Diagnosis --------------------------------------------------------------------------------- */

/* An errno, or 0. A missing directory can be created if its nearest ancestor is writable. */
static int find_obstacle(const struct unit_path *use)
{
    char path[PATH_MAX];
    struct statvfs disk;

    memcpy(path, use->path, sizeof path);
    while (access(path, use->is_written ? W_OK : R_OK) != 0) {
        const int obstacle = errno;

        /* Permissions are checked first, but to change them would not be enough. */
        if (obstacle == EACCES && use->is_written && geteuid() != 0 && !is_in_home(path) &&
            statvfs(path, &disk) == 0 && (disk.f_flag & ST_RDONLY) != 0) {
            return EROFS;
        }
        if (obstacle != ENOENT || !use->is_written) {
            return obstacle;
        }
        (void)dirname(path);
    }
    return 0;
}

static enum err check(const struct unit_path *use, void *data, struct error *error)
{
    int obstacle = find_obstacle(use);
    bool is_hidden = obstacle == EACCES && is_in_home(use->path) && access("/home", X_OK) != 0;

    (void)data;
    /* ProtectHome=read-only does not let the server's own user into a private home directory. */
    if ((obstacle == ENOENT && is_temporary(use->path)) || (is_hidden && geteuid() != 0)) {
        return error_set(error, ERR_FORBIDDEN,
            "systemd hides %.120s from the server: move it to %s", use->path,
            use->is_written ? DEFAULT_DATA_ROOT : "/etc/reckon");
    }
    if (is_hidden) {
        return error_set(error, ERR_FORBIDDEN,
            "systemd hides %.120s from the server: move it, or set ProtectHome=read-only " EDIT,
            use->path);
    }
    if (obstacle == EACCES && geteuid() == 0) {
        return error_set(error, ERR_FORBIDDEN,
            "under systemd the server cannot override file permissions: root must own %.120s, and "
            "be allowed to enter its parents",
            use->path);
    }
    if (obstacle == EACCES) {
        return error_set(error, ERR_FORBIDDEN,
            "the server's user may not use %.120s: reckon service confine fixes that, or says why "
            "it cannot",
            use->path);
    }
    if (obstacle == EROFS) {
        return error_set(error, ERR_FORBIDDEN,
            "%.120s is read-only in systemd's sandbox: create the directory, and add it to "
            "ReadWritePaths= " EDIT,
            use->path);
    }
    return ERR_OK;
}

enum err unit_paths_check(const struct arguments *settings, struct error *error)
{
    return unit_paths_for_each(SUBCOMMAND_server, settings, check, NULL, error);
}
