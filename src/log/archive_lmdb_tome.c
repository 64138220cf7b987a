/* SPDX-License-Identifier: Apache-2.0 */
#include "log/archive_lmdb_tome.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/auto.h"
#include "base/check.h"
#include "log/journal_slot.h"
#include "log/repair/read_error.h"

#define PATH_SIZE 4096
#define NAME "volume-"
#define WIPE_SIZE (64u << 10)

/* Offsets in a tome's record. */
enum { REFERENCES_AT = 0, FILE_SIZE_AT = 8, RECORD_SIZE = 16 };

/* -- Files ----------------------------------------------------------------------------------- */

static enum err tome_path(const struct archive *archive, uint64_t tome, char path[PATH_SIZE])
{
    int size = snprintf(path, PATH_SIZE, "%s/" NAME "%016" PRIx64, archive->dir, tome);

    return size > 0 && size < PATH_SIZE ? ERR_OK : ERR_INVALID;
}

/* The head of the record that `place` names. ERR_NOT_FOUND where the file holds something else. */
static enum err read_head(
    struct env_file *file, const struct journal_place *place, struct journal_record_head *out_head)
{
    uint8_t bytes[JOURNAL_RECORD_HEAD] = {0};
    uint64_t checksum;
    size_t got = 0;
    enum err err = read_error_read(file, place->offset, bytes, sizeof bytes, &got);

    if (err == ERR_OK &&
        (got != sizeof bytes ||
            !journal_record_head_decode(bytes, place->journal_id, out_head, &checksum) ||
            out_head->sequence != place->sequence)) {
        err = ERR_NOT_FOUND;
    }
    return err;
}

/* Open the file if it holds the record. */
static enum err open_as(struct archive *archive, const char *path,
    const struct journal_place *place, unsigned flags, struct env_file **out_file,
    struct journal_record_head *out_head)
{
    AUTO(env_file_close) struct env_file *file = NULL;
    enum err err = env_file_open(archive->env, path, flags, &file, NULL);

    if (err == ERR_OK) {
        err = read_head(file, place, out_head);
    }
    if (err == ERR_OK) {
        *out_file = file;
        file = NULL;
    }
    return err;
}

/* The journal may give the file up between two looks: it has its final name at the third. */
static enum err open_tome(struct archive *archive, const struct journal_place *place,
    unsigned flags, struct env_file **out_file, struct journal_record_head *out_head)
{
    char slot[PATH_SIZE];
    char tome[PATH_SIZE];
    const char *const paths[] = {tome, slot, tome};
    enum err err = journal_slot_path(archive->dir, place->slot, "", slot);

    if (err == ERR_OK) {
        err = tome_path(archive, place->tome, tome);
    }
    if (err != ERR_OK) {
        return err;
    }
    err = ERR_NOT_FOUND;
    for (size_t i = 0; err == ERR_NOT_FOUND && i < sizeof paths / sizeof paths[0]; i++) {
        err = open_as(archive, paths[i], place, flags, out_file, out_head);
    }
    return err;
}

void archive_reader_deinit(struct archive_reader *reader)
{
    env_file_close(&reader->file);
    buffer_deinit(&reader->payload);
}

static enum err read_record(struct archive *archive, const struct journal_place *place,
    struct archive_reader *reader, struct bytes *out_payload)
{
    struct journal_record_head head = {0};
    uint8_t *base;
    size_t got = 0;
    enum err err;

    if (reader->file != NULL && reader->tome == place->tome) {
        err = read_head(reader->file, place, &head);
    } else {
        env_file_close(&reader->file);
        reader->tome = place->tome;
        err = open_tome(archive, place, ENV_FILE_READ_ONLY, &reader->file, &head);
    }
    if (err != ERR_OK) {
        return err == ERR_NOT_FOUND ? ERR_CORRUPT : err;
    }
    if (head.payload_size == 0 || place->offset > place->slot_size ||
        head.payload_size > place->slot_size - place->offset) {
        return ERR_CORRUPT;
    }
    if (reader->payload.size_max < head.payload_size) {
        reader->payload.size_max = head.payload_size;
    }
    buffer_clear(&reader->payload);
    base = buffer_reserve(&reader->payload, head.payload_size);
    if (base == NULL) {
        return ERR_NO_MEMORY;
    }
    err = read_error_read(
        reader->file, place->offset + JOURNAL_RECORD_HEAD, base, head.payload_size, &got);
    if (err != ERR_OK) {
        return err;
    }
    if (!reader->is_salvaging && (got != head.payload_size || journal_checksum(bytes_of(base,
                                                                  got)) != head.payload_checksum)) {
        return ERR_CORRUPT;
    }
    buffer_commit(&reader->payload, got);
    *out_payload = buffer_bytes(&reader->payload);
    return ERR_OK;
}

