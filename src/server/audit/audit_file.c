/* SPDX-License-Identifier: Apache-2.0 */
#include "server/audit/audit_file.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#include "base/auto.h"
#include "base/text.h"
#include "base/timestamp.h"
#include "base/trace.h"
#include "base/try.h"

#define STAMP_PATTERN "0000-00-00T00-00-00.000"
#define PRUNE_MS (3600 * 1000)

enum { STAMP_SIZE = sizeof STAMP_PATTERN - 1, PATH_SIZE = 2 * PATH_MAX };

struct audit_file {
    struct audit_sink sink;
    struct env *env;
    struct audit_file_options options;
    char dir[PATH_MAX];
    struct bytes stem;     /* The file's name without its extension. */
    const char *extension; /* Includes the dot; may be empty. */
    uint64_t rotated_ms;   /* The time in the name of the last rotated file. */
    uint64_t prune_due_ms;
};

/* -- Rotation ---------------------------------------------------------------------------------- */

static void write_stamp(uint64_t wall_ms, char out_stamp[TIMESTAMP_MS_SIZE + 1])
{
    timestamp_write_ms(wall_ms, out_stamp);
    out_stamp[STAMP_SIZE] = '\0';
    for (char *colon = strchr(out_stamp, ':'); colon != NULL; colon = strchr(colon, ':')) {
        *colon = '-';
    }
}

/* The time in the name of a rotated file; NULL for any other name. */
static const char *stamp_of(const struct audit_file *file, const char *name)
{
    const char *stamp;

    if (strlen(name) != file->stem.size + 1 + STAMP_SIZE + strlen(file->extension) ||
        memcmp(name, file->stem.base, file->stem.size) != 0 || name[file->stem.size] != '-') {
        return NULL;
    }
    stamp = name + file->stem.size + 1;
    for (size_t i = 0; i < STAMP_SIZE; i++) {
        if (STAMP_PATTERN[i] == '0' ? stamp[i] < '0' || stamp[i] > '9'
                                    : stamp[i] != STAMP_PATTERN[i]) {
            return NULL;
        }
    }
    return strcmp(stamp + STAMP_SIZE, file->extension) == 0 ? stamp : NULL;
}

struct pruning {
    const struct audit_file *file;
    uint64_t count;                     /* Rotated files that were not visited yet. */
    char oldest[TIMESTAMP_MS_SIZE + 1]; /* Files with an earlier timestamp are deleted. */
};

static void on_name_counted(void *data, const char *name)
{
    struct pruning *pruning = data;

    pruning->count += stamp_of(pruning->file, name) != NULL;
}

/* Delete a rotated file if it exceeds the count or age limit. Names arrive sorted, so the oldest
 * files are deleted first. */
static void on_name_pruned(void *data, const char *name)
{
    struct pruning *pruning = data;
    const struct audit_file *file = pruning->file;
    const char *stamp = stamp_of(file, name);
    char path[PATH_SIZE];
    bool is_surplus;
    enum err err;

    if (stamp == NULL || pruning->count == 0) {
        return;
    }
    is_surplus = file->options.backups_max != 0 && pruning->count > file->options.backups_max;
    pruning->count--;
    if (!is_surplus && strncmp(stamp, pruning->oldest, STAMP_SIZE) >= 0) {
        return;
    }
    (void)snprintf(path, sizeof path, "%s/%s", file->dir, name);
    err = env_path_remove(file->env, path);
    if (err != ERR_OK && err != ERR_NOT_FOUND) {
        trace(TRACE_WARNING, "audit", "cannot remove %s: %s", path, err_text(err));
    }
}

static void prune(struct audit_file *file)
{
    uint64_t now_ms = env_wall_ms(file->env), age_ms = file->options.age_max_ms;
    uint64_t cutoff_ms = beacon_see(&file->sink.cutoff_ms);
    struct pruning pruning = {.file = file};
    enum err err = env_dir_list(file->env, file->dir, on_name_counted, &pruning);

    write_stamp(
        age_ms != 0 && age_ms < now_ms ? MIN(now_ms - age_ms, cutoff_ms) : 0, pruning.oldest);
    if (err == ERR_OK) {
        err = env_dir_list(file->env, file->dir, on_name_pruned, &pruning);
    }
    if (err != ERR_OK) {
        trace(TRACE_WARNING, "audit", "cannot list %s: %s", file->dir, err_text(err));
    }
    file->prune_due_ms = env_now_ms(file->env) + PRUNE_MS;
}

static enum err rotate(struct audit_file *file)
{
    uint64_t now_ms = env_wall_ms(file->env);
    char stamp[TIMESTAMP_MS_SIZE + 1], path[PATH_SIZE];

    file->rotated_ms = now_ms > file->rotated_ms ? now_ms : file->rotated_ms + 1;
    file->prune_due_ms = 0;
    write_stamp(file->rotated_ms, stamp);
    (void)snprintf(
        path, sizeof path, "%s/%.*s-%s%s", file->dir, TEXT_OF(file->stem), stamp, file->extension);
    return env_path_rename(file->env, file->options.path, path);
}

/* -- Writing ----------------------------------------------------------------------------------- */

