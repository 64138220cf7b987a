/* SPDX-License-Identifier: Apache-2.0 */
#include "server/data_dir.h"

#include <limits.h>
#include <stdio.h>

#include "base/auto.h"
#include "base/trace.h"

static const char *const names[DATA_FILE_COUNT] = {
#define DATA_FILE(name, path) [DATA_FILE_##name] = path,
#include "server/data_dir.def"
#undef DATA_FILE
};

const char *data_dir_name(enum data_file file)
{
    return names[file];
}

static enum err make_path(
    char out[PATH_MAX], const char *dir, const char *name, struct error *error)
{
    int size = snprintf(out, PATH_MAX, "%s/%s", dir, name);

    if (size < 0 || size >= PATH_MAX) {
        return error_set(error, ERR_INVALID, "%s: the path is too long", dir);
    }
    return ERR_OK;
}

static enum err make_dir(struct env *env, const char *path, struct error *error)
{
    enum err err = env_dir_make(env, path);

    if (err != ERR_OK && err != ERR_EXISTS) {
        return error_set(error, err, "%s: cannot create: %s", path, err_text(err));
    }
    return ERR_OK;
}

/* Create the directories that lead to `dir`. A failure shows when `dir` itself is created. */
static void make_parents(struct env *env, const char *dir)
{
    char parent[PATH_MAX];

    for (size_t i = 1; dir[i - 1] != '\0' && i < sizeof parent; i++) {
        if (dir[i] == '/') {
            snprintf(parent, sizeof parent, "%.*s", (int)i, dir);
            (void)!env_dir_make(env, parent);
        }
    }
}

enum err data_dir_make(struct env *env, const char *dir, struct error *error)
{
    char path[PATH_MAX];
    enum err err = make_path(path, dir, "pki", error);

    if (err == ERR_OK) {
        make_parents(env, dir);
        err = make_dir(env, dir, error);
    }
    return err == ERR_OK ? make_dir(env, path, error) : err;
}

enum err data_dir_read_path(
    struct env *env, const char *path, struct buffer *out, struct error *error)
{
    AUTO(env_file_close) struct env_file *file = NULL;
    uint64_t size;
    size_t got;
    uint8_t *at;
    enum err err = env_file_open(env, path, ENV_FILE_READ_ONLY, &file, error);

    if (err != ERR_OK) {
        return err;
    }
    err = env_file_size(file, &size);
    if (err != ERR_OK) {
        return error_set(error, err, "%s: %s", path, err_text(err));
    }
    if (size > out->size_max - out->size) {
        return error_set(error, ERR_TOO_BIG, "%s: larger than %zu bytes", path, out->size_max);
    }
    at = buffer_reserve(out, (size_t)size);
    if (at == NULL && size > 0) {
        return error_set(error, ERR_NO_MEMORY, "%s: out of memory", path);
    }
    err = env_file_read(file, 0, at, (size_t)size, &got);
    if (err != ERR_OK) {
        return error_set(error, err, "%s: %s", path, err_text(err));
    }
    buffer_commit(out, got);
    return ERR_OK;
}

enum err data_dir_read(
    struct env *env, const char *dir, enum data_file file, struct buffer *out, struct error *error)
{
    char path[PATH_MAX];
    enum err err = make_path(path, dir, names[file], error);

    return err == ERR_OK ? data_dir_read_path(env, path, out, error) : err;
}

/* Make the name of the file durable: sync the folder it is in. */
static enum err sync_parent(struct env *env, const char *path)
{
    char parent[PATH_MAX];
    const char *slash = strrchr(path, '/');

    if (slash == NULL) {
        return env_dir_sync(env, ".");
    }
    snprintf(parent, sizeof parent, "%.*s", slash == path ? 1 : (int)(slash - path), path);
    return env_dir_sync(env, parent);
}

static enum err write_whole(struct env *env, const char *path, struct bytes content)
{
    AUTO(env_file_close) struct env_file *file = NULL;
    enum err err = env_file_open(env, path, ENV_FILE_CREATE, &file, NULL);

    if (err == ERR_OK) {
        err = env_file_truncate(file, 0);
    }
    if (err == ERR_OK) {
        err = env_file_write(file, 0, &content, 1);
    }
    return err == ERR_OK ? env_file_sync(file) : err;
}

/* A file that is written beside the one whose place it takes. */
struct fresh_file {
    const char *path;
    char fresh[PATH_MAX];
};

static enum err write_fresh(struct env *env, const char *path, struct bytes content,
    struct fresh_file *out_file, struct error *error)
{
    enum err err;

    out_file->path = path;
    if (snprintf(out_file->fresh, PATH_MAX, "%s.new", path) >= PATH_MAX) {
        return error_set(error, ERR_INVALID, "%s: the path is too long", path);
    }
    err = write_whole(env, out_file->fresh, content);
    return err == ERR_OK ? ERR_OK
                         : error_set(error, err, "%s: cannot write: %s", path, err_text(err));
}

/* All of them are in one folder. */
static enum err put_in_place(
    struct env *env, const struct fresh_file *files, size_t count, struct error *error)
{
    const char *path = files[0].path;
    enum err err = ERR_OK;

