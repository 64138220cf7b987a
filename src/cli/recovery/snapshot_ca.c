/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/recovery/snapshot_ca.h"

#include <limits.h>
#include <stdio.h>

#include "agent/images/folder_linux.h"
#include "base/auto.h"
#include "base/try.h"
#include "security/pki.h"
#include "server/backup/backup_object.h"
#include "server/config/key_file.h"

enum { PAGE = 4096, MAGIC_SIZE = 16, FOOTER_SIZE = MAGIC_SIZE + 8, SECTION_MAX = 1 << 20 };

static const char magic[MAGIC_SIZE + 1] = "reckon ca keys 1";

/* No object of a continuous backup has this name, because timelines start at 1. */
static const struct backup_name object_name = {.kind = BACKUP_SNAPSHOT};

static uint64_t section_size(uint64_t object_size)
{
    return (object_size + FOOTER_SIZE + PAGE - 1) / PAGE * PAGE;
}

/* -- Saving ------------------------------------------------------------------------------------ */

static enum err encrypt_keys(
    struct env *env, const char *data_dir, struct buffer *out_object, struct error *error)
{
    AUTO(pki_secret_deinit) struct buffer content = {.size_max = SECTION_MAX};
    AUTO(seal_key_destroy) struct seal_key *key = NULL;
    struct buffer files[BACKUP_FILES] = {0};
    struct backup_snapshot snapshot = {0};
    enum err err = ERR_OK;

    for (size_t i = 0; err == ERR_OK && i < BACKUP_FILES; i++) {
        buffer_init(&files[i], DATA_FILE_SIZE_MAX);
        err = data_dir_read(env, data_dir, backup_files[i], &files[i], error);
        snapshot.files[i] = buffer_bytes(&files[i]);
        if (backup_files[i] == DATA_FILE_AUTHORITY_KEY) {
            if (err == ERR_OK) {
                err = backup_key_derive(snapshot.files[i], &key, error);
            }
        } else if (err == ERR_NOT_FOUND && backup_files[i] != DATA_FILE_AUTHORITY_CERTIFICATE) {
            *error = (struct error){0};
            err = ERR_OK;
        }
    }
    if (err == ERR_OK) {
        err = backup_snapshot_encode(&snapshot, &content);
    }
    for (size_t i = 0; i < BACKUP_FILES; i++) {
        pki_secret_deinit(&files[i]);
    }
    TRY(err);
    return backup_object_encode(key, &object_name, buffer_bytes(&content), out_object);
}

static enum err append_section(struct env_file *file, struct bytes object)
{
    static const uint8_t zeros[PAGE];
    uint8_t footer[FOOTER_SIZE];
    const struct bytes parts[] = {object,
        bytes_of(zeros, section_size(object.size) - object.size - FOOTER_SIZE),
        bytes_of(footer, sizeof footer)};
    uint64_t end;
    enum err err = env_file_size(file, &end);

    memcpy(footer, magic, MAGIC_SIZE);
    bytes_put_u64(footer + MAGIC_SIZE, object.size);
    TRY(err);
    return env_file_write(file, end, parts, 3);
}

enum err snapshot_ca_append(
    struct env *env, const char *data_dir, const char *path, struct error *error)
{
    AUTO(buffer_deinit) struct buffer object = {.size_max = SECTION_MAX};
    AUTO(env_file_close) struct env_file *file = NULL;
    enum err err;

    TRY(encrypt_keys(env, data_dir, &object, error));
    TRY(env_file_open(env, path, 0, &file, error));
    err = append_section(file, buffer_bytes(&object));
    return err == ERR_OK ? err : error_set(error, err, "%s: %s", path, err_text(err));
}

/* -- Restoring --------------------------------------------------------------------------------- */

bool snapshot_ca_is_file(const char *source)
{
    char inside[PATH_MAX];

    (void)snprintf(inside, sizeof inside, "%s/.", source);
    return folder_has(source) && !folder_has(inside);
}

/* ERR_NOT_FOUND if the file does not end with a section. */
static enum err read_section(struct env_file *file, struct buffer *out_object, uint64_t *out_start)
{
    uint8_t footer[FOOTER_SIZE] = {0};
    uint64_t end = 0, size;
    size_t got = 0;
    enum err err;

    TRY(env_file_size(file, &end));
    if (end >= PAGE) {
        TRY(env_file_read(file, end - FOOTER_SIZE, footer, FOOTER_SIZE, &got));
    }
    size = bytes_get_u64(footer + MAGIC_SIZE);
    if (memcmp(footer, magic, MAGIC_SIZE) != 0 || size == 0 || size > SECTION_MAX ||
        section_size(size) > end) {
        return ERR_NOT_FOUND;
    }
    if (buffer_reserve(out_object, size) == NULL) {
        return ERR_NO_MEMORY;
    }
    *out_start = end - section_size(size);
    err = env_file_read(file, *out_start, out_object->base, size, &got);
    buffer_commit(out_object, err == ERR_OK ? got : 0);
    return err;
}

static enum err write_keys(struct env *env, const char *dir, const char *key_path,
    struct bytes object, struct error *error)
{
    AUTO(pki_secret_deinit) struct buffer text = {.size_max = DATA_FILE_SIZE_MAX};
    AUTO(pki_secret_deinit) struct buffer content = {.size_max = SECTION_MAX};
    AUTO(seal_key_destroy) struct seal_key *key = NULL;
    struct backup_snapshot snapshot;
    enum err err = key_file_read(env, key_path, &text, error);

    if (err == ERR_OK) {
        err = backup_key_decode(buffer_bytes(&text), &key, error);
    }
    if (err != ERR_OK) {
        error_prefix(error, "--backup-key");
        return err;
    }
    if (backup_object_decode(key, &object_name, object, &content) != ERR_OK) {
        return error_set(error, ERR_INVALID, "%s is not the key of this snapshot", key_path);
    }
    TRY(backup_snapshot_decode(buffer_bytes(&content), &snapshot));
    for (size_t i = 0; i < BACKUP_FILES; i++) {
        if (snapshot.files[i].size > 0) {
            TRY(data_dir_write(env, dir, backup_files[i], snapshot.files[i], error));
        }
    }
    return ERR_OK;
}

enum err snapshot_ca_extract(
    struct env *env, const char *dir, const char *key_path, struct error *error)
{
    AUTO(buffer_deinit) struct buffer object = {.size_max = SECTION_MAX};
    AUTO(env_file_close) struct env_file *file = NULL;
    char path[PATH_MAX];
    uint64_t start = 0;
    enum err err;

    (void)snprintf(path, sizeof path, "%s/archive", dir);
    TRY(env_file_open(env, path, 0, &file, error));
    err = read_section(file, &object, &start);
    if (err == ERR_NOT_FOUND) {
        return error_set(error, ERR_INVALID,
            "the snapshot was saved without --with-ca: use reckon restore with --encryption-keys "
            "instead of --backup-key");
    }
    TRY(err);
    TRY(write_keys(env, dir, key_path, buffer_bytes(&object), error));
    return env_file_truncate(file, start);
}
