/* SPDX-License-Identifier: Apache-2.0 */
#include "server/repair/cluster_traces.h"

#include <limits.h>
#include <stdio.h>

#include "base/auto.h"
#include "server/data_dir.h"

static void make_path(char out_path[PATH_MAX], const char *dir, enum data_file file)
{
    snprintf(out_path, PATH_MAX, "%s/%s", dir, data_dir_name(file));
}

static bool exists(struct env *env, const char *dir, enum data_file file)
{
    AUTO(env_file_close) struct env_file *opened = NULL;
    char path[PATH_MAX];

    make_path(path, dir, file);
    return env_file_open(env, path, ENV_FILE_READ_ONLY, &opened, NULL) != ERR_NOT_FOUND;
}

static enum err refuse(const char *dir, enum data_file file, struct error *error)
{
    return error_set(error, ERR_CORRUPT,
        "%s has a cluster's %s, but its archive and journal are missing or empty: restore them or "
        "a "
        "backup; to start anew, move the directory away and keep it, since its keys decrypt the "
        "backups",
        dir, data_dir_name(file));
}

enum err cluster_traces_check_unused(struct env *env, const char *dir, struct error *error)
{
    static const enum data_file files[] = {
        DATA_FILE_SEAL_KEYS, DATA_FILE_API_ADDRESS, DATA_FILE_PURGES, DATA_FILE_AUDIT_CURSOR};

    for (size_t i = 0; i < sizeof files / sizeof files[0]; i++) {
        if (exists(env, dir, files[i])) {
            return refuse(dir, files[i], error);
        }
    }
    return ERR_OK;
}

enum err cluster_traces_check(struct env *env, const char *dir, struct error *error)
{
    static const enum data_file files[] = {DATA_FILE_AUTHORITY_KEY, DATA_FILE_SERVER_KEY,
        DATA_FILE_ADMIN_KEY, DATA_FILE_AUTHORITY_CERTIFICATE, DATA_FILE_ADDRESSES};
    bool was_interrupted = exists(env, dir, DATA_FILE_CREATING);

    for (size_t i = 0; !was_interrupted && i < sizeof files / sizeof files[0]; i++) {
        if (exists(env, dir, files[i])) {
            return refuse(dir, files[i], error);
        }
    }
    return cluster_traces_check_unused(env, dir, error);
}

enum err cluster_traces_begin(struct env *env, const char *dir, struct error *error)
{
    return data_dir_write(env, dir, DATA_FILE_CREATING, bytes_of_string("\n"), error);
}

enum err cluster_traces_end(struct env *env, const char *dir, struct error *error)
{
    char path[PATH_MAX];
    enum err err;

    make_path(path, dir, DATA_FILE_CREATING);
    err = env_path_remove(env, path);
    if (err == ERR_OK) {
        err = env_dir_sync(env, dir);
    }
    return err == ERR_OK || err == ERR_NOT_FOUND
               ? ERR_OK
               : error_set(error, err, "%s: cannot remove: %s", path, err_text(err));
}
