/* SPDX-License-Identifier: Apache-2.0 */
#include "log/repair/archive_repair.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/mman.h>

#include "base/auto.h"
#include "base/try.h"
#include "log/archive_lmdb_append.h"
#include "log/archive_lmdb_catalog.h"
#include "log/archive_lmdb_read.h"
#include "log/archive_lmdb_shelf.h"
#include "log/repair/lmdb_check.h"
#include "log/repair/scrubber.h"

enum { RECORD_COST = 256 /* What a record counts as at least, in a step of the scrub. */ };

static struct bytes bytes_of_val(MDB_val val)
{
    return bytes_of(val.mv_data, val.mv_size);
}

/* The first record at or after `from`, which is empty for the table's first. ERR_NOT_FOUND. */
static enum err seek(MDB_txn *txn, MDB_dbi table, MDB_val *inout_key, MDB_val *out_value)
{
    MDB_cursor *cursor = NULL;
    int code = mdb_cursor_open(txn, table, &cursor);

    if (code != 0) {
        return archive_lmdb_err(code);
    }
    code = mdb_cursor_get(
        cursor, inout_key, out_value, inout_key->mv_size > 0 ? MDB_SET_RANGE : MDB_FIRST);
    mdb_cursor_close(cursor);
    return code == 0 && inout_key->mv_size < sizeof(uint64_t) ? ERR_CORRUPT
                                                              : archive_lmdb_err(code);
}

/* -- Replacing entries ------------------------------------------------------------------------- */

static enum err delete_range(
    struct archive *archive, MDB_txn *txn, MDB_dbi table, uint64_t first, uint64_t end)
{
    struct archive_key key = archive_key_of(first);
    bool is_done = false;

    while (!is_done) {
        TRY(archive_lmdb_drop_some(archive, txn, table, archive_key_val(&key), end, &is_done));
    }
    return ERR_OK;
}

/* A segment keeps the count of a reference that is itself damaged, until the next erasure. */
static enum err release_segments(struct archive *archive, MDB_txn *txn, struct archive_state *state,
    uint64_t first, uint64_t end)
{
    enum err err = ERR_OK;

    while (err == ERR_OK) {
        struct archive_key from = archive_key_of(first);
        MDB_val key = archive_key_val(&from), value = {0};
        struct archive_reference reference;

        err = seek(txn, archive->headers, &key, &value);
        first = err == ERR_OK ? bytes_get_key_u64(key.mv_data) : end;
        if (first >= end) {
            break;
        }
        if (archive_reference_is_one(bytes_of_val(value)) &&
            archive_reference_decode(first, bytes_of_val(value), &reference) == ERR_OK) {
            err = archive_lmdb_tome_release(archive, txn, state, &reference.place);
        }
        first++;
    }
    return err == ERR_NOT_FOUND ? ERR_OK : err;
}

enum err archive_repair_delete(struct archive *archive, MDB_txn *txn, struct archive_state *state,
    const struct archive_floor *start, const struct archive_floor *end)
{
    TRY(release_segments(archive, txn, state, start->index, end->index));
    TRY(delete_range(archive, txn, archive->headers, start->index, end->index));
    TRY(delete_range(archive, txn, archive->bodies, start->index, end->index));
    return delete_range(archive, txn, archive->revisions, start->revision, end->revision);
}

/* Whether entry `index` is inside an intact group, after its first entry. */
static bool splits_group(
    struct archive *archive, MDB_txn *txn, const struct archive_state *state, uint64_t index)
{
    AUTO(archive_reader_deinit) struct archive_reader reader = {0};
    struct archive_view view;

    return index <= state->mark.index &&
           archive_lmdb_group(archive, txn, index, &reader, &view) == ERR_OK &&
           view.first_index != index;
}

struct replacement {
    const struct archive_piece *piece;
    const struct archive_floor *start;
};

static enum err find_end(const struct replacement *replacement, struct archive_floor *out_end)
{
    const struct archive_piece *piece = replacement->piece;
    enum err err = ERR_OK;

