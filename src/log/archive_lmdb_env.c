/* SPDX-License-Identifier: Apache-2.0 */
#include "log/archive_lmdb_env.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>

#include "base/auto.h"
#include "base/check.h"
#include "log/archive_lmdb.h"

#define FORMAT 1       /* Without tomes, */
#define FORMAT_TOMES 2 /* and with them. */
/* Either, and no longer to be opened by version 0.1.0: it would pass over entries that it cannot
 * read. */
#define FORMAT_LEVELS 3
#define FORMAT_COLUMNS 4 /* Earlier versions would take a columnar bundle for damage. */
#define RETRIES_MAX 16
#define PATH_SIZE 4096
#define PROBE_SIZE (1u << 20) /* More than LMDB writes at once. */

/* Offsets in the state. */
enum {
    STATE_FORMAT_AT = 0,
    STATE_INDEX_AT = 8,
    STATE_TERM_AT = 16,
    STATE_REVISION_AT = 24,
    STATE_FLOOR_INDEX_AT = 32,
    STATE_FLOOR_REVISION_AT = 40,
    STATE_SEQUENCE_AT = 48,
    STATE_OFFSET_AT = 56,
    STATE_CHECKSUM_AT = 64,
    STATE_SERIAL_AT = 72,
    STATE_SERIAL_NEXT_AT = 80,
    STATE_CHAIN_AT = 88,
    STATE_SIZE = 120, /* Of format 1. */
    STATE_TOMES_AT = 120,
    STATE_TOMES_SIZE = 128
};

_Static_assert(STATE_SIZE - STATE_CHAIN_AT == sizeof(struct chain), "the chain fills the rest");

enum err archive_lmdb_err(int code)
{
    switch (code) {
    case MDB_SUCCESS:
        return ERR_OK;
    case MDB_NOTFOUND:
        return ERR_NOT_FOUND;
    case MDB_KEYEXIST:
        return ERR_EXISTS;
    case MDB_MAP_FULL:
        return ERR_NO_SPACE;
    case MDB_PAGE_NOTFOUND:
    case MDB_CORRUPTED:
    case MDB_INVALID:
    case MDB_CURSOR_FULL:
    case MDB_INCOMPATIBLE:
    case MDB_BAD_VALSIZE:
        return ERR_CORRUPT;
    case MDB_VERSION_MISMATCH:
        return ERR_VERSION;
    case MDB_DBS_FULL:
    case MDB_READERS_FULL:
    case MDB_TXN_FULL:
        return ERR_TOO_MANY;
    default:
        return code > 0 ? err_from_errno(code) : ERR_IO;
    }
}

/* Make the map twice as large, or as large as another process made it. Nobody is inside. */
static enum err grow(struct archive *archive, bool is_ours)
{
    MDB_envinfo info;
    int code;

    gate_close(archive->gate);
    archive->remaps++;
    code = mdb_env_info(archive->mdb, &info);
    if (code == 0) {
        code = mdb_env_set_mapsize(archive->mdb, is_ours ? 2 * info.me_mapsize : 0);
    }
    gate_open(archive->gate);
    return archive_lmdb_err(code);
}

int archive_lmdb_begin(struct archive *archive, unsigned flags, MDB_txn **out_txn)
{
    return archive->mdb != NULL ? mdb_txn_begin(archive->mdb, NULL, flags, out_txn) : EBUSY;
}

/* One attempt; `out_code` is LMDB's where the transaction could not begin. */
static enum err attempt(
    struct archive *archive, unsigned flags, archive_txn_fn fn, void *data, int *out_code)
{
    MDB_txn *txn = NULL;
    enum err err;

    gate_enter(archive->gate);
    *out_code = archive_lmdb_begin(archive, flags, &txn);
    if (*out_code != 0) {
        gate_leave(archive->gate);
        return archive_lmdb_err(*out_code);
    }
    err = fn(archive, txn, data);
    if (err != ERR_OK) {
        mdb_txn_abort(txn);
    } else if (flags == MDB_RDONLY) {
        (void)mdb_txn_commit(txn); /* Tables that were opened stay so. */
    } else {
        int code = mdb_txn_commit(txn);

        archive->is_map_full = code == MDB_MAP_FULL;
        err = archive_lmdb_err(code);
    }
    gate_leave(archive->gate);
    return err;
}