    for (size_t i = 0; err == ERR_OK && i < count; i++) {
        path = files[i].path;
        err = env_path_rename(env, files[i].fresh, path);
    }
    if (err == ERR_OK) {
        err = sync_parent(env, path);
    }
    return err == ERR_OK ? ERR_OK
                         : error_set(error, err, "%s: cannot write: %s", path, err_text(err));
}

enum err data_dir_write_path(
    struct env *env, const char *path, struct bytes content, struct error *error)
{
    struct fresh_file file;
    enum err err = write_fresh(env, path, content, &file, error);

    return err == ERR_OK ? put_in_place(env, &file, 1, error) : err;
}

enum err data_dir_update(struct env *env, const char *dir, enum data_file file,
    struct bytes content, struct error *error)
{
    AUTO(buffer_deinit) struct buffer present = {.size_max = DATA_FILE_SIZE_MAX};

    if (data_dir_read(env, dir, file, &present, NULL) == ERR_OK &&
        bytes_are_equal(buffer_bytes(&present), content)) {
        return ERR_OK;
    }
    return data_dir_write(env, dir, file, content, error);
}

enum err data_dir_read_node(struct env *env, const char *dir, struct buffer *out_certificate,
    struct buffer *out_key, struct error *error)
{
    static const char word[] = "PRIVATE KEY-----";
    enum err err = data_dir_read(env, dir, DATA_FILE_NODE_CERTIFICATE, out_certificate, error);

    if (err != ERR_OK) {
        return err;
    }
    /* A certificate that was renewed has its key behind it. */
    return out_certificate->size > 0 && memmem(out_certificate->base, out_certificate->size, word,
                                            sizeof word - 1) != NULL
               ? buffer_append(out_key, out_certificate->base, out_certificate->size)
               : data_dir_read(env, dir, DATA_FILE_NODE_KEY, out_key, error);
}

enum err data_dir_write(struct env *env, const char *dir, enum data_file file, struct bytes content,
    struct error *error)
{
    char path[PATH_MAX];
    enum err err = make_path(path, dir, names[file], error);

    return err == ERR_OK ? data_dir_write_path(env, path, content, error) : err;
}

enum err data_dir_write_both(
    struct env *env, const char *dir, const struct data_text texts[2], struct error *error)
{
    struct fresh_file files[2];
    char paths[2][PATH_MAX];
    enum err err = ERR_OK;

    for (unsigned i = 0; err == ERR_OK && i < 2; i++) {
        err = make_path(paths[i], dir, names[texts[i].file], error);
        if (err == ERR_OK) {
            err = write_fresh(env, paths[i], texts[i].content, &files[i], error);
        }
    }
    return err == ERR_OK ? put_in_place(env, files, 2, error) : err;
}

enum err data_dir_rename(struct env *env, const char *from, const char *to, struct error *error)
{
    enum err err = env_path_rename(env, from, to);

    if (err == ERR_OK) {
        err = sync_parent(env, to);
    }
    return err == ERR_OK ? ERR_OK
                         : error_set(error, err, "%s: cannot create: %s", to, err_text(err));
}

struct removing {
    struct env *env;
    const char *dir;
    enum err err; /* The first that was met. */
};

static void remove_name(void *data, const char *name)
{
    struct removing *removing = data;
    char path[PATH_MAX];
    enum err err = make_path(path, removing->dir, name, NULL);

    if (err == ERR_OK) {
        err = env_path_remove(removing->env, path);
    }
    if (removing->err == ERR_OK) {
        removing->err = err;
    }
}

/* A folder and the files in it. */
static enum err remove_folder(struct env *env, const char *path)
{
    struct removing removing = {.env = env, .dir = path};
    enum err err = env_dir_list(env, path, remove_name, &removing);

    if (err != ERR_OK) {
        return err == ERR_NOT_FOUND ? ERR_OK : err;
    }
    return removing.err == ERR_OK ? env_path_remove(env, path) : removing.err;
}

enum err data_dir_remove(struct env *env, const char *dir, struct error *error)
{
    char keys[PATH_MAX];
    enum err err = make_path(keys, dir, "pki", error);

    if (err != ERR_OK) {
        return err;
    }
    err = remove_folder(env, keys);
    if (err == ERR_OK) {
        err = remove_folder(env, dir);
    }
    return err == ERR_OK ? ERR_OK
                         : error_set(error, err, "%s: cannot remove: %s", dir, err_text(err));
}

struct cleaning {
    struct env *env;
    const char *dir;
};

static void clean_name(void *data, const char *name)
{
    const struct cleaning *cleaning = data;
    char path[PATH_MAX];
    size_t size = strlen(name);

    if (size < 12 || strncmp(name, "backup-", 7) != 0 || strcmp(name + size - 4, ".tmp") != 0 ||
        make_path(path, cleaning->dir, name, NULL) != ERR_OK) {
        return;
    }
    if (env_path_remove(cleaning->env, path) != ERR_OK) {
        trace(TRACE_WARNING, "server", "cannot remove %s", path);
    }
}

void data_dir_clean(struct env *env, const char *dir)
{
    struct cleaning cleaning = {env, dir};

    enum err err = env_dir_list(env, dir, clean_name, &cleaning);

    if (err != ERR_OK) {
        trace(TRACE_WARNING, "server", "cannot list %s: %s", dir, err_text(err));
    }
}
