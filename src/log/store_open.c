/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Opens the store: the watermark, the archive, and the journal from where the archive ends. Files
 * that fail their checks are rebuilt if the server has peers (store_rebuild.c).
 */
#include "log/store_impl.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <unistd.h>

#include "base/auto.h"
#include "base/trace.h"
#include "base/try.h"
#include "log/repair/quarantine.h"
#include "log/repair/read_error.h"

static enum err lock_dir(struct store *store, struct error *error)
{
    char path[PATH_MAX];
    int size = snprintf(path, sizeof path, "%s/lock", store->dir);
    enum err err = env_dir_make(store->env, store->dir);

    if (size < 0 || (size_t)size >= sizeof path) {
        return error_set(error, ERR_INVALID, "%s: the name is too long", store->dir);
    }
    if (err != ERR_OK && err != ERR_EXISTS) {
        return error_set(error, err, "%s: %s", store->dir, err_text(err));
    }
    err = env_file_open(store->env, path, ENV_FILE_CREATE | ENV_FILE_LOCK, &store->lock, error);
    if (err == ERR_BUSY) {
        return error_set(
            error, err, "%s: the data directory is in use by another process", store->dir);
    }
    return err;
}

/* -- The watermark ----------------------------------------------------------------------------- */

/* Older versions wrote none, and a damaged one is recreated from the journal and the archive. */
static void read_watermark(struct store *store)
{
    enum err err = watermark_read(store->env, store->dir, &store->watermark);

    store->has_watermark = err == ERR_OK;
    if (err != ERR_OK && err != ERR_NOT_FOUND) {
        trace(TRACE_WARNING, "store", "%s/watermark is damaged, and will be recreated", store->dir);
    }
}

static void check_watermark_owner(struct store *store, const struct archive_identity *identity)
{
    const struct archive_identity *known = &store->watermark.identity;

    if (known->server_id != 0 &&
        (known->server_id != identity->server_id ||
            memcmp(known->cluster_id, identity->cluster_id, sizeof known->cluster_id) != 0)) {
        trace(TRACE_WARNING, "store", "%s/watermark and %s/archive belong to different servers",
            store->dir, store->dir);
        store->watermark = (struct watermark){0};
        store->has_watermark = false;
    }
}

/* -- The archive ------------------------------------------------------------------------------- */

/* LMDB writes the first two pages of a new file in one piece, which a power cut can tear. Such a
 * file has never held anything. Returns whether it was emptied. */
static bool discard_unfinished_archive(struct store *store)
{
    enum { LMDB_PAGE_MAX = 32 << 10 };
    const uint64_t first_write_size = 2 * (uint64_t)MIN(sysconf(_SC_PAGESIZE), LMDB_PAGE_MAX);
    AUTO(env_file_close) struct env_file *file = NULL;
    char path[PATH_MAX];
    uint64_t size = 0;

    (void)snprintf(path, sizeof path, "%s/archive", store->dir);
    return !store->has_watermark && !quarantine_may_have_log(store->env, store->dir) &&
           env_file_open(store->env, path, 0, &file, NULL) == ERR_OK &&
           env_file_size(file, &size) == ERR_OK && size <= first_write_size &&
           env_file_truncate(file, 0) == ERR_OK;
}

static enum err open_archive(struct store *store, struct store_start *start,
    struct journal_position *out_journal, struct error *error)
{
    AUTO(buffer_deinit) struct buffer image_configuration = {.size_max = STORE_CONFIGURATION_MAX};
    enum err err;