/* LMDB says EIO where a write fell short, and that is how a disk fills up: ask the disk itself. */
static bool is_disk_full(struct archive *archive)
{
    AUTO(env_file_close) struct env_file *file = NULL;
    char path[PATH_SIZE];
    int size = snprintf(path, sizeof path, "%s.probe", archive->path);
    enum err err;

    if (size < 0 || (size_t)size >= sizeof path) {
        return false;
    }
    err = env_file_open(archive->env, path, ENV_FILE_CREATE, &file, NULL);
    if (err == ERR_OK) {
        err = env_file_allocate(file, PROBE_SIZE);
        (void)!env_path_remove(archive->env, path);
    }
    return err == ERR_NO_SPACE;
}

enum err archive_lmdb_write(struct archive *archive, archive_txn_fn fn, void *data)
{
    enum err err = archive->mdb != NULL ? ERR_OK : archive->reopen(archive);

    if (err != ERR_OK) {
        return err;
    }
    for (int i = 0; i < RETRIES_MAX; i++) {
        int code = 0;

        archive->is_map_full = false;
        err = attempt(archive, 0, fn, data, &code);
        if (!archive->is_map_full && code != MDB_MAP_RESIZED) {
            return err == ERR_IO && is_disk_full(archive) ? ERR_NO_SPACE : err;
        }
        err = grow(archive, code != MDB_MAP_RESIZED);
        if (err != ERR_OK) {
            return err == ERR_NO_MEMORY ? ERR_NO_SPACE : err;
        }
    }
    return ERR_NO_SPACE;
}

enum err archive_lmdb_read(struct archive *archive, archive_txn_fn fn, void *data)
{
    enum err err = ERR_OK;

    for (int i = 0; i < RETRIES_MAX; i++) {
        int code = 0;

        err = attempt(archive, MDB_RDONLY, fn, data, &code);
        if (code != MDB_MAP_RESIZED) {
            return err;
        }
        err = grow(archive, false);
        if (err != ERR_OK) {
            return err;
        }
    }
    return ERR_BUSY;
}

/* History is written once and seldom read again; what was archived lately is in memory anyway. In
 * the page cache it would take the place of what others read, and each page that the machine has
 * to find for it costs more than the entry in it. Pages that the map uses stay. */
void archive_lmdb_uncache(struct archive *archive)
{
    MDB_envinfo info;
    MDB_stat stat;
    uint64_t end;
    int file;

    if (mdb_env_info(archive->mdb, &info) != 0 || mdb_env_stat(archive->mdb, &stat) != 0 ||
        mdb_env_get_fd(archive->mdb, &file) != 0) {
        return;
    }
    end = ((uint64_t)info.me_last_pgno + 1) * stat.ms_psize;
    if (archive->uncached != 0 && end > archive->uncached) {
        (void)posix_fadvise(file, (off_t)archive->uncached, (off_t)(end - archive->uncached),
            POSIX_FADV_DONTNEED); /* A wish. */
    }
    archive->uncached = end;
}

bool archive_lmdb_exclude_backups(struct archive *archive)
{
    if (!gate_try_close(archive->backups)) {
        return false;
    }
    if (beacon_see(&archive->exports) > 0) {
        gate_open(archive->backups);
        return false;
    }
    return true;
}

struct archive_key archive_key_of(uint64_t number)
{
    struct archive_key key;

    bytes_put_key_u64(key.bytes, number);
    return key;
}

MDB_val archive_key_val(struct archive_key *key)
{
    return (MDB_val){.mv_size = sizeof key->bytes, .mv_data = key->bytes};
}

enum err archive_lmdb_reserve(struct archive *archive, MDB_txn *txn, MDB_dbi table, MDB_val key,
    size_t size, uint8_t **out_value)
{
    MDB_val place = {.mv_size = size};
    int code = mdb_put(txn, table, &key, &place, MDB_RESERVE);

    archive->is_map_full = archive->is_map_full || code == MDB_MAP_FULL;
    if (code == 0) {
        *out_value = place.mv_data;
    }
    return archive_lmdb_err(code);
}

