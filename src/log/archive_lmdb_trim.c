/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Drops the oldest entries of the LMDB archive, for retention.
 */
#include "base/auto.h"
#include "base/try.h"
#include "log/archive_lmdb_append.h"
#include "log/archive_lmdb_catalog.h"
#include "log/archive_lmdb_read.h"
#include "log/archive_lmdb_shelf.h"
#include "log/archive_lmdb_tree.h"
#include "log/repair/archive_repair.h"

enum { TRIM_GROUPS = 64 /* Groups deleted per call. */ };

struct trim {
    uint64_t index;
    bool is_done;
};

/* A damaged group does not say where it ends, so it is dropped up to the next intact one. */
static enum err trim_damaged(
    struct archive *archive, MDB_txn *txn, struct archive_state *state, struct trim *trim)
{
    struct archive_floor end = {.index = state->floor_index};
    struct archive_view view;
    enum err err = ERR_CORRUPT;

    while (err == ERR_CORRUPT && ++end.index <= trim->index && end.index <= state->mark.index) {
        err = archive_lmdb_group(archive, txn, end.index, NULL, &view);
    }
    if (err != ERR_OK) {
        trim->is_done = true;
        return err == ERR_CORRUPT ? ERR_OK : err;
    }
    end.revision = archive_view_revision(&view);
    err = archive_repair_delete(archive, txn, state,
        &(struct archive_floor){.index = state->floor_index, .revision = state->floor_revision},
        &end);
    state->floor_index = end.index;
    state->floor_revision = end.revision;
    return err;
}

/* Without the chain value before the oldest entry, no other server could verify that entry. */
static enum err keep_chain(struct archive *archive, MDB_txn *txn, uint64_t end)
{
    AUTO(archive_reader_deinit) struct archive_reader reader = {0};
    struct archive_entry entry = {0};
    struct archive_view view;

    if (archive_lmdb_trimmed_get(archive, txn, end, &entry.chain)) {
        return archive_lmdb_trimmed_put(archive, txn, end, &entry.chain);
    }
    if (archive_lmdb_group(archive, txn, end - 1, &reader, &view) != ERR_OK) {
        return ERR_OK; /* Damage must not stop retention. */
    }
    while (archive_view_next(&view, &entry)) {
    }
    return entry.index + 1 == end ? archive_lmdb_trimmed_put(archive, txn, end, &entry.chain)
                                  : ERR_OK;
}

/* Delete the oldest group if all of it lies before `trim->index`. */
static enum err trim_group(
    struct archive *archive, MDB_txn *txn, struct archive_state *state, struct trim *trim)
{
    struct archive_view view;
    struct archive_key key;
    uint64_t revision;
    enum err err = archive_lmdb_group(archive, txn, state->floor_index, NULL, &view);

    if (err != ERR_OK) {
        return err == ERR_CORRUPT ? trim_damaged(archive, txn, state, trim) : err;
    }
    if (view.first_index + view.count > trim->index) {
        trim->is_done = true;
        return ERR_OK;
    }
    TRY(archive_lmdb_tree_keep(
        archive, txn, state, state->floor_index, view.first_index + view.count));
    TRY(keep_chain(archive, txn, view.first_index + view.count));
    key = archive_key_of(view.first_index);
    revision = archive_view_revision(&view);
    state->floor_index = view.first_index + view.count;
    state->floor_revision = archive_view_revision_end(&view);
    TRY(archive_lmdb_delete(archive, txn, archive->headers, archive_key_val(&key)));
    TRY(view.is_in_tome
            ? archive_lmdb_tome_release(archive, txn, state, &view.reference.place)
            : archive_lmdb_delete(archive, txn, archive->bodies, archive_key_val(&key)));
    if (state->floor_revision > revision) {
        key = archive_key_of(revision);
        TRY(archive_lmdb_delete(archive, txn, archive->revisions, archive_key_val(&key)));
    }
    return ERR_OK;
}

static enum err trim_groups(struct archive *archive, MDB_txn *txn, void *data)
{
    struct trim *trim = data;
    struct archive_state state = {0};
    enum err err = archive_state_get(archive, txn, &state);
    uint64_t first = state.floor_index;

    trim->is_done = false;
    TRY(err);
    for (int i = 0; !trim->is_done && i < TRIM_GROUPS &&
                    state.floor_index - first < TRIM_GROUPS * ARCHIVE_GROUP_MAX;
         i++) {
        if (state.floor_index >= trim->index || state.floor_index > state.mark.index) {
            trim->is_done = true;
        } else {
            TRY(trim_group(archive, txn, &state, trim));
        }
    }
    /* Keep the snapshot right before the first entry: a replay starts there. */
    TRY(archive_lmdb_shelf_trim(archive, txn, state.floor_index - 1));
    TRY(archive_lmdb_catalog_trim(archive, txn, state.floor_index));
    return archive_state_put(archive, txn, &state);
}

enum err archive_lmdb_trim(struct archive *archive, uint64_t index, bool *out_done)
{
    struct trim trim = {.index = index};

    TRY(archive_lmdb_write(archive, trim_groups, &trim));
    *out_done = trim.is_done;
    if (archive->has_dropped) {
        archive_lmdb_tome_sweep(archive);
    }
    return ERR_OK;
}