    if (quarantine_lacks_archive(store->env, store->dir)) {
        return error_set(error, ERR_CORRUPT, "%s/archive is missing", store->dir);
    }
    if (store->watermark.repair.has_peers) {
        TRY(read_error_check_archive(store->env, store->dir, error));
    }
    err = store->ops->open(store->env, store->dir, false, &store->archive, error);
    if (err == ERR_CORRUPT && discard_unfinished_archive(store)) {
        trace(TRACE_WARNING, "store", "%s/archive was never completed, and is created again",
            store->dir);
        *error = (struct error){0};
        err = store->ops->open(store->env, store->dir, false, &store->archive, error);
    }
    TRY(err);
    buffer_init(&start->configuration, STORE_CONFIGURATION_MAX);
    err = store->ops->get_marks(store->archive, &start->mark, out_journal,
        &start->configuration_index, &start->configuration);
    if (err == ERR_OK) {
        err = store->ops->image_get(store->archive, &start->image, &image_configuration);
    }
    if (err == ERR_OK) {
        err = store->ops->get_identity(store->archive, &start->identity);
        start->has_identity = err == ERR_OK;
        err = err == ERR_NOT_FOUND ? ERR_OK : err;
    }
    if (err != ERR_OK) {
        return error_set(error, err, "%s/archive: %s", store->dir, err_text(err));
    }
    if (start->has_identity) {
        check_watermark_owner(store, &start->identity);
    } else if (store->watermark.identity.server_id != 0) {
        return error_set(error, ERR_CORRUPT, "%s/archive is missing or empty", store->dir);
    }
    store->watermark.identity = start->identity;
    store->mark = start->mark;
    store->committed = start->mark.index;
    store->image_index = start->image.index;
    return ERR_OK;
}

/* -- The journal ------------------------------------------------------------------------------- */

/* Replay starts at the oldest record with a live entry. Its runs may follow others that were
 * replaced and are gone. A later run must then replace them too. */
static enum err take_run(void *data, const struct journal_position *position, struct run *run)
{
    struct store *store = data;
    uint64_t first = run_first_index(run);

    if (first <= store->mark.index + 1) {
        store_tail_clear(&store->tail);
    } else if (store->tail.count == 0 || first > store_tail_last(&store->tail) + 1) {
        store->has_gap = true;
        return ERR_OK;
    }
    store->has_gap = false;
    if (run_last_index(run) <= store->mark.index) {
        return ERR_OK;
    }
    TRY(store_tail_reserve(&store->tail, 1));
    return store_tail_put(&store->tail, run, position) ? ERR_OK : ERR_CORRUPT;
}

static enum err open_journal(
    struct store *store, const struct journal_position *from, struct error *error)
{
    const struct journal_options options = {
        .dir = store->dir, .size = store->options.journal_size, .on_end = store_check_end};
    enum err err =
        journal_open(store->env, &options, from, take_run, store, &store->journal, error);

    if (err == ERR_CORRUPT && error->code == ERR_OK) {
        return error_set(
            error, err, "%s/journal-*: the entries are unreadable or out of order", store->dir);
    }
    store->planned_last = store_position(store).index;
    return err;
}

/* A damaged record may have held the newest term or vote. The watermark has a copy. */
static enum err restore_vote(struct store *store, struct store_start *start)
{
    struct watermark *watermark = &store->watermark;

    start->term = journal_term(store->journal);
    start->voted_for = journal_voted_for(store->journal);
    watermark->sequence = journal_last(store->journal).sequence;
    watermark->last = store_position(store);
    watermark->is_closed = false;
    if (watermark->term < start->term ||
        (watermark->term == start->term && (start->voted_for != 0 || watermark->voted_for == 0))) {
        watermark->term = start->term;
        watermark->voted_for = start->voted_for;
        return ERR_OK;
    }
    start->term = watermark->term;
    start->voted_for = watermark->voted_for;
    return store_write_now(store, NULL, start->term, start->voted_for);
}

/* Give the caller the entries after the archive's last one. Whole runs are shared, not copied. */
static enum err fill_tail(struct store *store, struct store_start *start)
{
    size_t count = store->tail.count;

    if (count == 0) {
        return ERR_OK;
    }
    start->tail = calloc(count, sizeof *start->tail);
    if (start->tail == NULL) {
        return ERR_NO_MEMORY;
    }
    for (size_t i = 0; i < count; i++) {
        const struct store_tail_item *item = store_tail_at(&store->tail, i);
        uint32_t skip = 0;
        struct run *run;

        if (item->first + item->count - 1 <= store->mark.index) {
            continue;
        }
        if (item->first <= store->mark.index) {
            skip = (uint32_t)(store->mark.index + 1 - item->first);
        }
        if (skip == 0 && item->count == run_count(item->run)) {
            run = run_ref(item->run);
        } else {
            run = store_slice(item->run, skip, item->count - skip);
        }
        if (run == NULL) {
            return ERR_NO_MEMORY;
        }
        start->tail[start->tail_count++] = run;
    }
    return ERR_OK;
}

