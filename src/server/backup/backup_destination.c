/* SPDX-License-Identifier: Apache-2.0 */
#include "server/backup/backup_destination.h"

#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "base/auto.h"
#include "base/env_posix_user.h"
#include "base/try.h"
#include "server/data_dir.h"

#define PATH_FORMAT "%s/backup-destination"

enum { FIELDS = 7 };

static const char **field_of(struct backup_store_options *options, size_t position)
{
    const char **fields[FIELDS] = {&options->url, &options->endpoint, &options->region,
        &options->ca_file, &options->credentials, &options->profile, &options->encryption};

    return fields[position];
}

enum err backup_destination_save(struct env *env, const char *dir,
    const struct backup_store_options *options, struct error *error)
{
    AUTO(buffer_deinit) struct buffer content = {.size_max = DATA_FILE_SIZE_MAX};
    struct backup_store_options copy = *options;
    char path[PATH_MAX];

    snprintf(path, sizeof path, PATH_FORMAT, dir);
    for (size_t i = 0; i < FIELDS; i++) {
        const char *field = *field_of(&copy, i), *text = field != NULL ? field : "";
        enum err err = buffer_append(&content, text, strlen(text) + 1);

        if (err != ERR_OK) {
            return error_set(error, err, "%s: %s", path, err_text(err));
        }
    }
    return data_dir_write_path(env, path, buffer_bytes(&content), error);
}

enum err backup_destination_load(struct env *env, const char *dir, struct buffer *storage,
    struct backup_store_options *options, struct error *error)
{
    char path[PATH_MAX];

    snprintf(path, sizeof path, PATH_FORMAT, dir);
    TRY(data_dir_read_path(env, path, storage, error));
    if (storage->size == 0 || storage->base[0] == '\0' ||
        storage->base[storage->size - 1] != '\0') {
        return error_set(error, ERR_CORRUPT, "%s is damaged", path);
    }
    for (size_t i = 0, at = 0; i < FIELDS && at < storage->size; i++) {
        const char *text = (const char *)storage->base + at;

        if (text[0] != '\0') {
            *field_of(options, i) = text;
        }
        at += strlen(text) + 1;
    }
    /* A server must not have root sign requests with credentials that it cannot read itself. */
    if (options->credentials != NULL && env_posix_user_controls(path) &&
        !env_posix_user_can(options->credentials, R_OK)) {
        return error_set(error, ERR_FORBIDDEN, "%s names %s, which the server's user cannot read",
            path, options->credentials);
    }
    return ERR_OK;
}
