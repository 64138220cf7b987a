/* SPDX-License-Identifier: Apache-2.0 */
#include "log/archive_lmdb_tree.h"

#include "base/auto.h"
#include "base/try.h"
#include "log/archive_lmdb_read.h"
#include "log/transfer/tree_transfer.h"

enum {
    GROW_HASHED = 16, /* Spans that one transaction may hash. */
    GROW_SEEN = 4096  /* Spans that one transaction may check. */
};

/* Key flags for a span's leaf hashes and its checkpoint mark. A root's key is the span number. */
#define LEAVES (1ull << 63)
#define MARK (LEAVES | 1ull << 62)

/* The leaf hashes of one span. */
struct span {
    uint32_t count; /* The number of hashes, from the span's first entry. */
    struct merkle_hash hashes[MERKLE_SPAN];
};

static uint64_t first_of(uint64_t span)
{
    return span * MERKLE_SPAN + 1;
}

static uint64_t span_of(uint64_t index)
{
    return (index - 1) / MERKLE_SPAN;
}

/* -- Records ----------------------------------------------------------------------------------- */

static enum err put_hashes(struct archive *archive, MDB_txn *txn, uint64_t name,
    const struct merkle_hash *hashes, uint32_t count)
{
    struct archive_key key = archive_key_of(name);

    TRY(archive_seal(name, bytes_of(hashes, count * sizeof *hashes), &archive->scratch));
    return archive_lmdb_put(
        archive, txn, archive->tree, archive_key_val(&key), buffer_bytes(&archive->scratch));
}

/* Read and verify a record of hashes. ERR_NOT_FOUND, ERR_CORRUPT. */
static enum err get_hashes(struct archive *archive, MDB_txn *txn, uint64_t name,
    struct merkle_hash *out_hashes, uint32_t count_max, uint32_t *out_count)
{
    struct archive_key key = archive_key_of(name);
    struct bytes stored = {0};
    struct bytes content = {0};

    TRY(archive_lmdb_get(txn, archive->tree, archive_key_val(&key), &stored));
    TRY(archive_unseal(name, stored, &content));
    if (content.size % sizeof *out_hashes != 0 || content.size > count_max * sizeof *out_hashes) {
        return ERR_CORRUPT;
    }
    memcpy(out_hashes, content.base, content.size);
    *out_count = (uint32_t)(content.size / sizeof *out_hashes);
    return ERR_OK;
}

static enum err delete_hashes(struct archive *archive, MDB_txn *txn, uint64_t name)
{
    struct archive_key key = archive_key_of(name);

    return archive_lmdb_delete(archive, txn, archive->tree, archive_key_val(&key));
}

/* -- Hashing ----------------------------------------------------------------------------------- */

/* A sequential cursor over entries, which reads each group only once. */
struct cursor {
    struct archive_reader reader;
    struct archive_view view;
    uint64_t next; /* The index that `view` yields next; 0 if it is not open. */
};

static void cursor_deinit(struct cursor *cursor)
{
    archive_reader_deinit(&cursor->reader);
}

static enum err cursor_seek(struct archive *archive, MDB_txn *txn, struct cursor *cursor,
    uint64_t index, struct archive_entry *out_entry)
{
    if (cursor->next != index || !archive_view_next(&cursor->view, out_entry)) {
        enum err err = archive_lmdb_group(archive, txn, index, &cursor->reader, &cursor->view);

        cursor->next = 0;
        TRY(err);
        do {
            if (!archive_view_next(&cursor->view, out_entry)) {
                return ERR_CORRUPT;
            }
        } while (out_entry->index != index);
    }
    cursor->next = index + 1;
    return ERR_OK;
}

/* Collect the leaf hashes of a span's entries before `end`. ERR_GONE if some are unavailable. That
 * includes corrupt records, which readers of the log report instead. */
static enum err collect(struct archive *archive, MDB_txn *txn, const struct archive_state *state,
    uint64_t number, uint64_t end, struct cursor *cursor, struct span *out_span)
{
    enum err err =
        get_hashes(archive, txn, LEAVES | number, out_span->hashes, MERKLE_SPAN, &out_span->count);

    out_span->count = err == ERR_OK ? out_span->count : 0;
    err = first_of(number) + out_span->count < state->floor_index ? ERR_GONE : ERR_OK;
    while (err == ERR_OK && first_of(number) + out_span->count < end) {
        struct archive_entry entry;

        err = cursor_seek(archive, txn, cursor, first_of(number) + out_span->count, &entry);
        if (err == ERR_OK) {
            out_span->hashes[out_span->count++] = merkle_leaf(&entry.entry);
        }
    }
    return err == ERR_CORRUPT ? ERR_GONE : err;
}