enum err archive_lmdb_tome_read(struct archive *archive, const struct journal_place *place,
    struct archive_reader *reader, struct bytes *out_payload)
{
    enum err err = read_record(archive, place, reader, out_payload);

    if (err == ERR_CORRUPT || err == ERR_IO) {
        beacon_show(&archive->damaged_slot, place->slot);
        beacon_show(&archive->damaged_tome, place->tome);
    }
    return err;
}

struct journal_place archive_lmdb_tome_take_damaged(struct archive *archive)
{
    struct journal_place place = {.tome = beacon_see(&archive->damaged_tome),
        .slot = (uint32_t)beacon_see(&archive->damaged_slot)};

    beacon_show(&archive->damaged_tome, 0);
    return place;
}

enum err archive_lmdb_tome_wipe(
    struct archive *archive, const struct journal_place *place, uint64_t offset, uint64_t size)
{
    static const uint8_t zeros[WIPE_SIZE];
    AUTO(env_file_close) struct env_file *file = NULL;
    struct journal_record_head head;
    enum err err = open_tome(archive, place, 0, &file, &head);

    if (err != ERR_OK) {
        return err == ERR_NOT_FOUND ? ERR_OK : err;
    }
    while (err == ERR_OK && size > 0) {
        struct bytes part = bytes_of(zeros, size < sizeof zeros ? (size_t)size : sizeof zeros);

        err = env_file_write(file, offset, &part, 1);
        offset += part.size;
        size -= part.size;
    }
    return err == ERR_OK ? env_file_sync(file) : err;
}

/* -- References ------------------------------------------------------------------------------ */

struct tome {
    uint64_t references;
    uint64_t size;
};

/* ERR_NOT_FOUND, ERR_CORRUPT. */
static enum err get_tome(
    struct archive *archive, MDB_txn *txn, uint64_t number, struct tome *out_tome)
{
    struct bytes content = {0};
    enum err err = archive_meta_get(archive, txn, ARCHIVE_META_TOMES | number, &content);

    if (err == ERR_OK && content.size != RECORD_SIZE) {
        err = ERR_CORRUPT;
    }
    if (err == ERR_OK) {
        out_tome->references = bytes_get_u64(content.base + REFERENCES_AT);
        out_tome->size = bytes_get_u64(content.base + FILE_SIZE_AT);
    }
    return err;
}

static enum err put_tome(
    struct archive *archive, MDB_txn *txn, uint64_t number, const struct tome *tome)
{
    uint8_t content[RECORD_SIZE];

    bytes_put_u64(content + REFERENCES_AT, tome->references);
    bytes_put_u64(content + FILE_SIZE_AT, tome->size);
    return archive_meta_put(
        archive, txn, ARCHIVE_META_TOMES | number, bytes_of(content, sizeof content));
}

enum err archive_lmdb_tome_refer(struct archive *archive, MDB_txn *txn, struct archive_state *state,
    const struct journal_place *place)
{
    struct tome tome = {.size = place->slot_size};
    enum err err = get_tome(archive, txn, place->tome, &tome);

    if (err == ERR_NOT_FOUND) {
        state->tomes_size += tome.size;
        err = ERR_OK;
    }
    tome.references++;
    return err == ERR_OK ? put_tome(archive, txn, place->tome, &tome) : err;
}

enum err archive_lmdb_tome_release(struct archive *archive, MDB_txn *txn,
    struct archive_state *state, const struct journal_place *place)
{
    struct archive_key key = archive_key_of(ARCHIVE_META_TOMES | place->tome);
    struct tome tome = {0};
    enum err err = get_tome(archive, txn, place->tome, &tome);

    if (err != ERR_OK || tome.references == 0 || tome.size > state->tomes_size) {
        return err == ERR_OK || err == ERR_NOT_FOUND ? ERR_CORRUPT : err;
    }
    tome.references--;
    if (tome.references > 0) {
        return put_tome(archive, txn, place->tome, &tome);
    }
    state->tomes_size -= tome.size;
    archive->has_dropped = true;
    return archive_lmdb_delete(archive, txn, archive->meta, archive_key_val(&key));
}

enum err archive_lmdb_tome_drop(struct archive *archive, MDB_txn *txn, struct archive_state *state)
{
    return archive_lmdb_tome_drop_to(archive, txn, state, UINT64_MAX);
}

enum err archive_lmdb_tome_drop_to(
    struct archive *archive, MDB_txn *txn, struct archive_state *state, uint64_t last)
{
    MDB_cursor *cursor = NULL;
    struct archive_key first = archive_key_of(ARCHIVE_META_TOMES);
    MDB_val key = archive_key_val(&first);
    MDB_val value;
    int code = mdb_cursor_open(txn, archive->meta, &cursor);