    *out_end = *replacement->start;
    for (uint32_t i = 0; err == ERR_OK && i < piece->count; i++) {
        uint32_t operations = 0;
        struct entry entry;

        run_entry(piece->run, piece->position + i, &entry);
        if (entry.type == ENTRY_COMMAND) {
            err = entry_header_operations(entry.header, &operations);
        }
        out_end->index++;
        out_end->revision += operations;
    }
    return err;
}

static enum err replace(struct archive *archive, MDB_txn *txn, void *data)
{
    const struct replacement *replacement = data;
    const struct archive_floor *start = replacement->start;
    struct archive_state state;
    struct archive_floor end;

    TRY(archive_state_get(archive, txn, &state));
    TRY(find_end(replacement, &end));
    if (start->index < state.floor_index || end.index > state.mark.index + 1 ||
        splits_group(archive, txn, &state, start->index) ||
        splits_group(archive, txn, &state, end.index)) {
        return ERR_INVALID;
    }
    TRY(archive_repair_delete(archive, txn, &state, start, &end));
    TRY(archive_lmdb_put_old(archive, txn, replacement->piece, start));
    return archive_state_put(archive, txn, &state);
}

enum err archive_repair_replace(
    struct archive *archive, const struct archive_piece *piece, const struct archive_floor *start)
{
    struct replacement replacement = {.piece = piece, .start = start};

    TRY(archive_lmdb_write(archive, replace, &replacement));
    archive->bundled_next = 0;
    archive->tree_next = 0;
    archive_lmdb_tome_sweep(archive);
    return ERR_OK;
}

/* -- The map ----------------------------------------------------------------------------------- */

struct map {
    const uint8_t *base;
    size_t page_size;
    size_t last_page;
};

static enum err find_map(struct archive *archive, MDB_txn *txn, struct map *out_map)
{
    const MDB_dbi main_table = 1; /* LMDB's list of the named tables. */
    char name[] = "meta";
    struct bytes state = {0}, table = {0};
    MDB_envinfo info = {0};
    MDB_stat stat = {0};
    enum err err = archive_meta_get(archive, txn, ARCHIVE_META_STATE, &state);

    if (err == ERR_OK) {
        err = archive_lmdb_get(txn, main_table, (MDB_val){sizeof name - 1, name}, &table);
    }
    if (err == ERR_OK) {
        err = archive_lmdb_err(mdb_env_info(archive->mdb, &info));
    }
    if (err == ERR_OK) {
        err = archive_lmdb_err(mdb_env_stat(archive->mdb, &stat));
    }
    if (err != ERR_OK) {
        return err == ERR_NOT_FOUND ? ERR_CORRUPT : err;
    }
    *out_map =
        (struct map){.base = lmdb_check_find_map(stat.ms_psize, info.me_last_pgno, state, table),
            .page_size = stat.ms_psize,
            .last_page = info.me_last_pgno};
    return out_map->base != NULL ? ERR_OK : ERR_CORRUPT;
}

static enum err unmap(struct archive *archive, MDB_txn *txn, void *data)
{
    struct map map;

    (void)data;
    TRY(find_map(archive, txn, &map));
    (void)madvise((void *)(uintptr_t)map.base, (map.last_page + 1) * map.page_size, MADV_DONTNEED);
    return ERR_OK;
}

enum err archive_repair_unmap(struct archive *archive)
{
    return archive_lmdb_read(archive, unmap, NULL);
}

/* -- Scrubbing --------------------------------------------------------------------------------- */

/* Damaged revision records are deleted before the groups are checked for missing ones. */
enum table { META, REVISIONS, HEADERS, BODIES, IMAGES, SHELF, CATALOGS, TREE, TABLES };

enum remedy { NO_REMEDY, DELETE_RECORD, DELETE_SNAPSHOT, FETCH_BASE, WRITE_REVISION };

