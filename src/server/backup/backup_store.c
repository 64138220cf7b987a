/* SPDX-License-Identifier: Apache-2.0 */
#include "server/backup/backup_store.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/auto.h"
#include "base/text.h"
#include "base/try.h"
#include "server/data_dir.h"

enum { NAME_ROOM = 256 };

static void path_of(const struct backup_store *store, const char *name, char out[PATH_MAX])
{
    snprintf(out, PATH_MAX, "%s/%s", store->options.url, name);
}

static enum err write_file(
    struct env *env, const char *path, struct bytes content, struct error *error)
{
    AUTO(env_file_close) struct env_file *file = NULL;
    enum err err;

    TRY(env_file_open(env, path, ENV_FILE_CREATE | ENV_FILE_EXCLUSIVE, &file, error));
    err = env_file_write(file, 0, &content, 1);
    if (err == ERR_OK) {
        err = env_file_sync(file);
    }
    return err == ERR_OK ? ERR_OK : error_set(error, err, "%s: %s", path, err_text(err));
}

/* The temporary name is random, because two servers may write the same object. */
static enum err put(
    struct backup_store *store, const char *name, struct bytes content, struct error *error)
{
    const char *dir = store->options.url;
    char path[PATH_MAX], temporary[PATH_MAX];
    uint32_t number;
    enum err err = env_dir_make(store->env, dir);

    env_random(store->env, &number, sizeof number);
    snprintf(temporary, sizeof temporary, "%s/%08x.tmp", dir, number);
    path_of(store, name, path);
    if (err == ERR_OK || err == ERR_EXISTS) {
        err = write_file(store->env, temporary, content, error);
    } else {
        (void)error_set(error, err, "cannot create %s: %s", dir, err_text(err));
    }
    if (err == ERR_OK) {
        return data_dir_rename(store->env, temporary, path, error);
    }
    (void)!env_path_remove(store->env, temporary);
    if (err != ERR_NO_SPACE) {
        error_prefix(error,
            "the directory must be writable (under systemd, add ReadWritePaths=%s with systemctl "
            "edit reckon-server)",
            dir);
    }
    return err;
}

static enum err get(
    struct backup_store *store, const char *name, struct buffer *out, struct error *error)
{
    char path[PATH_MAX];

    path_of(store, name, path);
    buffer_clear(out);
    return data_dir_read_path(store->env, path, out, error);
}

static enum err probe(struct backup_store *store, const char *name, struct error *error)
{
    AUTO(env_file_close) struct env_file *file = NULL;
    char path[PATH_MAX];

    path_of(store, name, path);
    return env_file_open(store->env, path, ENV_FILE_READ_ONLY, &file, error);
}

static enum err remove_file(struct backup_store *store, const char *name, struct error *error)
{
    char path[PATH_MAX];
    enum err err;

    path_of(store, name, path);
    err = env_path_remove(store->env, path);
    return err == ERR_OK || err == ERR_NOT_FOUND
               ? ERR_OK
               : error_set(error, err, "cannot remove %s: %s", path, err_text(err));
}

struct listing {
    backup_store_name_fn on_name;
    void *data;
    enum err err;
};

static void on_file_listed(void *data, const char *name)
{
    struct listing *listing = data;

    if (listing->err == ERR_OK) {
        listing->err = listing->on_name(listing->data, name);
    }
}

/* A missing directory is empty, like a missing prefix. */
static enum err list(
    struct backup_store *store, backup_store_name_fn on_name, void *data, struct error *error)
{
    struct listing listing = {.on_name = on_name, .data = data};
    enum err err = env_dir_list(store->env, store->options.url, on_file_listed, &listing);

    err = err == ERR_OK || err == ERR_NOT_FOUND ? listing.err : err;
    return err == ERR_OK
               ? ERR_OK
               : error_set(error, err, "cannot list %s: %s", store->options.url, err_text(err));
}

static void close_dir(struct backup_store *store)
{
    free(store);
}

bool backup_store_is_s3(const char *url)
{
    return text_begins(bytes_of_string(url), BACKUP_STORE_S3);
}

enum err backup_store_open(struct env *env, const struct backup_store_options *options,
    const struct beacon *stop, struct backup_store **out_store, struct error *error)
{
    static const struct backup_store_ops ops = {
        put, get, remove_file, list, close_dir, probe, NULL};
    const struct backup_store common = {.ops = &ops, .env = env, .options = *options, .stop = stop};
    struct backup_store *store;

    if (backup_store_is_s3(options->url)) {
        return backup_store_open_s3(&common, out_store, error);
    }
    if (strstr(options->url, "://") != NULL || strlen(options->url) > PATH_MAX - NAME_ROOM) {
        return error_set(
            error, ERR_INVALID, "%s is neither a directory nor s3://BUCKET/PREFIX", options->url);
    }
    store = malloc(sizeof *store);
    if (store == NULL) {
        return error_set(error, ERR_NO_MEMORY, "out of memory");
    }
    *store = common;
    *out_store = store;
    return ERR_OK;
}

void backup_store_close(struct backup_store **store)
{
    if (*store != NULL) {
        (*store)->ops->close(*store);
        *store = NULL;
    }
}
