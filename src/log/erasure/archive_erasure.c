/* SPDX-License-Identifier: Apache-2.0 */
#include "log/erasure/archive_erasure.h"

#include "base/try.h"
#include "log/archive_lmdb_env.h"
#include "log/archive_lmdb_purge.h"
#include "log/archive_lmdb_shelf.h"
#include "log/archive_lmdb_tome.h"

/* In this order. A phase ends when it leaves `next` at 0. */
enum phase { PHASE_START, PHASE_SEGMENTS, PHASE_IMAGES, PHASE_SNAPSHOTS, PHASE_PAGES, PHASES };

static enum err get_state(struct archive *archive, MDB_txn *txn, void *data)
{
    return archive_state_get(archive, txn, data);
}

/* The chunks of replaced and abandoned Raft snapshots are otherwise deleted only later. */
static enum err drop_old_chunks(struct archive *archive, MDB_txn *txn, void *data)
{
    struct archive_key key = archive_key_of(0);
    struct archive_state state;
    bool *is_done = data;

    TRY(archive_state_get(archive, txn, &state));
    TRY(archive_lmdb_drop_some(
        archive, txn, archive->images, archive_key_val(&key), state.image_serial, is_done));
    if (!*is_done) {
        return ERR_OK;
    }
    key = archive_key_of(state.image_serial + 1);
    return archive_lmdb_drop_some(
        archive, txn, archive->images, archive_key_val(&key), UINT64_MAX, is_done);
}

static enum err erase_images(struct archive *archive, uint64_t *next)
{
    bool is_done = false;
    enum err err = archive->building.is_open
                       ? ERR_BUSY
                       : archive_lmdb_write(archive, drop_old_chunks, &is_done);

    *next = !is_done;
    return err;
}

/*
 * Wait until nobody reads an older transaction, whose pages may be free in the newest.
 *
 * LMDB reuses its page buffers without clearing them, so a later commit would write erased data
 * back into the unused part of a page. Only closing the environment frees those buffers.
 */
static enum err drain_readers(struct archive *archive, bool frees_buffers)
{
    enum err err = ERR_OK;

    if (!archive_lmdb_exclude_backups(archive)) {
        return ERR_BUSY;
    }
    if (frees_buffers) {
        err = archive->reopen(archive);
    } else {
        gate_close(archive->gate);
        gate_open(archive->gate);
    }
    gate_open(archive->backups);
    return err;
}

static enum err erase_pages(struct archive *archive, uint64_t *next)
{
    if (archive->has_dropped) {
        archive_lmdb_tome_sweep(archive);
    }
    if (archive->has_dropped) {
        return ERR_BUSY;
    }
    TRY(drain_readers(archive, *next == 0));
    if (*next == 0) {
        TRY(env_dir_sync(archive->env, archive->dir));
    }
    return archive_erasure_zero_pages(archive->env, archive->path, next);
}

enum err archive_erasure_step(struct archive *archive, struct archive_erasure *erasure)
{
    struct archive_state state;
    enum err err = ERR_OK;

    TRY(archive_lmdb_read(archive, get_state, &state));
    switch (erasure->phase) {
    case PHASE_START:
        erasure->segment = state.journal.sequence;
        break;
    case PHASE_SEGMENTS:
        /* A segment may also contain journal records that were copied into the tables. */
        err = archive_lmdb_take_in_step(archive, erasure->segment, &erasure->next);
        archive_lmdb_tome_sweep(archive);
        break;
    case PHASE_IMAGES:
        err = erase_images(archive, &erasure->next);
        break;
    case PHASE_SNAPSHOTS:
        if (!erasure->keeps_snapshots) {
            err = archive_lmdb_shelf_thin(archive, state.floor_index, 0);
        }
        break;
    default:
        err = erase_pages(archive, &erasure->next);
        break;
    }
    erasure->phase += err == ERR_OK && erasure->next == 0;
    erasure->is_done = erasure->phase >= PHASES;
    return err;
}

enum err archive_erasure_run(struct archive *archive)
{
    struct archive_erasure erasure = {0};

    while (!erasure.is_done) {
        TRY(archive_erasure_step(archive, &erasure));
    }
    return ERR_OK;
}