/* The number of bytes of whole `lines` that fit in a file that already has `used` bytes. An empty
 * file always accepts one line, even if it exceeds the limit. */
static size_t fitting_size(const struct audit_file *file, uint64_t used, struct bytes lines)
{
    uint64_t limit = file->options.size_max;
    const uint8_t *end;

    if (limit == 0 || used + lines.size <= limit) {
        return lines.size;
    }
    end = used < limit ? memrchr(lines.base, '\n', (size_t)(limit - used)) : NULL;
    if (end == NULL && used == 0) {
        end = memchr(lines.base, '\n', lines.size);
    }
    return end != NULL ? (size_t)(end - lines.base) + 1 : 0;
}

/* A crash may have left a partial line, so a newline is added first if necessary. */
static enum err append(struct env_file *handle, uint64_t used, struct bytes lines)
{
    uint8_t last = '\n';
    size_t got;
    enum err err = used > 0 ? env_file_read(handle, used - 1, &last, 1, &got) : ERR_OK;

    if (err == ERR_OK) {
        err =
            env_file_write(handle, used, (struct bytes[]){bytes_of("\n", last != '\n'), lines}, 2);
    }
    if (err == ERR_OK) {
        err = env_file_sync(handle);
    }
    if (err != ERR_OK) {
        (void)!env_file_truncate(handle, used);
    }
    return err;
}

/* Append the lines that fit. If none fits, rotate the file and set `*out_size` to 0. */
static enum err append_or_rotate(
    struct audit_file *file, struct bytes lines, size_t *out_size, struct error *error)
{
    AUTO(env_file_close) struct env_file *handle = NULL;
    const char *path = file->options.path;
    uint64_t used = 0;
    enum err err;

    TRY(env_file_open(file->env, path, ENV_FILE_CREATE | ENV_FILE_LOCK, &handle, error));
    err = env_file_size(handle, &used);
    if (err == ERR_OK && used == 0) {
        err = env_dir_sync(file->env, file->dir);
    }
    *out_size = fitting_size(file, used, lines);
    if (err == ERR_OK) {
        err = *out_size > 0 ? append(handle, used, bytes_of(lines.base, *out_size)) : rotate(file);
    }
    return err == ERR_OK ? err : error_set(error, err, "cannot write %s: %s", path, err_text(err));
}

static enum err send_lines(struct audit_sink *sink, struct bytes lines, const struct beacon *stop,
    size_t *out_size, struct error *error)
{
    struct audit_file *file = LIST_ITEM(sink, struct audit_file, sink);
    enum err err = append_or_rotate(file, lines, out_size, error);

    (void)stop;
    if (err == ERR_OK && *out_size == 0) {
        err = append_or_rotate(file, lines, out_size, error);
    }
    if (env_now_ms(file->env) >= file->prune_due_ms) {
        prune(file);
    }
    return err;
}

static void destroy(struct audit_sink *sink)
{
    free(LIST_ITEM(sink, struct audit_file, sink));
}

/* -- Lifecycle --------------------------------------------------------------------------------- */

static void split_path(struct audit_file *file)
{
    const char *path = file->options.path, *slash = strrchr(path, '/');
    const char *name = slash != NULL ? slash + 1 : path, *dot = strrchr(name, '.');

    (void)snprintf(file->dir, sizeof file->dir, "%.*s",
        slash == NULL || slash == path ? 1 : (int)(slash - path), slash != NULL ? path : ".");
    file->extension = dot != NULL ? dot : name + strlen(name);
    file->stem = bytes_of(name, (size_t)(file->extension - name));
}

/* Errors are ignored here, and reported when the file is opened. */
static void make_directories(struct audit_file *file)
{
    for (char *slash = strchr(file->dir + 1, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        (void)!env_dir_make(file->env, file->dir);
        *slash = '/';
    }
    (void)!env_dir_make(file->env, file->dir);
}

enum err audit_file_create(struct env *env, const struct audit_file_options *options,
    struct audit_sink **out_sink, struct error *error)
{
    static const struct audit_sink_ops ops = {
        .name = "file", .send = send_lines, .destroy = destroy};
    AUTO(env_file_close) struct env_file *handle = NULL;
    struct audit_file *file = calloc(1, sizeof *file);
    struct error cause = {0};
    enum err err;

    if (file == NULL) {
        return error_set(error, ERR_NO_MEMORY, "out of memory");
    }
    file->sink.ops = &ops;
    file->sink.age_max_ms = options->age_max_ms;
    beacon_show(&file->sink.cutoff_ms, UINT64_MAX);
    file->rotated_ms = env_wall_ms(env) - 1; /* A clock that jumps back backdates no file. */
    file->env = env;
    file->options = *options;
    split_path(file);
    make_directories(file);
    err = env_file_open(env, options->path, ENV_FILE_CREATE, &handle, &cause);
    if (err != ERR_OK && err != ERR_NO_SPACE) {
        (void)error_set(error, err,
            "%s; under systemd, use a file in /var/log/reckon, or create the directory and add "
            "ReadWritePaths=%s with systemctl edit reckon-server",
            cause.text, file->dir);
        free(file);
        return err;
    }
    *out_sink = &file->sink;
    return ERR_OK;
}
