/* SPDX-License-Identifier: Apache-2.0 */
#include "log/archive_lmdb_catalog.h"

enum { PIECE = 1024, SEALED = ARCHIVE_SEAL_HEAD + PIECE };

/* Seeds the checksum: a piece in another's place is found. */
static uint64_t seed_of(uint64_t index, size_t piece)
{
    return index ^ (uint64_t)piece << 40;
}

static size_t least(size_t a, size_t b)
{
    return a < b ? a : b;
}

struct putting {
    uint64_t index;
    struct bytes content;
};

static enum err put_record(struct archive *archive, MDB_txn *txn, void *data)
{
    const struct putting *putting = data;
    struct bytes content = putting->content;
    struct archive_key key = archive_key_of(putting->index);
    size_t pieces = (content.size + PIECE - 1) / PIECE;
    uint8_t *record = NULL;
    enum err err = archive_lmdb_reserve(archive, txn, archive->catalogs, archive_key_val(&key),
        content.size + pieces * ARCHIVE_SEAL_HEAD, &record);

    for (size_t i = 0; err == ERR_OK && i < pieces; i++) {
        err = archive_seal(seed_of(putting->index, i),
            bytes_of(content.base + i * PIECE, least(PIECE, content.size - i * PIECE)),
            &archive->scratch);
        if (err == ERR_OK) {
            memcpy(record + i * SEALED, archive->scratch.base, archive->scratch.size);
        }
    }
    return err;
}

enum err archive_lmdb_catalog_put(struct archive *archive, uint64_t index, struct bytes content)
{
    struct putting putting = {.index = index, .content = content};

    return content.size == 0 || content.size > ARCHIVE_CATALOG_MAX
               ? ERR_INVALID
               : archive_lmdb_write(archive, put_record, &putting);
}

struct getting {
    uint64_t index;
    size_t offset, end; /* What is left to be read. */
    struct buffer *out;
};

/* Append what the piece with the next byte has of the rest. */
static enum err get_piece(struct getting *getting, struct bytes record)
{
    size_t piece = getting->offset / PIECE, at = getting->offset % PIECE;
    struct bytes content = {0};
    enum err err = ERR_CORRUPT;

    if (piece * SEALED < record.size) {
        err = archive_unseal(seed_of(getting->index, piece),
            bytes_of(record.base + piece * SEALED, least(SEALED, record.size - piece * SEALED)),
            &content);
    }
    if (err != ERR_OK || at >= content.size) {
        return ERR_CORRUPT;
    }
    content = bytes_of(content.base + at, least(content.size - at, getting->end - getting->offset));
    getting->offset += content.size;
    return buffer_append(getting->out, content.base, content.size);
}

static enum err get_record(struct archive *archive, MDB_txn *txn, void *data)
{
    struct getting *getting = data;
    struct archive_key key = archive_key_of(getting->index);
    struct bytes record = {0};
    enum err err = archive_lmdb_get(txn, archive->catalogs, archive_key_val(&key), &record);

    while (err == ERR_OK && getting->offset < getting->end) {
        err = get_piece(getting, record);
    }
    return err;
}

enum err archive_lmdb_catalog_get(
    struct archive *archive, uint64_t index, size_t offset, size_t size, struct buffer *out)
{
    struct getting getting = {.index = index, .offset = offset, .end = offset + size, .out = out};

    return archive->has_catalogs ? archive_lmdb_read(archive, get_record, &getting) : ERR_NOT_FOUND;
}

enum err archive_lmdb_catalog_trim(struct archive *archive, MDB_txn *txn, uint64_t index)
{
    struct archive_key first = archive_key_of(0);
    bool is_done;

    return archive_lmdb_drop_some(
        archive, txn, archive->catalogs, archive_key_val(&first), index, &is_done);
}
