/* SPDX-License-Identifier: Apache-2.0 */
#include "log/transfer/archive_export.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/try.h"
#include "log/archive_lmdb_env.h"
#include "log/archive_lmdb_tome.h"

struct archive_export {
    struct archive *archive;
    MDB_txn *txn;
    MDB_cursor *cursor; /* In `table`; NULL before its first record. */
    unsigned table;
    uint64_t remaps;
    struct archive_reader reader;
    struct buffer pending; /* Encoded records, of which `sent` bytes were read. */
    size_t sent;
};

enum err archive_export_begin(struct archive *archive, struct archive_export **out_export)
{
    struct archive_export *export = calloc(1, sizeof *export);
    enum err err = ERR_TOO_MANY;

    if (export == NULL) {
        return ERR_NO_MEMORY;
    }
    export->archive = archive;
    buffer_init(&export->pending, UINT32_MAX);
    gate_enter(archive->backups);
    beacon_add(&archive->exports, 1);
    gate_leave(archive->backups);
    if (beacon_see(&archive->exports) <= ARCHIVE_EXPORTS_MAX) {
        gate_enter(archive->gate);
        export->remaps = archive->remaps;
        err = archive_lmdb_err(archive_lmdb_begin(archive, MDB_RDONLY, &export->txn));
        gate_leave(archive->gate);
    }
    if (err != ERR_OK) {
        archive_export_end(&export);
        return err;
    }
    *out_export = export;
    return ERR_OK;
}

static enum err encode(
    struct archive_export *export, struct bytes key, struct bytes value, struct bytes payload)
{
    uint8_t head[ARCHIVE_EXPORT_HEAD] = {(uint8_t) export->table, (uint8_t)key.size};
    const struct bytes parts[] = {bytes_of(head, sizeof head), key, value, payload};

    bytes_put_u32(head + 2, (uint32_t)value.size);
    bytes_put_u32(head + 6, (uint32_t)payload.size);
    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++) {
        TRY(buffer_append(&export->pending, parts[i].base, parts[i].size));
    }
    return ERR_OK;
}

/* A reference to a segment is sent with the journal record that it names. */
static enum err add_record(struct archive_export *export, struct bytes key, struct bytes value)
{
    struct archive *archive = export->archive;
    struct archive_reference reference;
    struct bytes payload = {0};

    if (key.size < sizeof(uint64_t) || key.size > UINT8_MAX) {
        return ERR_CORRUPT;
    }
    if (mdb_cursor_dbi(export->cursor) == archive->headers && archive_reference_is_one(value)) {
        TRY(archive_reference_decode(bytes_get_key_u64(key.base), value, &reference));
        TRY(archive_lmdb_tome_read(archive, &reference.place, &export->reader, &payload));
    }
    return encode(export, key, value, payload);
}

static enum err advance(struct archive_export *export)
{
    const struct bytes none = {0};
    MDB_val key = {0}, value = {0};
    int code = export->cursor != NULL
                   ? 0
                   : mdb_cursor_open(export->txn,
                         archive_export_table(export->archive, export->table), &export->cursor);

    if (code == 0) {
        code = mdb_cursor_get(export->cursor, &key, &value, MDB_NEXT);
    }
    if (code == 0) {
        return add_record(
            export, bytes_of(key.mv_data, key.mv_size), bytes_of(value.mv_data, value.mv_size));
    }
    if (code != MDB_NOTFOUND) {
        return archive_lmdb_err(code);
    }
    mdb_cursor_close(export->cursor);
    export->cursor = NULL;
    return ++export->table == ARCHIVE_EXPORT_TABLES ? encode(export, none, none, none) : ERR_OK;
}

static enum err fill(struct archive_export *export, size_t size)
{
    enum err err;

    buffer_clear(&export->pending);
    export->sent = 0;
    gate_enter(export->archive->gate);
    err = export->remaps == export->archive->remaps ? ERR_OK : ERR_BUSY;
    while (err == ERR_OK && export->pending.size < size && export->table < ARCHIVE_EXPORT_TABLES) {
        err = advance(export);
    }
    gate_leave(export->archive->gate);
    return err;
}

enum err archive_export_read(
    struct archive_export *export, uint8_t *out, size_t size, size_t *out_size)
{
    struct bytes part;

    if (export->sent == export->pending.size) {
        TRY(fill(export, size));
    }
    part = buffer_rest(&export->pending, export->sent, size);
    if (part.size > 0) {
        memcpy(out, part.base, part.size);
    }
    export->sent += part.size;
    *out_size = part.size;
    return ERR_OK;
}

void archive_export_end(struct archive_export **pointer)
{
    struct archive_export *export = *pointer;

    *pointer = NULL;
    if (export == NULL) {
        return;
    }
    if (export->cursor != NULL) {
        mdb_cursor_close(export->cursor);
    }
    if (export->txn != NULL) {
        mdb_txn_abort(export->txn);
    }
    beacon_add(&export->archive->exports, (uint64_t)-1);
    archive_reader_deinit(&export->reader);
    buffer_deinit(&export->pending);
    free(export);
}

/* Importing a reference also writes to `revisions` and `bodies`, so `headers` follows them. */
unsigned archive_export_table(const struct archive *archive, unsigned number)
{
    const MDB_dbi tables[ARCHIVE_EXPORT_TABLES] = {archive->meta, archive->revisions,
        archive->bodies, archive->headers, archive->images, archive->shelf, archive->tree,
        archive->catalogs};

    CHECK(number < ARCHIVE_EXPORT_TABLES);
    return tables[number];
}
