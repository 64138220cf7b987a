/* SPDX-License-Identifier: Apache-2.0 */
/* The directories in which the server writes. They belong to its user. */
#include "cli/service/server_files_linux_impl.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/images/folder_linux.h"
#include "base/auto.h"
#include "base/text.h"
#include "base/try.h"
#include "cli/syntax/default_data.h"
#include "log/repair/quarantine.h"
#include "server/backup/backup_object.h"

enum { DEPTH_MAX = 16, MODE_PRIVATE = 0700, MODE_PASSABLE = 0710 };

struct output {
    struct server_files *files;
    int flag;
    const char *path; /* Without symbolic links. */
    struct stat status;
    bool is_logs_dir;
    bool is_dry_run;
    size_t changes;
    struct error *error;
};

/* -- What belongs in a directory --------------------------------------------------------------- */

/* Rotated and temporary files begin like the file itself. */
static bool has_stem_of(const char *name, const char *path)
{
    const char *base = path != NULL && path[0] == '/' ? strrchr(path, '/') + 1 : "";
    const size_t size = strcspn(base, ".");

    return size > 0 && strncmp(name, base, size) == 0 &&
           (name[size] == '\0' || name[size] == '.' || name[size] == '-');
}

static bool is_backup_object(const char *name)
{
    const char *extension = strrchr(name, '.');
    struct backup_name parsed;

    return text_begins(bytes_of_string(name), "reckon-backup-") ||
           (extension != NULL && strcmp(extension, ".tmp") == 0) ||
           backup_name_parse(bytes_of_string(name), &parsed) == ERR_OK;
}

/* The snapshots of NetApp, Btrfs and ZFS, and NFS's names for deleted files that are still open. */
static bool is_file_systems(const char *name)
{
    const struct bytes text = bytes_of_string(name);

    return text_begins(text, ".snapshot") || text_is(text, ".zfs") || text_begins(text, ".nfs");
}

static bool is_servers(const struct output *output, int dir, const char *name, bool is_dir)
{
    const struct arguments *settings = output->files->server;
    const struct bytes text = bytes_of_string(name);

    if (output->is_logs_dir) {
        return true;
    }
    if (output->flag == FLAG_backup_to) {
        return !is_dir && is_backup_object(name);
    }
    if (output->flag != FLAG_data) {
        return !is_dir && (has_stem_of(name, settings->audit_log_path) ||
                              has_stem_of(name, settings->witness));
    }
    if (!is_dir) {
        return faccessat(dir, "pki", F_OK, AT_SYMLINK_NOFOLLOW) == 0;
    }
    return text_is(text, "pki") || text_is(text, "manifests") || text_is(text, ".incomplete") ||
           text_begins(text, QUARANTINE_PREFIX);
}

/* -- Changing owners --------------------------------------------------------------------------- */

static void close_listing(DIR **listing)
{
    if (*listing != NULL) {
        (void)closedir(*listing);
    }
}

static enum err change_owner(
    struct output *output, int fd, const struct stat *status, const char *name)
{
    const struct server_files *files = output->files;
    const bool is_return = files->options.is_return;
    const bool is_plain = S_ISDIR(status->st_mode) || S_ISREG(status->st_mode);

    if ((status->st_uid == files->user.uid) != is_return || (!is_plain && !is_return)) {
        return ERR_OK;
    }
    if (!is_plain) { /* A server that runs as root would follow it. */
        return error_set(output->error, ERR_FORBIDDEN,
            "%.150s in %.150s is a link or a special file: remove it", name, output->path);
    }
    if (!is_return && S_ISREG(status->st_mode) && status->st_nlink != 1) {
        return error_set(output->error, ERR_FORBIDDEN,
            "%.150s in %.150s has another hard link: replace it by a copy", name, output->path);
    }
    output->changes++;
    if (!output->is_dry_run && fchownat(fd, "", is_return ? 0 : files->user.uid,
                                   is_return ? 0 : files->user.gid, AT_EMPTY_PATH) != 0) {
        return error_set(output->error, err_from_errno(errno),
            "cannot change the owner of %.150s in %.150s: %s", name, output->path,
            strerrordesc_np(errno));
    }
    return ERR_OK;
}

static enum err visit_dir(struct output *output, int fd, unsigned depth);

/* Everything goes through one descriptor, so the entry cannot be replaced after its check. */
static enum err visit_entry(struct output *output, int dir, const char *name, unsigned depth)
{
    AUTO(folder_close) int fd = openat(dir, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    struct stat status;

    if (fd < 0 || fstat(fd, &status) != 0) {
        return errno == ENOENT ? ERR_OK : folder_fail(output->error, "list", output->path);
    }
    if (depth == 0 && !is_servers(output, dir, name, S_ISDIR(status.st_mode))) {
        if (is_file_systems(name) || output->files->options.is_return ||
            output->status.st_uid != 0) {
            return ERR_OK;
        }
        return error_set(output->error, ERR_FORBIDDEN,
            "the user " SERVER_USER " must own %.150s, which also holds %.100s: choose a directory "
            "that only the server uses",
            output->path, name);
    }
    if (S_ISDIR(status.st_mode)) {
        if (status.st_dev != output->status.st_dev || depth == DEPTH_MAX) {
            return ERR_OK;
        }
        TRY(visit_dir(output, fd, depth + 1));
    }
    return change_owner(output, fd, &status, name);
}

static enum err visit_dir(struct output *output, int fd, unsigned depth)
{
    int readable = openat(fd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    AUTO(close_listing) DIR *listing = readable >= 0 ? fdopendir(readable) : NULL;

    if (listing == NULL) {
        (void)folder_fail(output->error, "list", output->path);
        folder_close(&readable);
        return output->error->code;
    }
    for (;;) {
        const struct dirent *entry;

        errno = 0;
        entry = readdir(listing);
        if (entry == NULL) {
            return errno == 0 ? ERR_OK : folder_fail(output->error, "list", output->path);
        }
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0 &&
            strcmp(entry->d_name, "lost+found") != 0) {
            TRY(visit_entry(output, fd, entry->d_name, depth));
        }
    }
}

/* The directory itself comes last, so that an interrupted transfer is repeated. */
static enum err visit(struct output *output, bool is_dry_run)
{
    AUTO(folder_close) int fd = open(output->path, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);