struct step {
    struct archive_scrub *scrub;
    size_t size;
    enum remedy remedy;
    uint8_t key[16]; /* Of the record that needs it. */
    size_t key_size;
    uint64_t revision;
};

static MDB_dbi table_of(const struct archive *archive, uint32_t table)
{
    const MDB_dbi tables[TABLES] = {archive->meta, archive->revisions, archive->headers,
        archive->bodies, archive->images, archive->shelf, archive->catalogs, archive->tree};

    return tables[table];
}

static bool is_sealed(struct bytes key, struct bytes record)
{
    struct bytes content;

    return key.size == sizeof(uint64_t) &&
           archive_unseal(bytes_get_key_u64(key.base), record, &content) == ERR_OK;
}

/* Damaged groups are left to the scrub of the entries, which can fetch them. */
static enum remedy check_group(
    struct archive *archive, MDB_txn *txn, uint64_t index, struct step *step)
{
    struct bytes record = {0}, content = {0};
    struct archive_view view;
    struct archive_key key;

    if (archive_lmdb_group(archive, txn, index, NULL, &view) != ERR_OK) {
        /* A damaged key can move a record into the group before it, and hide that group's end. */
        return index < step->scrub->index_next ? DELETE_RECORD : NO_REMEDY;
    }
    step->scrub->index_next = index + view.count;
    step->revision = archive_view_revision(&view);
    key = archive_key_of(step->revision);
    if (archive_view_revision_end(&view) == step->revision ||
        (archive_lmdb_get(txn, archive->revisions, archive_key_val(&key), &record) == ERR_OK &&
            archive_unseal(step->revision, record, &content) == ERR_OK)) {
        return NO_REMEDY;
    }
    return WRITE_REVISION;
}

static enum remedy check_snapshot(
    struct archive *archive, MDB_txn *txn, struct bytes key, struct bytes record)
{
    struct archive_state state;

    if (archive_lmdb_shelf_is_intact(key, record)) {
        return NO_REMEDY;
    }
    return archive_state_get(archive, txn, &state) == ERR_OK &&
                   archive_lmdb_shelf_is_base(
                       archive, txn, state.floor_index, bytes_get_key_u64(key.base))
               ? FETCH_BASE
               : DELETE_SNAPSHOT;
}

static enum err check_record(
    struct archive *archive, MDB_txn *txn, struct bytes key, struct bytes record, struct step *step)
{
    switch (step->scrub->table) {
    case META:
        return is_sealed(key, record) ? ERR_OK : ERR_CORRUPT;
    case HEADERS:
        step->remedy = check_group(archive, txn, bytes_get_key_u64(key.base), step);
        break;
    case REVISIONS:
    case TREE:
        step->remedy = is_sealed(key, record) ? NO_REMEDY : DELETE_RECORD;
        break;
    case SHELF:
        step->remedy = check_snapshot(archive, txn, key, record);
        break;
    case CATALOGS:
        step->remedy = archive_lmdb_catalog_is_intact(key, record) ? NO_REMEDY : DELETE_RECORD;
        break;
    default:
        break;
    }
    return ERR_OK;
}

/* Continue after `key`, which is a big-endian number. */
static void advance(struct archive_scrub *scrub, struct bytes key)
{
    size_t at = key.size;

    memcpy(scrub->key, key.base, key.size);
    scrub->key_size = (uint32_t)key.size;
    while (at > 0 && ++scrub->key[at - 1] == 0) {
        at--;
    }
    if (at == 0) {
        *scrub = (struct archive_scrub){.table = scrub->table + 1};
    }
}

static enum err check_records(struct archive *archive, MDB_txn *txn, void *data)
{
    struct step *step = data;
    struct archive_scrub *scrub = step->scrub;
    struct map map;
    enum err err = ERR_OK;