enum err archive_lmdb_put(
    struct archive *archive, MDB_txn *txn, MDB_dbi table, MDB_val key, struct bytes value)
{
    uint8_t *place = NULL;
    enum err err = archive_lmdb_reserve(archive, txn, table, key, value.size, &place);

    if (err == ERR_OK) {
        memcpy(place, value.base, value.size);
    }
    return err;
}

enum err archive_lmdb_get(MDB_txn *txn, MDB_dbi table, MDB_val key, struct bytes *out_value)
{
    MDB_val value;
    int code = mdb_get(txn, table, &key, &value);

    if (code == 0) {
        *out_value = bytes_of(value.mv_data, value.mv_size);
    }
    return archive_lmdb_err(code);
}

enum err archive_lmdb_delete(struct archive *archive, MDB_txn *txn, MDB_dbi table, MDB_val key)
{
    int code = mdb_del(txn, table, &key, NULL);

    archive->is_map_full = archive->is_map_full || code == MDB_MAP_FULL;
    return code == MDB_NOTFOUND ? ERR_OK : archive_lmdb_err(code);
}

enum err archive_lmdb_drop_some(struct archive *archive, MDB_txn *txn, MDB_dbi table, MDB_val from,
    uint64_t end, bool *out_done)
{
    enum { DROPS = 64 };
    MDB_cursor *cursor = NULL;
    int code = mdb_cursor_open(txn, table, &cursor);

    *out_done = false;
    if (code != 0) {
        return archive_lmdb_err(code);
    }
    for (int i = 0; code == 0 && i < DROPS && !*out_done; i++) {
        MDB_val key = from, value;

        code = mdb_cursor_get(cursor, &key, &value, MDB_SET_RANGE);
        *out_done = code == MDB_NOTFOUND || (code == 0 && bytes_get_key_u64(key.mv_data) >= end);
        if (code == 0 && !*out_done) {
            code = mdb_cursor_del(cursor, 0);
        }
    }
    mdb_cursor_close(cursor);
    archive->is_map_full = archive->is_map_full || code == MDB_MAP_FULL;
    return code == MDB_NOTFOUND ? ERR_OK : archive_lmdb_err(code);
}

enum err archive_meta_put(
    struct archive *archive, MDB_txn *txn, uint64_t name, struct bytes content)
{
    struct archive_key key = archive_key_of(name);
    enum err err = archive_seal(name, content, &archive->scratch);

    if (err != ERR_OK) {
        return err;
    }
    return archive_lmdb_put(
        archive, txn, archive->meta, archive_key_val(&key), buffer_bytes(&archive->scratch));
}

enum err archive_meta_get(
    struct archive *archive, MDB_txn *txn, uint64_t name, struct bytes *out_content)
{
    struct archive_key key = archive_key_of(name);
    struct bytes record = {0};
    enum err err = archive_lmdb_get(txn, archive->meta, archive_key_val(&key), &record);

    return err == ERR_OK ? archive_unseal(name, record, out_content) : err;
}

enum err archive_state_put(struct archive *archive, MDB_txn *txn, const struct archive_state *state)
{
    uint8_t bytes[STATE_TOMES_SIZE] = {0};

