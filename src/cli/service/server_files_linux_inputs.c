/* SPDX-License-Identifier: Apache-2.0 */
/* The files that the server reads. They stay root's, and the server's group may read them. */
#include "cli/service/server_files_linux_impl.h"

#include <sys/stat.h>
#include <unistd.h>

#include "agent/images/folder_linux.h"
#include "base/auto.h"
#include "base/doc_yaml.h"
#include "base/text.h"
#include "base/try.h"
#include "security/pki.h"
#include "server/config/manifest_dir.h"
#include "server/config/manifest_file.h"
#include "server/data_dir.h"
#include "server/remote/admission_config.h"

/* An AdmissionConfiguration names a plugin's file, which names a kubeconfig, which names a key. */
enum { REFERENCES_DEPTH_MAX = 3, ARENA_MAX = 16 << 20 };

struct input {
    const struct server_files *files;
    const char *path;
    unsigned depth; /* Levels of references or subdirectories that may still be followed. */
    struct error *error;
    bool is_inside; /* It lies in a directory that was transferred just before. */
};

static enum err share(const struct input *input, const struct stat *status)
{
    const struct server_files *files = input->files;
    const bool is_dir = S_ISDIR(status->st_mode);
    const mode_t mode = status->st_mode & ACCESSPERMS & ~(mode_t)S_IRWXG;

    if (files->options.is_return) {
        return status->st_uid == 0 && status->st_gid == files->user.gid &&
                       server_files_announce(files, input->path, "its group becomes root")
                   ? server_files_set_group(input->path, 0, mode, input->error)
                   : ERR_OK;
    }
    if (server_files_allows(input->path, is_dir ? R_OK | X_OK : R_OK)) {
        return ERR_OK;
    }
    if (status->st_uid != 0 || (status->st_gid != 0 && status->st_gid != files->user.gid)) {
        return error_set(input->error, ERR_FORBIDDEN,
            "the user " SERVER_USER " cannot read %.200s, which belongs to another user or group: "
            "allow that, or give the file to root",
            input->path);
    }
    return server_files_announce(files, input->path, "the group " SERVER_USER " may read it")
               ? server_files_set_group(input->path, files->user.gid,
                     mode | S_IRGRP | (is_dir ? S_IXGRP : 0), input->error)
               : ERR_OK;
}

/* The server itself reports what is missing. `out_status` is zeroed if the path is left alone. */
static enum err transfer(const struct input *input, struct stat *out_status)
{
    if (env_posix_user_controls(input->path) || stat(input->path, out_status) != 0 ||
        (!S_ISREG(out_status->st_mode) && !S_ISDIR(out_status->st_mode))) {
        *out_status = (struct stat){0};
        return ERR_OK;
    }
    if (!input->is_inside) {
        TRY(server_files_open_parents(input->files, input->path, input->error));
    }
    return share(input, out_status);
}

/* Only root may decide which further files the server gets. */
static bool is_trusted(const struct stat *status)
{
    return status->st_uid == 0 && (status->st_mode & S_IWOTH) == 0 &&
           ((status->st_mode & S_IWGRP) == 0 || status->st_gid == 0);
}

/* -- Directories ------------------------------------------------------------------------------- */

static enum err transfer_tree(const struct input *input);

static void on_name_listed(void *data, const char *name)
{
    const struct input *parent = data;
    char path[FOLDER_PATH_MAX];
    const struct input child = {parent->files, path, parent->depth - 1, parent->error, true};
    struct stat status;

    /* A link may have come with the manifests, and name any file. */
    if (parent->error->code == ERR_OK &&
        folder_path(path, parent->error, "%s/%s", parent->path, name) == ERR_OK &&
        lstat(path, &status) == 0 &&
        (S_ISDIR(status.st_mode) || (S_ISREG(status.st_mode) && manifest_file_is_named(name)))) {
        (void)!transfer_tree(&child);
    }
}

static enum err transfer_tree(const struct input *input)
{
    struct input parent = *input;
    struct stat status;

