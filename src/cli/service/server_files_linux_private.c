/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The private subdirectories of /etc/reckon. Their mode may be all that protects the files in them,
 * so the server's user may enter one only if that gives it nothing but the files of its settings.
 */
#include "cli/service/server_files_linux_impl.h"

#include <fts.h>
#include <libgen.h>
#include <stdlib.h>
#include <unistd.h>

#include "agent/images/folder_linux.h"
#include "base/auto.h"
#include "base/text_match.h"

struct identity {
    uint64_t device, inode;
};

/* If the list is full, the file counts as not named, which grants less. */
void server_files_note_named(const struct server_files *files, const struct stat *status)
{
    const struct identity identity = {status->st_dev, status->st_ino};

    (void)!buffer_append(&files->round->named, &identity, sizeof identity);
}

static bool is_named(const struct server_files *files, const struct stat *status)
{
    const struct identity identity = {status->st_dev, status->st_ino};
    const struct bytes named = buffer_bytes(&files->round->named);

    for (size_t at = 0; at < named.size; at += sizeof identity) {
        if (memcmp(named.base + at, &identity, sizeof identity) == 0) {
            return true;
        }
    }
    return false;
}

static bool find_config_dir(const struct server_files *files, char out_dir[PATH_MAX])
{
    char copy[PATH_MAX];

    (void)snprintf(copy, sizeof copy, "%s", files->config);
    return text_ends_with(bytes_of_string(dirname(copy)), "/reckon") &&
           realpath(copy, out_dir) != NULL;
}

bool server_files_is_private_dir(const struct server_files *files, const char *dir)
{
    char top[PATH_MAX], real[PATH_MAX];

    return find_config_dir(files, top) && realpath(dir, real) != NULL &&
           unit_paths_is_below(real, top) && strcmp(real, top) != 0 &&
           (files->agent->data == NULL || !unit_paths_is_below(real, files->agent->data));
}

typedef enum err (*entry_fn)(
    const struct server_files *files, FTS *tree, FTSENT *entry, struct error *error);

/* Visit all that is below `dir`, without following links, until `on_entry` fails. */
static enum err for_each_below(
    const struct server_files *files, char *dir, entry_fn on_entry, struct error *error)
{
    FTS *tree = fts_open((char *[]){dir, NULL}, FTS_PHYSICAL | FTS_COMFOLLOW | FTS_NOCHDIR, NULL);
    enum err err = ERR_OK;
    FTSENT *entry;

    if (tree == NULL) {
        return folder_fail(error, "list", dir);
    }
    while (err == ERR_OK && (entry = fts_read(tree)) != NULL) {
        if (entry->fts_level > 0) {
            err = on_entry(files, tree, entry, error);
        }
    }
    (void)fts_close(tree);
    return err;
}

/* A file of the server's group is meant for the server. */
static bool is_exposed(const struct server_files *files, FTS *tree, FTSENT *entry)
{
    if (entry->fts_info == FTS_D && !server_files_allows(entry->fts_path, X_OK)) {
        (void)fts_set(tree, entry, FTS_SKIP);
    }
    return entry->fts_info == FTS_F && entry->fts_statp->st_gid != files->user.gid &&
           !is_named(files, entry->fts_statp) && server_files_allows(entry->fts_path, R_OK);
}

static enum err check_entry(
    const struct server_files *files, FTS *tree, FTSENT *entry, struct error *error)
{
    if (is_exposed(files, tree, entry)) {
        return error_set(error, ERR_FORBIDDEN,
            "no setting names %.150s, but the user " SERVER_USER " can read it once it may enter "
            "the directory: chmod o= that file, or move it",
            entry->fts_path);
    }
    return ERR_OK;
}

enum err server_files_check_private_dir(
    const struct server_files *files, const char *dir, struct error *error)
{
    char copy[PATH_MAX];

    (void)snprintf(copy, sizeof copy, "%s", dir);
    return files->round->is_collecting ? ERR_OK : for_each_below(files, copy, check_entry, error);
}

/* A file with another link may be in use elsewhere. */
static enum err protect_entry(
    const struct server_files *files, FTS *tree, FTSENT *entry, struct error *error)
{
    AUTO(found_file_close) struct found_file found = {.fd = -1};
    char name[FOUND_FILE_NAME_SIZE];

    if (!is_exposed(files, tree, entry) || found_file_open(&found, files, entry->fts_path) != 0 ||
        found.path_writer != FILE_WRITER_ROOT || found.status.st_nlink != 1) {
        return ERR_OK;
    }
    found_file_name(&found, name);
    if (server_files_announce(
            files, entry->fts_path, "no setting names it, so other users lose their access") &&
        chmod(name, found.status.st_mode & ALLPERMS & ~(mode_t)S_IRWXO) != 0) {
        return folder_fail(error, "chmod", entry->fts_path);
    }
    return ERR_OK;
}

enum err server_files_protect_unnamed(
    const struct server_files *files, const char *dir, struct error *error)
{
    char copy[PATH_MAX];

    (void)snprintf(copy, sizeof copy, "%s", dir);
    return for_each_below(files, copy, protect_entry, error);
}

static bool was_opened(const struct server_files *files, const struct stat *status)
{
    return S_ISDIR(status->st_mode) && status->st_uid == 0 && status->st_gid == files->user.gid &&
           (status->st_mode & (S_IWGRP | S_IXGRP | S_IXOTH)) == S_IXGRP;
}

static enum err review_entry(
    const struct server_files *files, FTS *tree, FTSENT *entry, struct error *error)
{
    AUTO(found_file_close) struct found_file found = {.fd = -1};
    char name[FOUND_FILE_NAME_SIZE];

    if (entry->fts_info != FTS_D) {
        return ERR_OK;
    }
    if (found_file_open(&found, files, entry->fts_path) != 0 ||
        found.path_writer != FILE_WRITER_ROOT) {
        (void)fts_set(tree, entry, FTS_SKIP);
        return ERR_OK;
    }
    if (!was_opened(files, &found.status)) {
        return ERR_OK;
    }
    if (!files->options.is_return) {
        return server_files_check_private_dir(files, entry->fts_path, error);
    }
    found_file_name(&found, name);
    return server_files_announce(files, entry->fts_path, "its group becomes root")
               ? server_files_set_group(
                     files, name, found.status.st_mode & ALLPERMS & ~(mode_t)S_IRWXG, error)
               : ERR_OK;
}

enum err server_files_review_private_dirs(const struct server_files *files, struct error *error)
{
    char top[PATH_MAX];

    return find_config_dir(files, top) ? for_each_below(files, top, review_entry, error) : ERR_OK;
}