/* Compute and store a span's root. ERR_GONE if some of its entries are unavailable. */
static enum err put_root(struct archive *archive, MDB_txn *txn, const struct archive_state *state,
    uint64_t number, struct cursor *cursor)
{
    struct span span;
    struct merkle_hash root;

    TRY(collect(archive, txn, state, number, first_of(number + 1), cursor, &span));
    root = merkle_fold(span.hashes, span.count);
    return put_hashes(archive, txn, number, &root, 1);
}

/* A corrupt root counts as missing, so that it is recomputed. */
static bool has_root(struct archive *archive, MDB_txn *txn, uint64_t number)
{
    struct merkle_hash root;
    uint32_t count;

    return get_hashes(archive, txn, number, &root, 1, &count) == ERR_OK && count == 1;
}

/* -- Saving hashes before entries are dropped -------------------------------------------------- */

/* Save the leaf hashes of a span's entries before `end`. */
static enum err save_leaves(struct archive *archive, MDB_txn *txn,
    const struct archive_state *state, uint64_t number, uint64_t end, struct cursor *cursor)
{
    struct span span;

    TRY(collect(archive, txn, state, number, end, cursor, &span));
    return put_hashes(archive, txn, LEAVES | number, span.hashes, span.count);
}

static bool is_marked(MDB_txn *txn, const struct archive *archive, uint64_t number)
{
    struct archive_key key = archive_key_of(MARK | number);
    struct bytes value;

    return archive_lmdb_get(txn, archive->tree, archive_key_val(&key), &value) == ERR_OK;
}

/* Save the root of a span that is dropped entirely, and its leaves if a checkpoint ends in it. */
static enum err save_span(struct archive *archive, MDB_txn *txn, const struct archive_state *state,
    uint64_t number, struct cursor *cursor)
{
    if (!has_root(archive, txn, number)) {
        TRY(put_root(archive, txn, state, number, cursor));
    }
    return is_marked(txn, archive, number)
               ? save_leaves(archive, txn, state, number, first_of(number + 1), cursor)
               : delete_hashes(archive, txn, LEAVES | number);
}

enum err archive_lmdb_tree_keep(struct archive *archive, MDB_txn *txn,
    const struct archive_state *state, uint64_t index, uint64_t end)
{
    AUTO(cursor_deinit) struct cursor cursor = {0};
    enum err err;

    for (uint64_t number = span_of(index); first_of(number) < end; number++) {
        err = first_of(number + 1) > end ? save_leaves(archive, txn, state, number, end, &cursor)
                                         : save_span(archive, txn, state, number, &cursor);
        if (err != ERR_GONE) {
            TRY(err);
        }
    }
    return ERR_OK;
}

static enum err mark(struct archive *archive, MDB_txn *txn, void *data)
{
    static const struct merkle_hash none;

    return put_hashes(archive, txn, MARK | *(const uint64_t *)data, &none, 0);
}

enum err archive_lmdb_tree_mark(struct archive *archive, uint64_t span)
{
    return archive_lmdb_write(archive, mark, &span);
}

/* -- Growing ----------------------------------------------------------------------------------- */

static enum err grow(struct archive *archive, MDB_txn *txn, void *data)
{
    AUTO(cursor_deinit) struct cursor cursor = {0};
    bool *is_done = data;
    struct archive_state state;
    uint64_t number = archive->tree_next;
    uint32_t hashed = 0;
    enum err err = archive_state_get(archive, txn, &state);

    *is_done = false;
    TRY(err);
    if (state.floor_index < archive->tree_floor) {
        number = 0; /* Older entries were backfilled, so start over. */
    }
    if (number < span_of(state.floor_index)) {
        number = span_of(state.floor_index);
    }
    for (int i = 0; !*is_done && hashed < GROW_HASHED && i < GROW_SEEN; i++) {
        if (first_of(number + 1) > state.mark.index + 1) {
            *is_done = true;
            break;
        }
        if (!has_root(archive, txn, number)) {
            hashed++;
            err = put_root(archive, txn, &state, number, &cursor);
            if (err != ERR_GONE) {
                TRY(err);
            }
        }
        number++;
    }
    archive->tree_next = number;
    archive->tree_floor = state.floor_index;
    return ERR_OK;
}

