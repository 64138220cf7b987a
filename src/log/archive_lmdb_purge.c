/* SPDX-License-Identifier: Apache-2.0 */
#include "log/archive_lmdb_purge.h"

#include "base/auto.h"
#include "log/archive_lmdb_append.h"
#include "log/archive_lmdb_read.h"
#include "log/archive_lmdb_shelf.h"
#include "log/journal_record.h"

#define TAKE_REFERENCES 64 /* Taken in per transaction. */

/* What is to be overwritten in a tome once the tables do without it. It counts as a reference:
 * until it is done nobody else writes to the file. */
struct wipe {
    struct journal_place place;
    uint64_t offset; /* In the file. */
    uint64_t size;   /* 0: nothing. */
};

/* Offsets in its record. */
enum {
    WIPE_JOURNAL_AT = 0,
    WIPE_TOME_AT = 8,
    WIPE_SEQUENCE_AT = 16,
    WIPE_RECORD_AT = 24,
    WIPE_SLOT_AT = 32,
    WIPE_OFFSET_AT = 40,
    WIPE_SIZE_AT = 48,
    WIPE_END = 56
};

struct purge {
    uint64_t index;
    struct archive_reader reader;
    struct wipe wipe;
};

/* -- What is left in tomes ----------------------------------------------------------------- */

static enum err put_wipe(struct archive *archive, MDB_txn *txn, const struct wipe *wipe)
{
    uint8_t content[WIPE_END] = {0};

    bytes_put_u64(content + WIPE_JOURNAL_AT, wipe->place.journal_id);
    bytes_put_u64(content + WIPE_TOME_AT, wipe->place.tome);
    bytes_put_u64(content + WIPE_SEQUENCE_AT, wipe->place.sequence);
    bytes_put_u64(content + WIPE_RECORD_AT, wipe->place.offset);
    bytes_put_u32(content + WIPE_SLOT_AT, wipe->place.slot);
    bytes_put_u64(content + WIPE_OFFSET_AT, wipe->offset);
    bytes_put_u64(content + WIPE_SIZE_AT, wipe->size);
    return archive_meta_put(archive, txn, ARCHIVE_META_WIPE, bytes_of(content, sizeof content));
}

static enum err get_wipe(struct archive *archive, MDB_txn *txn, void *data)
{
    struct wipe *wipe = data;
    struct bytes content = {0};
    enum err err = archive_meta_get(archive, txn, ARCHIVE_META_WIPE, &content);

    *wipe = (struct wipe){0};
    if (err != ERR_OK) {
        return err == ERR_NOT_FOUND ? ERR_OK : err;
    }
    if (content.size != WIPE_END) {
        return ERR_CORRUPT;
    }
    *wipe = (struct wipe){
        .place =
            {
                .journal_id = bytes_get_u64(content.base + WIPE_JOURNAL_AT),
                .tome = bytes_get_u64(content.base + WIPE_TOME_AT),
                .sequence = bytes_get_u64(content.base + WIPE_SEQUENCE_AT),
                .offset = bytes_get_u64(content.base + WIPE_RECORD_AT),
                .slot = bytes_get_u32(content.base + WIPE_SLOT_AT),
            },
        .offset = bytes_get_u64(content.base + WIPE_OFFSET_AT),
        .size = bytes_get_u64(content.base + WIPE_SIZE_AT),
    };
    return ERR_OK;
}

static enum err delete_wipe(struct archive *archive, MDB_txn *txn, void *data)
{
    const struct wipe *wipe = data;
    struct archive_key key = archive_key_of(ARCHIVE_META_WIPE);
    struct archive_state state;
    enum err err = archive_state_get(archive, txn, &state);

    if (err == ERR_OK) {
        err = archive_lmdb_tome_release(archive, txn, &state, &wipe->place);
    }
    if (err == ERR_OK) {
        err = archive_state_put(archive, txn, &state);
    }
    return err == ERR_OK ? archive_lmdb_delete(archive, txn, archive->meta, archive_key_val(&key))
                         : err;
}

