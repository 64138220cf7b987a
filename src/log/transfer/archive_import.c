/* SPDX-License-Identifier: Apache-2.0 */
#include "log/transfer/archive_import.h"

#include "base/try.h"
#include "log/archive_lmdb.h"
#include "log/archive_lmdb_purge.h"
#include "log/archive_lmdb_tome.h"
#include "log/transfer/archive_export.h"

enum { TRANSACTION_SIZE = 8 << 20, PENDING_MAX = 1 << 30 };

enum err archive_import_init(struct archive_import *import, struct env *env, const char *path)
{
    *import = (struct archive_import){.pending.size_max = PENDING_MAX};
    return archive_lmdb_create_copy(env, path, &import->archive);
}

void archive_import_deinit(struct archive_import *import)
{
    archive_lmdb_ops.close(&import->archive);
    buffer_deinit(&import->pending);
}

bool archive_import_decode(struct bytes *stream, struct archive_import_record *out_record)
{
    struct bytes *parts[] = {&out_record->key, &out_record->value, &out_record->payload};
    size_t at = ARCHIVE_EXPORT_HEAD;

    if (stream->size < at) {
        return false;
    }
    out_record->table = stream->base[0];
    out_record->key.size = stream->base[1];
    out_record->value.size = bytes_get_u32(stream->base + 2);
    out_record->payload.size = bytes_get_u32(stream->base + 6);
    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++) {
        if (parts[i]->size > stream->size - at) {
            return false;
        }
        parts[i]->base = stream->base + at;
        at += parts[i]->size;
    }
    *stream = bytes_of(stream->base + at, stream->size - at);
    return true;
}

static enum err forget_segments(struct archive *archive, MDB_txn *txn)
{
    struct archive_state state;

    TRY(archive_state_get(archive, txn, &state));
    TRY(archive_lmdb_tome_drop(archive, txn, &state));
    return archive_state_put(archive, txn, &state);
}

static enum err store_record(
    struct archive *archive, MDB_txn *txn, const struct archive_import_record *record)
{
    const MDB_val key = {
        .mv_size = record->key.size, .mv_data = (void *)(uintptr_t)record->key.base};
    struct archive_reference reference;

    if (record->table >= ARCHIVE_EXPORT_TABLES) {
        return record->table == ARCHIVE_EXPORT_TABLES ? forget_segments(archive, txn) : ERR_VERSION;
    }
    if (record->key.size < sizeof(uint64_t)) {
        return ERR_MALFORMED;
    }
    if (record->payload.size == 0) {
        return archive_lmdb_put(
            archive, txn, archive_export_table(archive, record->table), key, record->value);
    }
    TRY(archive_reference_decode(bytes_get_key_u64(record->key.base), record->value, &reference));
    return archive_lmdb_take_in_payload(archive, txn, &reference, record->payload);
}

static enum err store_records(struct archive *archive, MDB_txn *txn, void *data)
{
    struct archive_import *import = data;
    struct bytes stream = buffer_bytes(&import->pending);
    struct archive_import_record record;
    enum err err = ERR_OK;

    while (err == ERR_OK && archive_import_decode(&stream, &record)) {
        err = store_record(archive, txn, &record);
        import->is_complete = record.table == ARCHIVE_EXPORT_TABLES;
    }
    import->stored = import->pending.size - stream.size;
    return err;
}

static enum err store_pending(struct archive_import *import)
{
    TRY(archive_lmdb_write(import->archive, store_records, import));
    if (import->stored > 0) {
        buffer_consume(&import->pending, import->stored);
    }
    return ERR_OK;
}

enum err archive_import_feed(struct archive_import *import, struct bytes chunk)
{
    TRY(buffer_append(&import->pending, chunk.base, chunk.size));
    return import->pending.size >= TRANSACTION_SIZE ? store_pending(import) : ERR_OK;
}

enum err archive_import_finish(struct archive_import *import)
{
    TRY(store_pending(import));
    return !import->is_complete || import->pending.size > 0 ? ERR_MALFORMED : ERR_OK;
}