enum err archive_lmdb_tree_grow(struct archive *archive, bool *out_done)
{
    return archive_lmdb_write(archive, grow, out_done);
}

/* -- Reading ----------------------------------------------------------------------------------- */

struct reading {
    uint64_t number;
    uint32_t count;
    struct merkle_hash *hashes;
};

static enum err read_roots(struct archive *archive, MDB_txn *txn, void *data)
{
    struct reading *reading = data;
    uint32_t count;

    for (uint32_t i = 0; i < reading->count; i++) {
        TRY(get_hashes(archive, txn, reading->number + i, &reading->hashes[i], 1, &count));
    }
    return ERR_OK;
}

enum err archive_lmdb_tree_roots(
    struct archive *archive, uint64_t span, uint32_t count, struct merkle_hash *out_hashes)
{
    struct reading reading = {span, count, out_hashes};

    return archive->has_tree ? archive_lmdb_read(archive, read_roots, &reading) : ERR_NOT_FOUND;
}

static enum err read_leaves(struct archive *archive, MDB_txn *txn, void *data)
{
    struct reading *reading = data;

    return get_hashes(
        archive, txn, LEAVES | reading->number, reading->hashes, MERKLE_SPAN, &reading->count);
}

enum err archive_lmdb_tree_leaves(struct archive *archive, uint64_t span,
    struct merkle_hash out_hashes[MERKLE_SPAN], uint32_t *out_count)
{
    struct reading reading = {span, 0, out_hashes};
    enum err err =
        archive->has_tree ? archive_lmdb_read(archive, read_leaves, &reading) : ERR_NOT_FOUND;

    *out_count = err == ERR_OK ? reading.count : 0;
    return err == ERR_NOT_FOUND ? ERR_OK : err;
}

/* -- Transfer ---------------------------------------------------------------------------------- */

/* Advance `*number` to the next marked span, which may be itself. */
static bool find_mark(struct archive *archive, MDB_txn *txn, uint64_t *number)
{
    struct archive_key from = archive_key_of(MARK | *number);
    MDB_val key = archive_key_val(&from), value;
    MDB_cursor *cursor = NULL;
    bool is_found;

    if (*number > ~MARK || mdb_cursor_open(txn, archive->tree, &cursor) != 0) {
        return false;
    }
    is_found = mdb_cursor_get(cursor, &key, &value, MDB_SET_RANGE) == 0 &&
               key.mv_size == sizeof from && bytes_get_key_u64(key.mv_data) >= (MARK | *number);
    *number = is_found ? bytes_get_key_u64(key.mv_data) & ~MARK : *number;
    mdb_cursor_close(cursor);
    return is_found;
}

/* How many of a span's entries precede `floor`; 0 if all their hashes are saved. */
static uint32_t count_missing_leaves(
    struct archive *archive, MDB_txn *txn, uint64_t floor, uint64_t number)
{
    uint32_t dropped =
        number < span_of(floor) ? MERKLE_SPAN : (uint32_t)((floor - 1) % MERKLE_SPAN);
    struct span span;

    return number > span_of(floor) || (get_hashes(archive, txn, LEAVES | number, span.hashes,
                                           MERKLE_SPAN, &span.count) == ERR_OK &&
                                          span.count >= dropped)
               ? 0
               : dropped;
}

/* The first span from `number` on that has no root, or else `end`. */
static uint64_t skip_roots(struct archive *archive, MDB_txn *txn, uint64_t number, uint64_t end)
{
    while (number < end && has_root(archive, txn, number)) {
        number++;
    }
    return number;
}

static enum err add_number(struct buffer *out, uint64_t number)
{
    uint8_t bytes[sizeof number];

    bytes_put_u64(bytes, number);
    return buffer_append(out, bytes, sizeof bytes);
}

static enum err list(struct archive *archive, MDB_txn *txn, void *data)
{
    struct archive_state state = {0};
    enum err err = archive_state_get(archive, txn, &state);
    uint64_t end = span_of(state.floor_index);

    if (err != ERR_OK || skip_roots(archive, txn, 0, end) < end ||
        count_missing_leaves(archive, txn, state.floor_index, end) > 0) {
        return err;
    }
    TRY(add_number(data, 0));
    for (uint64_t number = 0; find_mark(archive, txn, &number); number++) {
        if (count_missing_leaves(archive, txn, state.floor_index, number) == 0) {
            TRY(add_number(data, number + 1));
        }
    }
    return ERR_OK;
}