    TRY(transfer(input, &status));
    if (!S_ISDIR(status.st_mode) || !is_trusted(&status) || input->depth == 0) {
        return ERR_OK;
    }
    TRY(folder_list(input->path, on_name_listed, &parent, input->error));
    return input->error->code;
}

/* kubeadm's directory also has keys that the server does not need. */
static enum err transfer_keys(const struct input *input)
{
    static const char *const names[] = {
        "ca.crt", "ca.key", "sa.key", "sa.pub", "front-proxy-ca.crt", "front-proxy-ca.key"};
    char path[FOLDER_PATH_MAX];
    const struct input key = {input->files, path, 0, input->error, true};
    struct stat dir, status;

    TRY(transfer(input, &dir));
    for (size_t i = 0; i < sizeof names / sizeof names[0] && is_trusted(&dir); i++) {
        TRY(folder_path(path, input->error, "%s/%s", input->path, names[i]));
        TRY(transfer(&key, &status));
    }
    return ERR_OK;
}

/* -- Files that name other files --------------------------------------------------------------- */

static enum err transfer_config(const struct input *input);

static enum err follow(
    const struct input *input, const struct doc_member *member, struct arena *arena)
{
    const struct bytes key = doc_key(member);
    const bool is_config = text_is(key, "path") || text_is(key, "kubeConfigFile");
    struct bytes name = doc_bytes(&member->value);
    char path[FOLDER_PATH_MAX];
    const struct input next = {
        input->files, path, is_config ? input->depth - 1 : 0, input->error, false};

    if (!is_config && !text_is(key, "certificate-authority") && !text_is(key, "tokenFile") &&
        !text_is(key, "client-certificate") && !text_is(key, "client-key")) {
        return ERR_OK;
    }
    if (is_config) {
        name = admission_config_host_path(
            bytes_of_string(input->files->server->admission_control_config_mounts.text), name,
            arena);
    }
    if (name.size == 0) {
        return ERR_OK;
    }
    TRY(folder_path(path, input->error, "%.*s%.*s",
        text_begins(name, "/") ? 0 : (int)(strrchr(input->path, '/') + 1 - input->path),
        input->path, TEXT_OF(name)));
    return transfer_config(&next);
}

/* The recursion is bounded by DOC_DEPTH_MAX. */
static enum err follow_all(const struct input *input, const struct doc *doc, struct arena *arena)
{
    for (uint32_t i = 0; doc->type == DOC_ARRAY && i < doc->count; i++) {
        TRY(follow_all(input, &doc->elements[i], arena));
    }
    for (uint32_t i = 0; doc->type == DOC_OBJECT && i < doc->count; i++) {
        const struct doc_member *member = &doc->members[i];

        TRY(member->value.type == DOC_STRING ? follow(input, member, arena)
                                             : follow_all(input, &member->value, arena));
    }
    return ERR_OK;
}

static enum err transfer_config(const struct input *input)
{
    AUTO(pki_secret_deinit) struct buffer text = {.size_max = DOC_YAML_SIZE_MAX};
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    struct error ignored = {0};
    struct stat status;
    struct doc doc;

    TRY(transfer(input, &status));
    if (input->depth == 0 || !S_ISREG(status.st_mode) || !is_trusted(&status) ||
        data_dir_read_path(input->files->env, input->path, &text, &ignored) != ERR_OK ||
        doc_yaml_decode(buffer_bytes(&text), &arena, &doc, &ignored) != ERR_OK) {
        return ERR_OK;
    }
    return follow_all(input, &doc, &arena);
}

enum err server_files_transfer_input(
    const struct server_files *files, int flag, const char *path, struct error *error)
{
    struct input input = {files, path, 0, error, false};

    switch (flag) {
    case FLAG_manifests:
        input.depth = MANIFEST_DIR_DEPTH_MAX;
        return transfer_tree(&input);
    case FLAG_pki_dir:
        return transfer_keys(&input);
    case FLAG_token_webhook_config_file:
    case FLAG_access_webhook_config_file:
    case FLAG_audit_webhook_config_file:
    case FLAG_admission_control_config_file:
        input.depth = REFERENCES_DEPTH_MAX;
        return transfer_config(&input);
    default:
        return transfer_config(&input);
    }
}