/* Do what was left to be done, where there is anything. A backup that began before may read it. */
static enum err finish_wipe(struct archive *archive)
{
    struct wipe wipe = {0};
    enum err err = archive_lmdb_read(archive, get_wipe, &wipe);

    if (err != ERR_OK || wipe.size == 0) {
        return err;
    }
    if (!archive_lmdb_exclude_backups(archive)) {
        return ERR_BUSY;
    }
    err = archive_lmdb_tome_wipe(archive, &wipe.place, wipe.offset, wipe.size);
    gate_open(archive->backups);
    return err == ERR_OK ? archive_lmdb_write(archive, delete_wipe, &wipe) : err;
}

/* -- Out of tomes -------------------------------------------------------------------------- */

static enum err delete_reference(
    struct archive *archive, MDB_txn *txn, const struct archive_reference *reference)
{
    struct archive_key key = archive_key_of(reference->first_index);
    enum err err = archive_lmdb_delete(archive, txn, archive->headers, archive_key_val(&key));

    if (err == ERR_OK && reference->revision_end > reference->revision) {
        key = archive_key_of(reference->revision);
        err = archive_lmdb_delete(archive, txn, archive->revisions, archive_key_val(&key));
    }
    return err;
}

/* Put the entries of a reference or bundle into groups of their own, that at `purged` (0: none)
 * without its body. */
static enum err take_apart(struct archive *archive, MDB_txn *txn,
    const struct archive_reference *reference, struct bytes payload, uint64_t purged)
{
    struct archive_tome_view view;
    struct archive_entry entry;
    uint64_t revision = reference->revision;
    enum err err = delete_reference(archive, txn, reference);

    archive_tome_view_open(&view, reference, payload);
    archive_group_reset(&archive->group, reference->first_index);
    while (err == ERR_OK && archive_tome_view_next(&view, &entry)) {
        struct archive_place place = {
            .chain = entry.chain,
            .revision = entry.revision,
            .operations = entry.operations,
            .is_purged = entry.is_purged || entry.index == purged,
        };

        if (place.is_purged) {
            entry.entry.body = bytes_of(NULL, 0);
        }
        archive_group_add(&archive->group, &entry.entry, &place);
        if (archive_group_is_full(&archive->group) || view.index == view.end) {
            err = archive_lmdb_put_group(archive, txn, revision, view.revision);
            revision = view.revision;
            archive_group_reset(&archive->group, view.index);
        }
    }
    return err == ERR_OK && view.index != view.end ? ERR_CORRUPT : err;
}

/* The same, out of a tome. */
static enum err take_in(struct archive *archive, MDB_txn *txn, struct archive_state *state,
    const struct archive_reference *reference, struct bytes payload, uint64_t purged)
{
    enum err err = take_apart(archive, txn, reference, payload, purged);

    return err == ERR_OK ? archive_lmdb_tome_release(archive, txn, state, &reference->place) : err;
}

struct taking {
    uint64_t last;    /* Newer segments stay. */
    uint64_t next;    /* First index of the group to be looked at. */
    uint64_t reached; /* By the transaction under way. */
    bool is_done;
    struct archive_reader reader;
};

/* The next reference from `taking->next` on. ERR_NOT_FOUND. */
static enum err find_reference(
    struct archive *archive, MDB_txn *txn, uint64_t from, struct archive_reference *out_reference)
{
    MDB_cursor *cursor = NULL;
    struct archive_key first = archive_key_of(from);
    MDB_val key = archive_key_val(&first);
    MDB_val value = {0};
    int code = mdb_cursor_open(txn, archive->headers, &cursor);

    if (code != 0) {
        return archive_lmdb_err(code);
    }
    code = mdb_cursor_get(cursor, &key, &value, MDB_SET_RANGE);
    while (code == 0 && !archive_reference_is_one(bytes_of(value.mv_data, value.mv_size))) {
        code = mdb_cursor_get(cursor, &key, &value, MDB_NEXT);
    }
    mdb_cursor_close(cursor);
    if (code != 0) {
        return archive_lmdb_err(code);
    }
    return key.mv_size != 8 ? ERR_CORRUPT
                            : archive_reference_decode(bytes_get_key_u64(key.mv_data),
                                  bytes_of(value.mv_data, value.mv_size), out_reference);
}

