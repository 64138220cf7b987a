/* SPDX-License-Identifier: Apache-2.0 */
#include "log/repair/read_error.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>

#include "base/auto.h"
#include "base/try.h"

enum { ATTEMPTS = 2, CHUNK = 64 << 10 };

enum err read_error_read(
    struct env_file *file, uint64_t offset, void *base, size_t size, size_t *out_size)
{
    enum err err = ERR_IO;

    for (int i = 0; err == ERR_IO && i < ATTEMPTS; i++) {
        err = env_file_read(file, offset, base, size, out_size);
    }
    return err == ERR_IO ? ERR_CORRUPT : err;
}

static enum err read_whole(struct env *env, const char *path, struct error *error)
{
    AUTO(env_file_close) struct env_file *file = NULL;
    uint8_t chunk[CHUNK];
    size_t size = CHUNK;
    enum err err = env_file_open(env, path, ENV_FILE_READ_ONLY, &file, NULL);

    for (uint64_t offset = 0; err == ERR_OK && size > 0; offset += size) {
        err = read_error_read(file, offset, chunk, CHUNK, &size);
        if (err == ERR_CORRUPT) {
            return error_set(
                error, err, "%s: the disk cannot read a block after byte %" PRIu64, path, offset);
        }
    }
    return err == ERR_NOT_FOUND ? ERR_OK : err;
}

enum err read_error_check_archive(struct env *env, const char *dir, struct error *error)
{
    AUTO(env_file_close) struct env_file *file = NULL;
    char marker[PATH_MAX], path[PATH_MAX];

    if (snprintf(path, sizeof path, "%s/archive", dir) >= PATH_MAX ||
        snprintf(marker, sizeof marker, "%s" READ_ERROR_SUFFIX, path) >= PATH_MAX ||
        env_file_open(env, marker, ENV_FILE_READ_ONLY, &file, NULL) != ERR_OK) {
        return ERR_OK;
    }
    TRY(read_whole(env, path, error));
    return env_path_remove(env, marker);
}
