/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/restore/used_volumes.h"

#include <limits.h>
#include <stdio.h>

#include "base/auto.h"
#include "base/trace.h"
#include "base/try.h"

enum { HEADER_SIZE = 8, SLOTS = 1 << 20 };

static enum err open_file(
    struct env *env, const char *data_dir, unsigned flags, struct env_file **out_file)
{
    char path[PATH_MAX];

    (void)snprintf(path, sizeof path, "%s/used-volumes", data_dir);
    return env_file_open(env, path, flags, out_file, NULL);
}

static uint64_t offset_of(struct bytes name)
{
    uint64_t hash = 0;

    for (size_t i = 0; i < name.size; i++) {
        hash = (hash * 31 + name.base[i]) % SLOTS;
    }
    return HEADER_SIZE + hash;
}

/* Returns 0 if the record has not begun, or was discarded. */
static int64_t read_start_s(struct env_file *file)
{
    uint8_t header[HEADER_SIZE];
    size_t size = 0;

    return env_file_read(file, 0, header, sizeof header, &size) == ERR_OK && size == sizeof header
               ? (int64_t)bytes_get_u64(header)
               : 0;
}

static enum err write_and_flush(struct env_file *file, uint64_t offset, struct bytes content)
{
    TRY(env_file_write(file, offset, &content, 1));
    return env_file_sync(file);
}

static void warn(enum err err)
{
    trace(TRACE_WARNING, "agent", "cannot record which volumes were mounted: %s", err_text(err));
}

void used_volumes_begin(struct env *env, const char *data_dir, uint64_t now_s)
{
    AUTO(env_file_close) struct env_file *file = NULL;
    uint8_t header[HEADER_SIZE];
    enum err err = open_file(env, data_dir, ENV_FILE_CREATE, &file);

    if (err == ERR_OK && read_start_s(file) == 0) {
        bytes_put_u64(header, now_s);
        err = write_and_flush(file, 0, bytes_of(header, sizeof header));
    }
    if (err != ERR_OK) {
        warn(err);
    }
}

void used_volumes_add(struct env *env, const char *data_dir, struct bytes name)
{
    AUTO(env_file_close) struct env_file *file = NULL;
    char path[PATH_MAX];
    uint8_t slot = 0;
    size_t size;
    enum err err = open_file(env, data_dir, 0, &file);

    if (err == ERR_OK) {
        err = env_file_read(file, offset_of(name), &slot, 1, &size);
    }
    if (err == ERR_OK && slot == 0) {
        err = write_and_flush(file, offset_of(name), bytes_of_string("\1"));
    }
    if (err != ERR_OK && err != ERR_NOT_FOUND) {
        warn(err);
        (void)snprintf(path, sizeof path, "%s/used-volumes", data_dir);
        (void)!env_path_remove(env, path);
    }
}

bool used_volumes_excludes(
    struct env *env, const char *data_dir, struct bytes name, int64_t created_s)
{
    AUTO(env_file_close) struct env_file *file = NULL;
    uint8_t slot = 0;
    size_t size;
    int64_t start_s;

    if (open_file(env, data_dir, ENV_FILE_READ_ONLY, &file) != ERR_OK) {
        return false;
    }
    start_s = read_start_s(file);
    return start_s > 0 && created_s > start_s &&
           env_file_read(file, offset_of(name), &slot, 1, &size) == ERR_OK && slot == 0;
}
