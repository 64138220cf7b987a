/* SPDX-License-Identifier: Apache-2.0 */
#include "log/archive_lmdb_catalog.h"

#include "base/try.h"

enum { PIECE = 1024, STORED_PIECE = ARCHIVE_SEAL_HEAD + PIECE };

/* The checksum is seeded with the piece's position, so that a misplaced piece is detected. */
static uint64_t seed_of(uint64_t index, size_t piece)
{
    return index ^ (uint64_t)piece << 40;
}

static size_t min_size(size_t a, size_t b)
{
    return a < b ? a : b;
}

struct put_args {
    uint64_t index;
    struct bytes content;
};

static enum err put_record(struct archive *archive, MDB_txn *txn, void *data)
{
    const struct put_args *put_args = data;
    struct bytes content = put_args->content;
    struct archive_key key = archive_key_of(put_args->index);
    size_t pieces = (content.size + PIECE - 1) / PIECE;
    uint8_t *record = NULL;

    TRY(archive_lmdb_reserve(archive, txn, archive->catalogs, archive_key_val(&key),
        content.size + pieces * ARCHIVE_SEAL_HEAD, &record));
    for (size_t i = 0; i < pieces; i++) {
        TRY(archive_seal(seed_of(put_args->index, i),
            bytes_of(content.base + i * PIECE, min_size(PIECE, content.size - i * PIECE)),
            &archive->scratch));
        memcpy(record + i * STORED_PIECE, archive->scratch.base, archive->scratch.size);
    }
    return ERR_OK;
}

enum err archive_lmdb_catalog_put(struct archive *archive, uint64_t index, struct bytes content)
{
    struct put_args put_args = {.index = index, .content = content};

    return content.size == 0 || content.size > ARCHIVE_CATALOG_MAX
               ? ERR_INVALID
               : archive_lmdb_write(archive, put_record, &put_args);
}

struct get_args {
    uint64_t index;
    size_t offset, end; /* The byte range that remains to be read. */
    struct buffer *out;
};

/* Verify the piece that contains `offset`, and append its share of the requested range. */
static enum err get_piece(struct get_args *get_args, struct bytes record)
{
    size_t piece = get_args->offset / PIECE, at = get_args->offset % PIECE;
    struct bytes content = {0};
    enum err err = ERR_CORRUPT;

    if (piece * STORED_PIECE < record.size) {
        err = archive_unseal(seed_of(get_args->index, piece),
            bytes_of(record.base + piece * STORED_PIECE,
                min_size(STORED_PIECE, record.size - piece * STORED_PIECE)),
            &content);
    }
    if (err != ERR_OK || at >= content.size) {
        return ERR_CORRUPT;
    }
    content =
        bytes_of(content.base + at, min_size(content.size - at, get_args->end - get_args->offset));
    get_args->offset += content.size;
    return buffer_append(get_args->out, content.base, content.size);
}

static enum err get_record(struct archive *archive, MDB_txn *txn, void *data)
{
    struct get_args *get_args = data;
    struct archive_key key = archive_key_of(get_args->index);
    struct bytes record = {0};

    TRY(archive_lmdb_get(txn, archive->catalogs, archive_key_val(&key), &record));
    while (get_args->offset < get_args->end) {
        TRY(get_piece(get_args, record));
    }
    return ERR_OK;
}

enum err archive_lmdb_catalog_get(
    struct archive *archive, uint64_t index, size_t offset, size_t size, struct buffer *out)
{
    struct get_args get_args = {.index = index, .offset = offset, .end = offset + size, .out = out};

    return archive->has_catalogs ? archive_lmdb_read(archive, get_record, &get_args)
                                 : ERR_NOT_FOUND;
}

bool archive_lmdb_catalog_is_intact(struct bytes key, struct bytes record)
{
    bool is_intact = key.size == sizeof(uint64_t) && record.size > 0;

    for (size_t at = 0; is_intact && at < record.size; at += STORED_PIECE) {
        struct bytes content;

        is_intact = archive_unseal(seed_of(bytes_get_key_u64(key.base), at / STORED_PIECE),
                        bytes_of(record.base + at, min_size(STORED_PIECE, record.size - at)),
                        &content) == ERR_OK;
    }
    return is_intact;
}

enum err archive_lmdb_catalog_trim(struct archive *archive, MDB_txn *txn, uint64_t index)
{
    struct archive_key first = archive_key_of(0);
    bool is_done;

    return archive_lmdb_drop_some(
        archive, txn, archive->catalogs, archive_key_val(&first), index, &is_done);
}