/* -- Both -------------------------------------------------------------------------------------- */

/* On ERR_CORRUPT, `out_scope` says which files are damaged. */
static enum err open_files(struct store *store, struct store_start *start,
    enum rebuild_scope *out_scope, struct error *error)
{
    struct journal_position from = {0};
    enum err err = open_archive(store, start, &from, error);

    *out_scope = REBUILD_STORE;
    TRY(err);
    err = open_journal(store, &from, error);
    if (err != ERR_OK) {
        *out_scope = REBUILD_JOURNAL;
        return err;
    }
    err = store_archive_slots(store, &from);
    return err == ERR_OK ? ERR_OK
                         : error_set(error, err, "%s/archive: %s", store->dir, err_text(err));
}

static void close_files(struct store *store, struct store_start *start)
{
    journal_close(&store->journal);
    if (store->archive != NULL) {
        store->ops->close(&store->archive);
    }
    store_tail_clear(&store->tail);
    store->has_gap = false;
    store_start_deinit(start);
}

static enum err open_or_rebuild(struct store *store, struct store_start *start, struct error *error)
{
    enum rebuild_scope scope = REBUILD_NOTHING;
    enum err err;

    do {
        close_files(store, start);
        *error = (struct error){0};
        err = store->watermark.rebuild != REBUILD_NOTHING ? store_rebuild(store, error) : ERR_OK;
        if (err == ERR_OK) {
            err = open_files(store, start, &scope, error);
        } else if (store->options.rebuilds && store->watermark.rebuild == REBUILD_JOURNAL) {
            scope = REBUILD_STORE; /* The archive turned out to be damaged too. */
        } else {
            return err;
        }
    } while (err == ERR_CORRUPT && store_plan_rebuild(store, scope, error));
    return err;
}

static enum err open_all(struct store *store, struct store_start *start, struct error *error)
{
    TRY(lock_dir(store, error));
    read_watermark(store);
    TRY(open_or_rebuild(store, start, error));
    if (store->options.allows_loss) {
        store->watermark.repair = (struct repair_state){0};
    }
    TRY(restore_vote(store, start));
    TRY(store_watermark_save(store, error));
    TRY(fill_tail(store, start));
    TRY(store_reserve_init(store));
    return store_start_workers(store);
}

enum err store_open(struct env *env, const struct store_options *options, struct store **out_store,
    struct store_start *out_start, struct error *error)
{
    AUTO(store_destroy) struct store *store = calloc(1, sizeof *store);
    AUTO(store_start_deinit) struct store_start start = {0};
    struct error failure = {0};
    enum err err;

    if (store == NULL) {
        return error_set(error, ERR_NO_MEMORY, "%s: out of memory", options->dir);
    }
    store->env = env;
    store->options = *options;
    if (options->archive_delay_ms == 0) {
        store->options.archive_delay_ms = STORE_ARCHIVE_DELAY_MS;
    }
    if (options->stay_bytes == 0) {
        store->options.stay_bytes = STORE_STAY_BYTES;
    }
    store->ops = options->archive_ops;
    store->slot.number = -1;
    list_init(&store->requests);
    list_init(&store->queue);
    list_init(&store->flush.writes);
    store->dir = strdup(options->dir);
    err = store->dir == NULL ? ERR_NO_MEMORY : open_all(store, &start, &failure);
    if (err != ERR_OK) {
        return failure.code != ERR_OK
                   ? error_set(error, err, "%s", failure.text)
                   : error_set(error, err, "%s: %s", options->dir, err_text(err));
    }
    *out_start = start;
    start = (struct store_start){0};
    *out_store = store;
    store = NULL;
    return ERR_OK;
}

enum err store_set_identity(struct store *store, const struct archive_identity *identity)
{
    TRY(store->ops->set_identity(store->archive, identity));
    store->watermark.identity = *identity;
    return store_watermark_save(store, NULL);
}