    if (fd < 0) {
        return folder_fail(output->error, "open", output->path);
    }
    output->is_dry_run = is_dry_run;
    output->changes = 0;
    TRY(visit_dir(output, fd, 0));
    return change_owner(output, fd, &output->status, ".");
}

/* -- Directories ------------------------------------------------------------------------------- */

static bool holds(const char *dir, const char *path)
{
    char real[PATH_MAX];

    return path != NULL && (unit_paths_is_below(path, dir) ||
                               (realpath(path, real) != NULL && unit_paths_is_below(real, dir)));
}

/* These may be empty now, but root will trust what is in them. */
static bool is_shared(const struct output *output)
{
    static const char *const system[] = {
        "/home", "/media", "/mnt", "/opt", "/root", "/srv", "/var/backups", "/var/log/audit"};
    const struct server_files *files = output->files;
    const char *path = output->path;

    for (size_t i = 0; i < sizeof system / sizeof system[0]; i++) {
        if (strcmp(path, system[i]) == 0) {
            return true;
        }
    }
    return holds(path, files->config) || holds(path, files->agent->data) ||
           holds(path, files->agent->token_file) ||
           (output->flag != FLAG_data && holds(path, files->server->data));
}

static enum err check_owner(const struct output *output)
{
    if (output->status.st_uid != 0) {
        return error_set(output->error, ERR_FORBIDDEN,
            "%.200s belongs to another user: give it to root or to " SERVER_USER, output->path);
    }
    if (is_shared(output)) {
        return error_set(output->error, ERR_FORBIDDEN,
            "the user " SERVER_USER " must own %.200s, which is also for other files: choose a "
            "directory that only the server uses",
            output->path);
    }
    return ERR_OK;
}

static enum err transfer(struct output *output)
{
    struct server_files *files = output->files;
    const struct server_files_options *options = &files->options;
    const bool is_users = output->status.st_uid == files->user.uid;
    const bool is_backup = output->flag == FLAG_backup_to;

    if (is_backup && !options->moves_backup && (options->is_return || is_users)) {
        return ERR_OK; /* It may have millions of files. */
    }
    if (!options->is_return && !is_users) {
        if (output->flag != FLAG_data && server_files_allows(output->path, W_OK | X_OK)) {
            return ERR_OK;
        }
        TRY(check_owner(output));
    }
    TRY(visit(output, true));
    if (is_backup && !options->moves_backup && output->changes > 1) {
        return error_set(output->error, ERR_FORBIDDEN,
            "%.120s holds the backup of servers that run as root: run reckon service confine on "
            "them, or if none is left, chown -R " SERVER_USER ": %.120s",
            output->path, output->path);
    }
    if (output->changes == 0 || !server_files_announce(files, output->path,
                                    options->is_return ? "root gets it and its contents"
                                                       : SERVER_USER " gets it and its contents")) {
        return ERR_OK;
    }
    files->has_moved_backup |= is_backup;
    return visit(output, false);
}

/* Any other directory may be missing because its disk is not mounted yet. */
static void create(const struct server_files *files, int flag, const char *path)
{
    const bool is_packaged = unit_paths_is_below(path, DEFAULT_DATA_ROOT);
    char parent[PATH_MAX];

    for (const char *end = strchr(path + 1, '/'); is_packaged && end != NULL && end[1] != '\0';
         end = strchr(end + 1, '/')) {
        (void)snprintf(parent, sizeof parent, "%.*s", (int)(end - path), path);
        if (mkdir(parent, MODE_PRIVATE) == 0) {
            (void)!server_files_set_group(files, parent, MODE_PASSABLE, NULL);
        }
    }
    if (is_packaged || strcmp(path, UNIT_PATHS_LOGS_DIR) == 0 ||
        (flag == FLAG_data && strcmp(strrchr(path, '/'), "/server") == 0)) {
        (void)mkdir(path, MODE_PRIVATE); /* The server reports a missing directory. */
    }
}

enum err server_files_transfer_output(
    struct server_files *files, const struct unit_path *use, struct error *error)
{
    const bool is_logs_dir = unit_paths_is_below(use->path, UNIT_PATHS_LOGS_DIR);
    const char *path = is_logs_dir ? UNIT_PATHS_LOGS_DIR : use->path;
    const char *data = files->server->data;
    char real[PATH_MAX];
    struct output output = {.files = files,
        .flag = use->flag,
        .path = real,
        .is_logs_dir = is_logs_dir,
        .error = error};

    if (use->flag != FLAG_data && data != NULL && unit_paths_is_below(path, data)) {
        return ERR_OK;
    }
    if (env_posix_user_controls(path)) {
        return use->flag != FLAG_data
                   ? ERR_OK
                   : error_set(error, ERR_FORBIDDEN,
                         "%.200s lies in a directory of " SERVER_USER ": give that to root", path);
    }
    if (files->options.creates) {
        create(files, use->flag, path);
    }
    TRY(server_files_open_parents(files, path, error));
    return realpath(path, real) != NULL && stat(real, &output.status) == 0 ? transfer(&output)
                                                                           : ERR_OK;
}