static enum err take_in_some(struct archive *archive, MDB_txn *txn, void *data)
{
    struct taking *taking = data;
    struct archive_state state;
    struct archive_reference reference;
    uint64_t next = taking->next;
    struct bytes payload;
    enum err err = archive_state_get(archive, txn, &state);

    for (int i = 0; err == ERR_OK && i < TAKE_REFERENCES; i++) {
        err = find_reference(archive, txn, next, &reference);
        if (err == ERR_OK && reference.place.tome > taking->last) {
            err = ERR_NOT_FOUND;
        }
        if (err == ERR_OK) {
            err = archive_lmdb_tome_read(archive, &reference.place, &taking->reader, &payload);
        }
        if (err == ERR_OK) {
            err = take_in(archive, txn, &state, &reference, payload, 0);
            next = reference.first_index + reference.count;
        }
    }
    taking->reached = next;
    taking->is_done = err == ERR_NOT_FOUND;
    if (taking->is_done) {
        /* A wipe may have counted as one. */
        err = archive_lmdb_tome_drop_to(archive, txn, &state, taking->last);
    }
    if (err == ERR_OK) {
        err = archive_state_put(archive, txn, &state);
    }
    return err;
}

static enum err take_in_step(struct archive *archive, uint64_t last, uint64_t *next)
{
    struct taking taking = {.last = last, .next = *next};
    enum err err = archive_lmdb_write(archive, take_in_some, &taking);

    if (err == ERR_OK) {
        *next = taking.is_done ? 0 : taking.reached;
    }
    archive_reader_deinit(&taking.reader);
    return err;
}

enum err archive_lmdb_take_in_all(struct archive *archive)
{
    uint64_t next = 0;
    enum err err;

    do {
        err = take_in_step(archive, UINT64_MAX, &next);
    } while (err == ERR_OK && next != 0);
    return err;
}

enum err archive_lmdb_take_in_step(struct archive *archive, uint64_t last, uint64_t *next)
{
    enum err err = finish_wipe(archive);

    return err == ERR_OK ? take_in_step(archive, last, next) : err;
}

enum err archive_lmdb_take_in_payload(struct archive *archive, MDB_txn *txn,
    const struct archive_reference *reference, struct bytes payload)
{
    return take_apart(archive, txn, reference, payload, 0);
}

/* -- Purging --------------------------------------------------------------------------------- */

static enum err purge_group(
    struct archive *archive, MDB_txn *txn, const struct archive_view *view, uint64_t index)
{
    struct archive_key key = archive_key_of(view->first_index);
    struct bytes bodies = {0};
    enum err err = archive_lmdb_get(txn, archive->bodies, archive_key_val(&key), &bodies);

    if (err == ERR_OK) {
        err = archive_bodies_purge(
            view->first_index, bodies, (uint32_t)(index - view->first_index), &archive->scratch);
    }
    return err == ERR_OK ? archive_lmdb_put(archive, txn, archive->bodies, archive_key_val(&key),
                               buffer_bytes(&archive->scratch))
                         : err;
}

/* The reference that holds `index` where it is one into the record of `place`. */
static enum err find_neighbor(struct archive *archive, MDB_txn *txn,
    const struct archive_state *state, const struct journal_place *place, uint64_t index,
    struct archive_reference *out_reference, bool *out_found)
{
    struct archive_view view;
    enum err err;

    *out_found = false;
    if (index < state->floor_index || index > state->mark.index) {
        return ERR_OK;
    }
    err = archive_lmdb_group(archive, txn, index, NULL, &view);
    if (err == ERR_OK && view.is_in_tome && view.reference.place.tome == place->tome &&
        view.reference.place.sequence == place->sequence) {
        *out_reference = view.reference;
        *out_found = true;
    }
    return err;
}

