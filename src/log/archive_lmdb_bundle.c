/* SPDX-License-Identifier: Apache-2.0 */
#include "log/archive_lmdb_bundle.h"

#include "base/auto.h"
#include "base/try.h"
#include "log/archive_bundle.h"
#include "log/archive_lmdb_append.h"
#include "log/archive_lmdb_read.h"
#include "log/archive_lmdb_tome.h"

enum {
    SKIPPED_MAX = 1024, /* Entry groups that one search may skip. */
    BUNDLES = 4         /* Bundles created per transaction. */
};

/* The state of merging consecutive entry groups into compressed bundles. */
struct bundling {
    uint64_t last; /* Entries after this index stay uncompressed. */
    uint64_t next; /* The index at which to resume; earlier entries are done. */
    uint64_t floor;
    bool is_done;
    struct archive_reader reader;
    struct run *run;
    struct archive_reference head;
    uint64_t chain_index; /* The last entry that was added, or 0, */
    struct chain chain;   /* and the hash chain value after it. */
};

static void bundling_deinit(struct bundling *bundling)
{
    archive_reader_deinit(&bundling->reader);
    run_unref(&bundling->run);
}

static size_t scale(const struct archive *archive)
{
    return archive->writes_columns ? ARCHIVE_BUNDLE_COLUMNAR : 1;
}

/* Get the hash chain value after the retained entry at `index`. */
static enum err find_chain(struct archive *archive, MDB_txn *txn, uint64_t index,
    struct archive_reader *reader, struct chain *out_chain)
{
    struct archive_view view;
    struct archive_entry entry = {0};
    enum err err = archive_lmdb_group(archive, txn, index, reader, &view);

    while (err == ERR_OK && entry.index != index) {
        err = archive_view_next(&view, &entry) ? ERR_OK : ERR_CORRUPT;
    }
    *out_chain = entry.chain;
    return err;
}

/* Find the next uncompressed group. A bundle needs the chain hash of the entry before it, so the
 * oldest retained group is skipped unless it starts at index 1. */
static enum err find_first(struct archive *archive, MDB_txn *txn, const struct archive_state *state,
    struct bundling *bundling)
{
    struct archive_view view;
    enum err err = ERR_OK;

    if (bundling->next < state->floor_index || state->floor_index < bundling->floor) {
        bundling->next = state->floor_index; /* Older entries may have been backfilled. */
    }
    bundling->floor = state->floor_index;
    for (int i = 0; err == ERR_OK && i < SKIPPED_MAX; i++) {
        if (bundling->next > bundling->last ||
            bundling->last - bundling->next + 1 < scale(archive) * ARCHIVE_BUNDLE_ENTRIES) {
            bundling->is_done = true;
            return ERR_NOT_FOUND;
        }
        err = archive_lmdb_pass_bundle(archive, txn, bundling->next, &bundling->next);
        if (err != ERR_NOT_FOUND) {
            continue;
        }
        err = archive_lmdb_group(archive, txn, bundling->next, NULL, &view);
        if (err == ERR_OK && (view.first_index > state->floor_index || view.first_index == 1)) {
            bundling->next = view.first_index;
            return ERR_OK;
        }
        bundling->next = err == ERR_OK ? view.first_index + view.count : bundling->next;
    }
    TRY(err);
    return ERR_NOT_FOUND;
}

static enum err delete_group(struct archive *archive, MDB_txn *txn, struct archive_state *state,
    const struct archive_view *view)
{
    struct archive_key key = archive_key_of(view->first_index);
    uint64_t revision = archive_view_revision(view);
    bool has_revisions = archive_view_revision_end(view) > revision;
    struct journal_place place = view->reference.place;
    bool is_in_tome = view->is_in_tome;
    enum err err = archive_lmdb_delete(archive, txn, archive->headers, archive_key_val(&key));

    if (err == ERR_OK) {
        err = is_in_tome
                  ? archive_lmdb_tome_release(archive, txn, state, &place)
                  : archive_lmdb_delete(archive, txn, archive->bodies, archive_key_val(&key));
    }
    key = archive_key_of(revision);
    TRY(err);
    return has_revisions
               ? archive_lmdb_delete(archive, txn, archive->revisions, archive_key_val(&key))
               : ERR_OK;
}

static size_t size_of(const struct archive_view *view)
{
    return view->is_in_tome
               ? view->tome.payload.size
               : view->headers.size + view->bodies.size + view->count * (size_t)RUN_ENTRY_OVERHEAD;
}

/* Whether a group can be compressed: all its entries are old enough, and recovery of the
 * write-ahead log no longer needs them. */