enum err tree_transfer_list(struct archive *archive, struct buffer *out)
{
    return archive_lmdb_read(archive, list, out);
}

static enum err mark_all(struct archive *archive, MDB_txn *txn, void *data)
{
    const struct bytes *inventory = data;

    for (size_t at = 0; at + sizeof(uint64_t) <= inventory->size; at += sizeof(uint64_t)) {
        uint64_t number = bytes_get_u64(inventory->base + at) - 1;

        if (number <= span_of(UINT64_MAX) && !is_marked(txn, archive, number)) {
            TRY(mark(archive, txn, &number));
        }
    }
    return ERR_OK;
}

enum err tree_transfer_mark(struct archive *archive, struct bytes inventory)
{
    return archive_lmdb_write(archive, mark_all, &inventory);
}

/* The roots come first, because they verify the leaves. */
static enum err find_missing(struct archive *archive, MDB_txn *txn, void *data)
{
    struct tree_tile *tile = data;
    struct archive_state state = {0};
    enum err err = archive_state_get(archive, txn, &state);
    uint64_t end = span_of(state.floor_index), number = tile->number + (tile->count > 0);

    TRY(err);
    if (tile->level == 1 || tile->count == 0) {
        number = skip_roots(archive, txn, number * MERKLE_SPAN, end);
        if (number < end) {
            number /= MERKLE_SPAN;
            *tile = (struct tree_tile){.level = 1,
                .number = number,
                .count = number < end / MERKLE_SPAN ? MERKLE_SPAN : (uint32_t)(end % MERKLE_SPAN)};
            return ERR_OK;
        }
        number = 0;
    }
    for (; number <= end; number++) {
        number = find_mark(archive, txn, &number) && number < end ? number : end;
        *tile = (struct tree_tile){.number = number,
            .count = count_missing_leaves(archive, txn, state.floor_index, number)};
        if (tile->count > 0) {
            return ERR_OK;
        }
    }
    return ERR_NOT_FOUND;
}

enum err tree_transfer_find_missing(struct archive *archive, struct tree_tile *tile)
{
    return archive_lmdb_read(archive, find_missing, tile);
}

struct fetched_tile {
    const struct tree_tile *tile;
    const struct merkle_hash *hashes;
};

static enum err add_root(
    struct archive *archive, MDB_txn *txn, uint64_t number, struct merkle_hash root)
{
    struct merkle_hash known = {0};
    uint32_t count;

    if (get_hashes(archive, txn, number, &known, 1, &count) == ERR_OK) {
        return memcmp(&known, &root, sizeof root) == 0 ? ERR_OK : ERR_MALFORMED;
    }
    return put_hashes(archive, txn, number, &root, 1);
}

static enum err put_tile(struct archive *archive, MDB_txn *txn, void *data)
{
    const struct fetched_tile *fetched = data;
    const struct tree_tile *tile = fetched->tile;

    archive->tree_next = 0;
    if (tile->level == 1) {
        for (uint32_t i = 0; i < tile->count; i++) {
            TRY(add_root(archive, txn, tile->number * MERKLE_SPAN + i, fetched->hashes[i]));
        }
        return ERR_OK;
    }
    if (tile->count == MERKLE_SPAN) {
        TRY(add_root(archive, txn, tile->number, merkle_fold(fetched->hashes, MERKLE_SPAN)));
    }
    return put_hashes(archive, txn, LEAVES | tile->number, fetched->hashes, tile->count);
}

enum err tree_transfer_put(
    struct archive *archive, const struct tree_tile *tile, struct bytes hashes)
{
    struct fetched_tile fetched = {.tile = tile, .hashes = (const void *)hashes.base};

    return hashes.size == tile->count * sizeof *fetched.hashes
               ? archive_lmdb_write(archive, put_tile, &fetched)
               : ERR_MALFORMED;
}

bool tree_transfer_covers(struct bytes inventory, struct bytes other)
{
    const size_t word = sizeof(uint64_t);
    size_t found = 0;

    for (size_t at = 0; at + word <= inventory.size && found + word <= other.size; at += word) {
        found += memcmp(inventory.base + at, other.base + found, word) == 0 ? word : 0;
    }
    return found == other.size;
}
