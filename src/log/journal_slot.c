/* SPDX-License-Identifier: Apache-2.0 */
#include "log/journal_slot.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/auto.h"
#include "log/archive.h"
#include "log/repair/read_error.h"

#define PATH_SIZE JOURNAL_SLOT_PATH_SIZE

enum err journal_slot_path(
    const char *dir, uint32_t number, const char *suffix, char path[JOURNAL_SLOT_PATH_SIZE])
{
    int size = snprintf(path, PATH_SIZE, "%s/journal-%02u%s", dir, (unsigned)number, suffix);

    return size > 0 && size < PATH_SIZE ? ERR_OK : ERR_INVALID;
}

static enum err fill(struct env_file *file, const struct journal_slot_head *head, bool is_reserved)
{
    uint8_t bytes[JOURNAL_SLOT_HEAD] = {0};
    struct bytes part = bytes_of(bytes, sizeof bytes);
    enum err err = env_file_truncate(file, 0);

    journal_slot_head_encode(head, bytes);
    if (err == ERR_OK) {
        err = is_reserved ? env_file_reserve(file, head->slot_size)
                          : env_file_allocate(file, head->slot_size);
    }
    if (err == ERR_OK) {
        err = env_file_write(file, 0, &part, 1);
    }
    if (err == ERR_OK) {
        err = env_file_sync(file);
    }
    return err;
}

enum err journal_slot_make(struct env *env, const char *dir, const struct journal_slot_head *head,
    bool is_reserved, struct env_file **out_file, struct error *error)
{
    AUTO(env_file_close) struct env_file *file = NULL;
    char unfinished[PATH_SIZE];
    char path[PATH_SIZE];
    enum err err = journal_slot_path(dir, head->number, ".new", unfinished);

    if (err == ERR_OK) {
        err = journal_slot_path(dir, head->number, "", path);
    }
    if (err != ERR_OK) {
        return error_set(error, err, "%s: the name is too long", dir);
    }
    err = env_file_open(env, unfinished, ENV_FILE_CREATE, &file, error);
    if (err != ERR_OK) {
        return err;
    }
    err = fill(file, head, is_reserved);
    if (err != ERR_OK) {
        env_file_close(&file);
        (void)!env_path_remove(env, unfinished);
        return error_set(error, err, "%s: %s", unfinished, err_text(err));
    }
    env_file_close(&file);
    err = env_path_rename(env, unfinished, path);
    if (err == ERR_OK) {
        err = env_dir_sync(env, dir);
    }
    if (err != ERR_OK) {
        return error_set(error, err, "%s: %s", path, err_text(err));
    }
    return env_file_open(env, path, 0, out_file, error);
}

enum err journal_slot_open(struct env *env, const char *dir, uint32_t number, bool is_read_only,
    struct journal_slot_head *out_head, struct env_file **out_file, struct error *error)
{
    AUTO(env_file_close) struct env_file *file = NULL;
    char path[PATH_SIZE];
    uint8_t bytes[JOURNAL_SLOT_HEAD] = {0};
    size_t got = 0;
    uint64_t size = 0;
    enum err err = journal_slot_path(dir, number, "", path);

    if (err != ERR_OK) {
        return error_set(error, err, "%s: the name is too long", dir);
    }
    err = env_file_open(env, path, is_read_only ? ENV_FILE_READ_ONLY : 0, &file, error);
    if (err == ERR_OK) {
        err = read_error_read(file, 0, bytes, sizeof bytes, &got);
    }
    if (err == ERR_OK) {
        err = env_file_size(file, &size);
    }
    if (err == ERR_OK) {
        err = got == sizeof bytes ? journal_slot_head_decode(bytes, out_head) : ERR_CORRUPT;
    }
    if (err == ERR_OK && (out_head->number != number || out_head->slot_size != size ||
                             size % JOURNAL_BLOCK != 0 || size < 2 * JOURNAL_BLOCK)) {
        err = ERR_CORRUPT;
    }
    if (err == ERR_CORRUPT || err == ERR_VERSION) {
        return error_set(error, err, "%s: invalid journal file header, or a wrong file size", path);
    }
    if (err != ERR_OK) {
        return error_set(error, err, "%s: %s", path, err_text(err));
    }
    *out_file = file;
    file = NULL;
    return ERR_OK;
}