static bool can_compress(const struct archive_state *state, const struct bundling *bundling,
    const struct archive_view *view)
{
    return !view->is_bundle && view->first_index + view->count <= bundling->last + 1 &&
           (!view->is_in_tome || view->reference.place.sequence < state->journal.sequence);
}

static size_t run_size(const struct run *run)
{
    return run_count(run) == 0 ? 0 : run_packed(run, 0, run_count(run)).size;
}

/* Move the next group's entries into the bundle, and delete the group. ERR_NOT_FOUND if the group
 * cannot be added. */
static enum err add_group(
    struct archive *archive, MDB_txn *txn, struct archive_state *state, struct bundling *bundling)
{
    uint64_t index = bundling->head.first_index + run_count(bundling->run);
    struct archive_view view;
    struct archive_entry entry;
    enum err err = ERR_OK;

    TRY(archive_lmdb_group(archive, txn, index, &bundling->reader, &view));
    if (!can_compress(state, bundling, &view)) {
        bundling->is_done = run_count(bundling->run) == 0;
        return ERR_NOT_FOUND;
    }
    if (run_size(bundling->run) + size_of(&view) > RUN_SIZE_MAX) {
        bundling->next = run_count(bundling->run) == 0 ? index + view.count : bundling->next;
        return ERR_NOT_FOUND; /* Too large: it starts the next bundle, or stays uncompressed. */
    }
    if (run_count(bundling->run) == 0) {
        bundling->head.revision = archive_view_revision(&view);
    }
    while (err == ERR_OK && archive_view_next(&view, &entry)) {
        err = run_append(bundling->run, &entry.entry);
        bundling->chain_index = entry.index;
        bundling->chain = entry.chain;
    }
    TRY(err);
    if (archive_view_is_cut(&view)) {
        return ERR_CORRUPT;
    }
    bundling->head.revision_end = archive_view_revision_end(&view);
    return delete_group(archive, txn, state, &view);
}

static bool is_full(const struct archive *archive, const struct run *run)
{
    return run_count(run) >= scale(archive) * ARCHIVE_BUNDLE_ENTRIES ||
           run_size(run) >= scale(archive) * ARCHIVE_BUNDLE_SIZE;
}

static enum err bundle_next(struct archive *archive, MDB_txn *txn, struct bundling *bundling)
{
    struct archive_state state;
    enum err err = archive_state_get(archive, txn, &state);

    run_unref(&bundling->run);
    bundling->is_done = false;
    TRY(err);
    TRY(find_first(archive, txn, &state, bundling));
    bundling->head = (struct archive_reference){.first_index = bundling->next};
    bundling->run = run_create(2 * ARCHIVE_BUNDLE_SIZE);
    if (bundling->run == NULL) {
        return ERR_NO_MEMORY;
    }
    if (bundling->next == bundling->chain_index + 1) {
        bundling->head.before = bundling->chain;
    } else if (bundling->next > 1) {
        err =
            find_chain(archive, txn, bundling->next - 1, &bundling->reader, &bundling->head.before);
    }
    while (err == ERR_OK && !is_full(archive, bundling->run)) {
        err = add_group(archive, txn, &state, bundling);
    }
    if (err == ERR_NOT_FOUND && run_count(bundling->run) > 0) {
        err = ERR_OK; /* The next group cannot be added, so write a short bundle. */
    }
    TRY(err);
    TRY(archive_lmdb_put_bundle(archive, txn, &state, bundling->head, bundling->run));
    bundling->next = bundling->head.first_index + run_count(bundling->run);
    return archive_state_put(archive, txn, &state);
}

/* Create up to BUNDLES bundles. ERR_NOT_FOUND if none was created. */
static enum err bundle_some(struct archive *archive, MDB_txn *txn, void *data)
{
    struct bundling *bundling = data;
    unsigned created = 0;
    enum err err = ERR_OK;

    bundling->next = archive->bundled_next;
    bundling->floor = archive->bundled_floor;
    while (created < BUNDLES && (err = bundle_next(archive, txn, bundling)) == ERR_OK) {
        created++;
    }
    return err == ERR_NOT_FOUND && created > 0 ? ERR_OK : err;
}

enum err archive_lmdb_bundle(struct archive *archive, uint64_t last, bool *out_done)
{
    AUTO(bundling_deinit) struct bundling bundling = {.last = last};
    enum err err = archive_lmdb_write(archive, bundle_some, &bundling);

    *out_done = bundling.is_done;
    if (err == ERR_OK || err == ERR_NOT_FOUND) {
        archive->bundled_next = bundling.next;
        archive->bundled_floor = bundling.floor;
        err = ERR_OK;
    }
    if (archive->has_dropped) {
        archive_lmdb_tome_sweep(archive);
    }
    return err;
}

void archive_lmdb_enable_columns(struct archive *archive)
{
    archive->writes_columns = true;
}