    bytes_put_u32(bytes + STATE_FORMAT_AT, state->has_columns ? FORMAT_COLUMNS : FORMAT_LEVELS);
    bytes_put_u64(bytes + STATE_INDEX_AT, state->mark.index);
    bytes_put_u64(bytes + STATE_TERM_AT, state->mark.term);
    bytes_put_u64(bytes + STATE_REVISION_AT, state->mark.revision_next);
    bytes_put_u64(bytes + STATE_FLOOR_INDEX_AT, state->floor_index);
    bytes_put_u64(bytes + STATE_FLOOR_REVISION_AT, state->floor_revision);
    bytes_put_u64(bytes + STATE_SEQUENCE_AT, state->journal.sequence);
    bytes_put_u64(bytes + STATE_OFFSET_AT, state->journal.offset);
    bytes_put_u64(bytes + STATE_CHECKSUM_AT, state->journal.checksum);
    bytes_put_u64(bytes + STATE_SERIAL_AT, state->image_serial);
    bytes_put_u64(bytes + STATE_SERIAL_NEXT_AT, state->image_serial_next);
    memcpy(bytes + STATE_CHAIN_AT, state->mark.chain.hash, sizeof state->mark.chain.hash);
    bytes_put_u64(bytes + STATE_TOMES_AT, state->tomes_size);
    return archive_meta_put(archive, txn, ARCHIVE_META_STATE, bytes_of(bytes, sizeof bytes));
}

enum err archive_state_get(struct archive *archive, MDB_txn *txn, struct archive_state *out_state)
{
    struct bytes content = {0};
    uint32_t format;
    enum err err = archive_meta_get(archive, txn, ARCHIVE_META_STATE, &content);

    if (err != ERR_OK) {
        return err;
    }
    if (content.size < 4) {
        return ERR_CORRUPT;
    }
    format = bytes_get_u32(content.base + STATE_FORMAT_AT);
    if (format < FORMAT || format > FORMAT_COLUMNS) {
        return ERR_VERSION;
    }
    if (content.size != (format == FORMAT ? STATE_SIZE : STATE_TOMES_SIZE)) {
        return ERR_CORRUPT;
    }
    *out_state = (struct archive_state){
        .mark.index = bytes_get_u64(content.base + STATE_INDEX_AT),
        .mark.term = bytes_get_u64(content.base + STATE_TERM_AT),
        .mark.revision_next = bytes_get_u64(content.base + STATE_REVISION_AT),
        .floor_index = bytes_get_u64(content.base + STATE_FLOOR_INDEX_AT),
        .floor_revision = bytes_get_u64(content.base + STATE_FLOOR_REVISION_AT),
        .journal.sequence = bytes_get_u64(content.base + STATE_SEQUENCE_AT),
        .journal.offset = bytes_get_u64(content.base + STATE_OFFSET_AT),
        .journal.checksum = bytes_get_u64(content.base + STATE_CHECKSUM_AT),
        .image_serial = bytes_get_u64(content.base + STATE_SERIAL_AT),
        .image_serial_next = bytes_get_u64(content.base + STATE_SERIAL_NEXT_AT),
        .has_columns = format == FORMAT_COLUMNS,
        .tomes_size = format == FORMAT ? 0 : bytes_get_u64(content.base + STATE_TOMES_AT),
    };
    memcpy(out_state->mark.chain.hash, content.base + STATE_CHAIN_AT,
        sizeof out_state->mark.chain.hash);
    return ERR_OK;
}

enum err archive_configuration_put(
    struct archive *archive, MDB_txn *txn, uint64_t index, struct bytes encoded)
{
    AUTO(buffer_deinit) struct buffer content = {.size_max = ARCHIVE_CONFIGURATION_MAX + 8};
    uint8_t head[8];
    enum err err;

    bytes_put_u64(head, index);
    err = buffer_append(&content, head, sizeof head);
    if (err == ERR_OK) {
        err = buffer_append(&content, encoded.base, encoded.size);
    }
    if (err == ERR_OK) {
        err = archive_meta_put(archive, txn, ARCHIVE_META_CONFIGURATION, buffer_bytes(&content));
    }
    return err;
}

static enum err get_format(struct archive *archive, MDB_txn *txn, void *data)
{
    struct bytes content = {0};
    enum err err = archive_meta_get(archive, txn, ARCHIVE_META_STATE, &content);

    if (err == ERR_OK && content.size >= STATE_SIZE) {
        *(uint32_t *)data = bytes_get_u32(content.base + STATE_FORMAT_AT);
    }
    return err;
}

bool archive_lmdb_is_first_release(struct archive *archive)
{
    uint32_t format = FORMAT_LEVELS;

    return archive_lmdb_read(archive, get_format, &format) == ERR_OK && format < FORMAT_LEVELS;
}