    TRY(find_map(archive, txn, &map));
    for (size_t size = 0; err == ERR_OK && size < step->size && scrub->table < TABLES;) {
        MDB_val key = {.mv_size = scrub->key_size, .mv_data = scrub->key}, value = {0};

        err = seek(txn, table_of(archive, scrub->table), &key, &value);
        if (err == ERR_NOT_FOUND) {
            *scrub = (struct archive_scrub){.table = scrub->table + 1};
            err = ERR_OK;
            continue;
        }
        TRY(err);
        if (key.mv_size > sizeof step->key ||
            !lmdb_check_value(map.base, map.page_size, map.last_page, bytes_of_val(value))) {
            return ERR_CORRUPT;
        }
        err = check_record(archive, txn, bytes_of_val(key), bytes_of_val(value), step);
        if (step->remedy != NO_REMEDY) {
            memcpy(step->key, key.mv_data, key.mv_size);
            step->key_size = key.mv_size;
            break;
        }
        size +=
            RECORD_COST + (scrub->table == BODIES || scrub->table == IMAGES ? 0 : value.mv_size);
        advance(scrub, bytes_of_val(key));
    }
    return err;
}

/* Let the server fetch older entries, as if it had joined at its floor. */
static enum err reopen_floor(struct archive *archive, MDB_txn *txn)
{
    struct archive_state state;
    struct chain chain;

    TRY(archive_state_get(archive, txn, &state));
    return archive_lmdb_trimmed_get(archive, txn, state.floor_index, &chain)
               ? archive_lmdb_floor_put(archive, txn, state.floor_index, &chain)
               : ERR_OK;
}

static enum err apply_remedy(struct archive *archive, MDB_txn *txn, void *data)
{
    struct step *step = data;
    MDB_dbi table = table_of(archive, step->scrub->table);
    uint64_t number = bytes_get_key_u64(step->key);

    if (step->remedy == WRITE_REVISION) {
        return archive_lmdb_put_revision(archive, txn, step->revision, number);
    }
    if (step->remedy == FETCH_BASE) {
        TRY(reopen_floor(archive, txn));
        /* The other parts stay readable, unless this is part 0, the header. */
        if (bytes_get_u32(step->key + sizeof number) != 0) {
            return ERR_OK;
        }
    }
    TRY(archive_lmdb_delete(
        archive, txn, table, (MDB_val){.mv_size = step->key_size, .mv_data = step->key}));
    return step->remedy != DELETE_RECORD ? delete_range(archive, txn, table, number, number + 1)
                                         : ERR_OK;
}

static void describe(const struct step *step, uint32_t table, char *out, size_t size)
{
    uint64_t number = bytes_get_key_u64(step->key);

    if (step->remedy == FETCH_BASE) {
        snprintf(out, size, SCRUBBER_BASE " at entry %" PRIu64, number);
    } else if (table == SHELF) {
        snprintf(out, size, "the historical snapshot at entry %" PRIu64, number);
    } else if (table == CATALOGS) {
        snprintf(out, size, "the log index up to entry %" PRIu64, number);
    } else if (table == TREE) {
        snprintf(out, size, "a record of the Merkle tree");
    } else if (table == HEADERS) {
        snprintf(out, size, "the record that locates entry %" PRIu64, number);
    }
}

enum err archive_repair_scrub(struct archive *archive, size_t size, struct archive_scrub *scrub)
{
    struct step step = {.scrub = scrub, .size = size};
    uint32_t table;
    enum err err;

    scrub->repaired[0] = '\0';
    err = archive_lmdb_read(archive, check_records, &step);
    if (err == ERR_OK && step.remedy != NO_REMEDY) {
        err = archive_lmdb_write(archive, apply_remedy, &step);
    }
    if (err == ERR_OK && step.remedy != NO_REMEDY) {
        table = scrub->table;
        archive->tree_next = 0;
        advance(scrub, bytes_of(step.key, step.key_size));
        describe(&step, table, scrub->repaired, sizeof scrub->repaired);
    }
    scrub->is_done = scrub->table == TABLES;
    return err;
}
