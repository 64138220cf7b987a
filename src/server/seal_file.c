/* SPDX-License-Identifier: Apache-2.0 */
#include "server/seal_file.h"

#include "base/auto.h"
#include "base/text.h"
#include "base/trace.h"
#include "base/try.h"
#include "security/pki.h"
#include "server/data_dir.h"

enum err seal_file_encode(const struct seal_key *key, struct buffer *out_text)
{
    char *line = (char *)buffer_reserve(out_text, SEAL_FILE_LINE_SIZE);

    if (line == NULL) {
        return ERR_NO_MEMORY;
    }
    text_write_hex(bytes_of(seal_key_id(key), SEAL_ID_SIZE), line);
    line[2 * SEAL_ID_SIZE] = ' ';
    text_write_hex(
        bytes_of(seal_key_secret(key), SEAL_SECRET_SIZE), line + 2 * (size_t)SEAL_ID_SIZE + 1);
    line[SEAL_FILE_LINE_SIZE - 1] = '\n';
    buffer_commit(out_text, SEAL_FILE_LINE_SIZE);
    return ERR_OK;
}

static bool read_digits(struct bytes text, uint8_t *out, size_t size)
{
    unsigned value = 0;

    for (size_t i = 0; i < size; i++) {
        if (!text_read_hex(bytes_of(text.base + 2 * i, 2), &value)) {
            return false;
        }
        out[i] = (uint8_t)value;
    }
    return true;
}

static enum err read_line(struct bytes line, struct seal_keys *keys)
{
    uint8_t id[SEAL_ID_SIZE];
    uint8_t secret[SEAL_SECRET_SIZE];
    struct seal_key *key = NULL;
    enum err err = ERR_MALFORMED;

    if (line.size == SEAL_FILE_LINE_SIZE - 1 && line.base[2 * SEAL_ID_SIZE] == ' ' &&
        read_digits(line, id, sizeof id) &&
        read_digits(bytes_of(line.base + 2 * SEAL_ID_SIZE + 1, 2 * SEAL_SECRET_SIZE), secret,
            sizeof secret)) {
        err = seal_key_create(id, secret, &key);
    }
    explicit_bzero(secret, sizeof secret);
    TRY(err);
    return seal_keys_add(keys, key);
}

static enum err add_root(struct bytes authority, struct seal_keys *keys, struct error *error)
{
    struct seal_key *root = NULL;

    TRY(seal_key_derive(authority, &root, error));
    return seal_keys_add(keys, root);
}

enum err seal_file_decode(struct bytes text, struct seal_keys *keys, struct error *error)
{
    struct bytes line;
    unsigned number = 0;
    enum err err = ERR_OK;

    if (text_begins(text, "-----BEGIN")) {
        return add_root(text, keys, error);
    }
    while (err == ERR_OK && text_next(&text, '\n', &line)) {
        number++;
        err = line.size > 0 ? read_line(line, keys) : ERR_OK;
    }
    if (err == ERR_MALFORMED) {
        return error_set(error, err,
            "line %u is not an encryption key: expected 16 hexadecimal digits, a space and 128 "
            "more, "
            "as reckon encryption key prints them",
            number);
    }
    return err == ERR_OK ? ERR_OK : error_set(error, err, "%s", err_text(err));
}

/* Load the keys, and return the key file's content in `out_text`. */
static enum err load(struct env *env, const char *dir, struct seal_keys *keys,
    struct buffer *out_text, struct error *error)
{
    AUTO(pki_secret_deinit) struct buffer authority = {.size_max = DATA_FILE_SIZE_MAX};
    struct error missing = {0};
    enum err err;

    TRY(data_dir_read(env, dir, DATA_FILE_AUTHORITY_KEY, &authority, error));
    TRY(add_root(buffer_bytes(&authority), keys, error));
    err = data_dir_read(env, dir, DATA_FILE_SEAL_KEYS, out_text, &missing);
    if (err != ERR_OK) {
        return err == ERR_NOT_FOUND ? ERR_OK : error_set(error, err, "%s", missing.text);
    }
    err = seal_file_decode(buffer_bytes(out_text), keys, error);
    return err == ERR_OK || err == ERR_NO_MEMORY
               ? err
               : error_set(error, ERR_CORRUPT,
                     "%s/pki/seal.keys is damaged; copy the file from another server of this "
                     "cluster, or from a backup",
                     dir);
}

enum err seal_file_load(
    struct env *env, const char *dir, struct seal_keys *keys, struct error *error)
{
    AUTO(pki_secret_deinit) struct buffer text = {.size_max = DATA_FILE_SIZE_MAX};

    return load(env, dir, keys, &text, error);
}

/* `text` has the file's `size` bytes, and then the line of the current root key. That line replaces
 * an earlier one with its ID. Returns whether the file changes. */
static bool merge_last_line(struct buffer *text, size_t size, const char *dir)
{
    const uint8_t *line = text->base + size;
    uint8_t *stored = memmem(text->base, size, line, 2 * SEAL_ID_SIZE + 1);

    if (stored == NULL) {
        return true;
    }
    if (memcmp(stored, line, SEAL_FILE_LINE_SIZE - 1) == 0) {
        return false;
    }
    trace(TRACE_WARNING, "server", "%s/pki/seal.keys is damaged: restoring the current key", dir);
    memmove(stored, line, SEAL_FILE_LINE_SIZE - 1);
    explicit_bzero(text->base + size, SEAL_FILE_LINE_SIZE);
    text->size = size;
    return true;
}

enum err seal_file_load_and_update(
    struct env *env, const char *dir, struct seal_keys *keys, struct error *error)
{
    AUTO(pki_secret_deinit) struct buffer text = {.size_max = DATA_FILE_SIZE_MAX};
    enum err err;
    size_t size;

    TRY(load(env, dir, keys, &text, error));
    size = text.size;
    err = seal_file_encode(keys->keys[0], &text);
    if (err == ERR_OK && !merge_last_line(&text, size, dir)) {
        return ERR_OK;
    }
    return err == ERR_OK ? data_dir_write(env, dir, DATA_FILE_SEAL_KEYS, buffer_bytes(&text), error)
                         : error_set(error, err, "%s/pki: %s", dir, err_text(err));
}