/* Take in what was opened; the first one found tells what all are like. */
static enum err adopt(const char *dir, const struct journal_slot_head *head, bool is_first,
    struct journal_slot_head *journal, struct error *error)
{
    if (is_first && (head->slots_max < JOURNAL_SLOTS_LEAST || head->slots_max > JOURNAL_SLOTS_MAX ||
                        head->number >= head->slots_max)) {
        return error_set(error, ERR_CORRUPT, "%s/journal-%02u: the header declares %u segments",
            dir, (unsigned)head->number, (unsigned)head->slots_max);
    }
    if (is_first) {
        *journal = *head;
    }
    if (head->journal_id != journal->journal_id || head->slot_size != journal->slot_size) {
        return error_set(error, ERR_CORRUPT, "%s/journal-%02u: belongs to another journal", dir,
            (unsigned)head->number);
    }
    return ERR_OK;
}

enum err journal_slots_open(struct env *env, const char *dir, bool is_read_only,
    struct journal_slot slots[JOURNAL_SLOTS_MAX], struct journal_slot_head *out_head,
    struct error *error)
{
    uint32_t slots_max = JOURNAL_SLOTS_MAX;
    bool is_found = false;

    for (uint32_t i = 0; i < slots_max; i++) {
        struct journal_slot_head head = {0};
        enum err err = journal_slot_open(env, dir, i, is_read_only, &head, &slots[i].file, error);

        if (err == ERR_NOT_FOUND) {
            if (error != NULL) {
                *error = (struct error){0};
            }
            continue;
        }
        if (err == ERR_OK) {
            err = adopt(dir, &head, !is_found, out_head, error);
        }
        if (err != ERR_OK) {
            return err;
        }
        is_found = true;
        slots_max = out_head->slots_max;
        slots[i].phase = JOURNAL_SLOT_FREE;
    }
    return is_found ? ERR_OK : ERR_NOT_FOUND;
}

uint64_t journal_slot_first_sequence(struct env *env, const char *dir, uint32_t slot)
{
    AUTO(env_file_close) struct env_file *file = NULL;
    char path[JOURNAL_SLOT_PATH_SIZE];
    uint8_t bytes[JOURNAL_RECORD_HEAD] = {0};
    size_t got = 0;

    if (journal_slot_path(dir, slot, "", path) != ERR_OK ||
        env_file_open(env, path, ENV_FILE_READ_ONLY, &file, NULL) != ERR_OK ||
        env_file_read(file, JOURNAL_BLOCK, bytes, sizeof bytes, &got) != ERR_OK) {
        return 0;
    }
    return journal_record_head_sequence(bytes);
}

void journal_slot_name_file(struct env *env, const char *dir, const struct journal_place *place,
    char *out_name, size_t name_size)
{
    AUTO(env_file_close) struct env_file *file = NULL;
    uint64_t first = journal_slot_first_sequence(env, dir, place->slot);
    char segment[32];
    char path[PATH_SIZE];

    snprintf(segment, sizeof segment, "volume-%016" PRIx64, place->tome);
    snprintf(path, sizeof path, "%s/%s", dir, segment);
    if (first == place->tome) {
        snprintf(out_name, name_size, "journal-%02u", (unsigned)place->slot);
    } else if (first > place->tome ||
               env_file_open(env, path, ENV_FILE_READ_ONLY, &file, NULL) == ERR_OK) {
        snprintf(out_name, name_size, "%s", segment);
    } else {
        snprintf(out_name, name_size, "%s or journal-%02u", segment, (unsigned)place->slot);
    }
}