    if (code != 0) {
        return archive_lmdb_err(code);
    }
    code = mdb_cursor_get(cursor, &key, &value, MDB_SET_RANGE);
    state->tomes_size = 0;
    while (code == 0) {
        uint64_t number = bytes_get_key_u64(key.mv_data) & ~ARCHIVE_META_TOMES;
        struct tome tome = {0};

        if (number <= last) {
            code = mdb_cursor_del(cursor, 0);
            archive->has_dropped = true;
        } else if (get_tome(archive, txn, number, &tome) == ERR_OK) {
            state->tomes_size += tome.size;
        }
        if (code == 0) {
            code = mdb_cursor_get(cursor, &key, &value, MDB_NEXT); /* The one behind it. */
        }
    }
    mdb_cursor_close(cursor);
    archive->is_map_full = archive->is_map_full || code == MDB_MAP_FULL;
    first = archive_key_of(ARCHIVE_META_WIPE); /* Nothing is left to be wiped. */
    return code == MDB_NOTFOUND
               ? archive_lmdb_delete(archive, txn, archive->meta, archive_key_val(&first))
               : archive_lmdb_err(code);
}

/* -- Taking over and removing ---------------------------------------------------------------- */

struct look {
    uint64_t tome;
    bool is_known;
    bool is_newer; /* Than the archive, which must then be an old copy. */
};

static enum err look_up(struct archive *archive, MDB_txn *txn, void *data)
{
    struct look *look = data;
    struct archive_state state;
    struct tome tome;
    enum err err = archive_state_get(archive, txn, &state);

    if (err != ERR_OK) {
        return err;
    }
    err = get_tome(archive, txn, look->tome, &tome);
    look->is_newer = look->tome > state.journal.sequence;
    look->is_known = err == ERR_OK;
    return err == ERR_NOT_FOUND ? ERR_OK : err;
}

enum err archive_lmdb_take_slot(
    struct archive *archive, uint32_t slot, uint64_t tome, bool *out_taken)
{
    AUTO(env_file_close) struct env_file *file = NULL;
    struct look look = {.tome = tome};
    char from[PATH_SIZE];
    char to[PATH_SIZE];
    uint64_t size = 0;
    enum err err = archive_lmdb_read(archive, look_up, &look);

    *out_taken = false;
    if (err != ERR_OK) {
        return err;
    }
    if (!look.is_known) {
        if (archive_lmdb_exclude_backups(archive)) {
            gate_open(archive->backups);
            if (archive->has_dropped) {
                archive_lmdb_tome_sweep(archive);
            }
            return ERR_OK;
        }
        archive->has_dropped = true; /* A backup may read it still. */
    }
    err = journal_slot_path(archive->dir, slot, "", from);
    if (err == ERR_OK) {
        err = tome_path(archive, tome, to);
    }
    if (err == ERR_OK) {
        err = env_path_rename(archive->env, from, to);
        err = err == ERR_NOT_FOUND ? ERR_OK : err; /* A former call got no further. */
    }
    if (err == ERR_OK) {
        err = env_file_open(archive->env, to, ENV_FILE_READ_ONLY, &file, NULL);
    }
    if (err == ERR_OK) {
        err = env_dir_sync(archive->env, archive->dir);
    }
    *out_taken = err == ERR_OK;
    if (err == ERR_OK && env_file_size(file, &size) == ERR_OK) {
        env_file_forget(file, 0, size); /* As archive_lmdb_uncache() does. */
    }
    return err;
}

/* A file in the folder; those of tomes that nothing refers to go. */
static void sweep_name(void *data, const char *name)
{
    struct archive *archive = data;
    struct look look = {0};
    char path[PATH_SIZE];
    char *end = NULL;

    if (strncmp(name, NAME, sizeof NAME - 1) != 0) {
        return;
    }
    look.tome = strtoull(name + sizeof NAME - 1, &end, 16);
    if (*end != '\0' || tome_path(archive, look.tome, path) != ERR_OK ||
        strcmp(path + strlen(archive->dir) + 1, name) != 0) {
        return; /* Not ours. */
    }
    if (archive_lmdb_read(archive, look_up, &look) == ERR_OK && !look.is_known && !look.is_newer) {
        (void)!env_path_remove(archive->env, path);
    }
}

void archive_lmdb_tome_sweep(struct archive *archive)
{
    if (archive_lmdb_exclude_backups(archive)) {
        archive->has_dropped =
            env_dir_list(archive->env, archive->dir, sweep_name, archive) != ERR_OK;
        gate_open(archive->backups);
    }
}