/* Move all that refers to one record into the tables: afterwards nobody reads it any more. */
static enum err take_in_record(struct archive *archive, MDB_txn *txn, struct archive_state *state,
    const struct archive_view *view, uint64_t purged)
{
    struct archive_reference reference = view->reference;
    struct journal_place place = reference.place;
    bool is_found = true;
    enum err err = ERR_OK;

    while (err == ERR_OK && is_found) {
        err = find_neighbor(
            archive, txn, state, &place, reference.first_index - 1, &reference, &is_found);
    }
    is_found = true;
    while (err == ERR_OK && is_found) {
        uint64_t next = reference.first_index + reference.count;

        err = take_in(archive, txn, state, &reference, view->tome.payload, purged);
        if (err == ERR_OK) {
            err = find_neighbor(archive, txn, state, &place, next, &reference, &is_found);
        }
    }
    return err;
}

/* The tables get the record's entries, and in its place the body's bytes are wiped. While the
 * journal may replay the record it must stay as it is. */
static enum err purge_reference(struct archive *archive, MDB_txn *txn, struct archive_state *state,
    const struct archive_view *view, struct bytes body, struct purge *purge)
{
    const struct archive_reference *reference = &view->reference;
    struct bytes payload = view->tome.payload;
    enum err err;

    if (reference->place.sequence >= state->journal.sequence) {
        return ERR_BUSY;
    }
    purge->wipe = (struct wipe){
        .place = reference->place,
        .offset =
            reference->place.offset + JOURNAL_RECORD_HEAD + (uint64_t)(body.base - payload.base),
        .size = body.size,
    };
    err = archive_lmdb_tome_refer(archive, txn, state, &reference->place);
    if (err == ERR_OK) {
        err = take_in_record(archive, txn, state, view, purge->index);
    }
    if (err == ERR_OK) {
        err = archive_state_put(archive, txn, state);
    }
    return err == ERR_OK ? put_wipe(archive, txn, &purge->wipe) : err;
}

static enum err purge_body(struct archive *archive, MDB_txn *txn, void *data)
{
    struct purge *purge = data;
    struct archive_state state;
    struct archive_view view;
    struct archive_entry entry = {0};
    enum err err = archive_state_get(archive, txn, &state);

    purge->wipe.size = 0;
    if (err != ERR_OK) {
        return err;
    }
    if (purge->index < state.floor_index || purge->index > state.mark.index) {
        return purge->index == 0 || purge->index > state.mark.index ? ERR_NOT_FOUND : ERR_GONE;
    }
    err = archive_lmdb_group(archive, txn, purge->index, &purge->reader, &view);
    while (err == ERR_OK && entry.index != purge->index && archive_view_next(&view, &entry)) {
    }
    if (err == ERR_OK && entry.index != purge->index) {
        err = ERR_CORRUPT;
    }
    if (err != ERR_OK || entry.is_purged) {
        return err;
    }
    if (entry.entry.type != ENTRY_COMMAND) {
        return ERR_INVALID;
    }
    if (view.is_bundle) {
        archive->bundled_next = 0; /* It is packed anew. */
        return take_apart(archive, txn, &view.reference, view.tome.payload, purge->index);
    }
    return view.is_in_tome ? purge_reference(archive, txn, &state, &view, entry.entry.body, purge)
                           : purge_group(archive, txn, &view, purge->index);
}

enum err archive_lmdb_purge_body(struct archive *archive, uint64_t index)
{
    struct purge purge = {.index = index};
    struct archive_floor floor = {0};
    enum err err = finish_wipe(archive);

    if (err == ERR_OK) {
        err = archive_lmdb_get_floor(archive, &floor);
    }
    /* Later snapshots may contain the data. The one that stays is rewritten by its owner. */
    if (err == ERR_OK && index >= floor.index) {
        err = archive_lmdb_shelf_thin(archive, floor.index, index);
    }
    if (err == ERR_OK) {
        err = archive_lmdb_write(archive, purge_body, &purge);
    }
    archive_reader_deinit(&purge.reader);
    if (err == ERR_OK && purge.wipe.size > 0) {
        err = finish_wipe(archive);
    }
    if (archive->has_dropped) {
        archive_lmdb_tome_sweep(archive);
    }
    return err;
}
