/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/up_dir.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/auto.h"
#include "base/trace.h"
#include "cli/up_host_linux.h"
#include "server/data_dir.h"

void up_dir_remove(struct env *env, const char *path)
{
    enum err err = env_path_remove(env, path);

    if (err != ERR_OK && err != ERR_NOT_FOUND) {
        trace(TRACE_WARNING, "up", "cannot remove %s: %s", path, err_text(err));
    }
}

struct sweeping {
    struct env *env;
    const char *dir;
};

/* What is of use to a process that runs, and to no later one. */
static void sweep_name(void *data, const char *name)
{
    static const char *const ends[] = {".out", ".new", ".lock"};
    const struct sweeping *sweeping = data;
    size_t size = strlen(name);
    char path[PATH_MAX];

    for (size_t i = 0; i < sizeof ends / sizeof ends[0]; i++) {
        size_t end = strlen(ends[i]);
        if (size > end && strcmp(name + size - end, ends[i]) == 0 &&
            strcmp(name, UP_DIR_LOCK) != 0) {
            snprintf(path, sizeof path, "%.*s/%s", UP_DIR_MAX, sweeping->dir, name);
            up_dir_remove(sweeping->env, path);
        }
    }
}

enum err up_dir_sweep(struct env *env, const char *dir, struct error *error)
{
    struct sweeping sweeping = {env, dir};
    enum err err = env_dir_list(env, dir, sweep_name, &sweeping);

    return err == ERR_OK ? ERR_OK : error_set(error, err, "%s: %s", dir, err_text(err));
}

enum err up_dir_read(
    struct env *env, const char *dir, struct up_record *out_record, struct error *error)
{
    AUTO(buffer_deinit) struct buffer text = {0};
    enum err err;

    buffer_init(&text, UP_RECORD_TEXT_MAX);
    err = data_dir_read(env, dir, DATA_FILE_UP_RECORD, &text, error);
    if (err != ERR_OK) {
        return err;
    }
    err = up_record_decode(buffer_bytes(&text), out_record);
    return err == ERR_OK
               ? ERR_OK
               : error_set(error, err, "%s/up: %s: was this directory created by reckon up?", dir,
                     err_text(err));
}

enum err up_dir_holder(struct env *env, const char *dir, int *out_pid, struct error *error)
{
    AUTO(env_file_close) struct env_file *lock = NULL;
    char path[PATH_MAX];
    char text[16] = {0};
    size_t size = 0;
    enum err err;

    snprintf(path, sizeof path, "%.*s/" UP_DIR_LOCK, UP_DIR_MAX, dir);
    err = env_file_open(env, path, ENV_FILE_LOCK_SHARED, &lock, error);
    if (err == ERR_OK) {
        *out_pid = 0;
        return ERR_OK;
    }
    if (err != ERR_BUSY) {
        return err;
    }
    *error = (struct error){0};
    err = env_file_open(env, path, ENV_FILE_READ_ONLY, &lock, error);
    if (err == ERR_OK) {
        err = env_file_read(lock, 0, text, sizeof text - 1, &size);
    }
    *out_pid = (int)strtol(text, NULL, 10);
    return err == ERR_OK && *out_pid > 1
               ? ERR_OK
               : error_set(error, err == ERR_OK ? ERR_MALFORMED : err,
                     "%s: cannot read the process ID of the lock holder", path);
}

static bool is_held(struct env *env, const char *path)
{
    AUTO(env_file_close) struct env_file *lock = NULL;

    return env_file_open(env, path, ENV_FILE_LOCK_SHARED, &lock, NULL) == ERR_BUSY;
}

/* Members outlive a `reckon up` that was killed by a moment. */
static bool do_members_run(struct env *env, const char *dir, const struct up_record *record)
{
    char path[PATH_MAX];

    for (unsigned i = 1; i <= record->servers; i++) {
        snprintf(path, sizeof path, "%.*s/server%u/lock", UP_DIR_MAX, dir, i);
        if (is_held(env, path)) {
            return true;
        }
    }
    for (unsigned i = 1; i <= record->nodes; i++) {
        snprintf(path, sizeof path, "%.*s/node%u.lock", UP_DIR_MAX, dir, i);
        if (is_held(env, path)) {
            return true;
        }
    }
    return false;
}

enum err up_dir_clean(struct env *env, const char *dir, struct error *error)
{
    struct up_record record;
    enum err err = up_dir_read(env, dir, &record, error);

    if (err == ERR_NOT_FOUND) {
        *error = (struct error){0};
        return ERR_OK;
    }
    if (err == ERR_OK && do_members_run(env, dir, &record)) {
        err = error_set(error, ERR_BUSY, "processes that use %s are still running", dir);
    }
    if (err == ERR_OK) {
        err = up_dir_sweep(env, dir, error);
    }
    return err == ERR_OK && record.nodes > 0 ? up_host_close(&record, error) : err;
}
