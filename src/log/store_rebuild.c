/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the store does about damage (docs/internals/decisions/0220-repair.md). A server with peers
 * records what it may have lost, and replaces damaged files by empty ones that Raft fills again. A
 * server without peers refuses to drop what it has acknowledged.
 */
#include "log/store_impl.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/auto.h"
#include "base/trace.h"
#include "base/try.h"
#include "log/repair/quarantine.h"

/* Segments are named by sequence number, so a new journal starts far beyond the old one. */
#define SEQUENCE_GAP (UINT64_C(1) << 32)

static void add_loss(struct store *store, struct log_loss loss, const char *cause)
{
    struct repair_state *repair = &store->watermark.repair;

    repair->loss.least = log_position_max(repair->loss.least, loss.least);
    repair->loss.most = log_position_max(repair->loss.most, loss.most);
    snprintf(repair->cause, sizeof repair->cause, "%.*s", (int)sizeof repair->cause - 1, cause);
}

/* The end of the log before the damage, at most. */
static struct log_position upper_bound(const struct store *store)
{
    const struct watermark *watermark = &store->watermark;

    if (watermark->is_closed) {
        return watermark->last;
    }
    return (struct log_position){
        .term = store->has_watermark ? watermark->term : LOG_POSITION_UNKNOWN,
        .index = LOG_POSITION_UNKNOWN};
}

/* -- The end of the journal -------------------------------------------------------------------- */

static struct log_loss measure_loss(const struct store *store, const struct journal_end *end)
{
    const struct journal_record_head *header = &end->header;
    struct log_loss loss = {.most = upper_bound(store)};

    if (store->watermark.sequence > end->sequence + 1) {
        loss.least = store->watermark.last; /* The lost records may have changed the membership. */
    } else if (end->has_header && !store->watermark.is_closed) {
        loss.most.term = header->term - header->term_lag;
        loss.most.index = header->last_index != 0 ? header->last_index : LOG_POSITION_UNKNOWN;
    }
    return loss;
}

/* Name the entries after the last valid one, up to `last` if that is known. */
static void describe_entries(const struct store *store, uint64_t last, char *out, size_t size)
{
    uint64_t first = store_position(store).index + 1;

    if (last == first) {
        snprintf(out, size, "entry %" PRIu64, first);
    } else if (last > first) {
        snprintf(out, size, "entries %" PRIu64 " to %" PRIu64, first, last);
    } else {
        snprintf(out, size, "the write after entry %" PRIu64, first - 1);
    }
}

enum err store_check_end(void *data, const struct journal_end *end, struct error *error)
{
    struct store *store = data;
    const struct watermark *watermark = &store->watermark;
    bool was_flushed = watermark->sequence > end->sequence;
    bool is_alone = store->has_watermark && !watermark->repair.has_peers;
    struct error cause = {0};
    char entries[96];

    if (store->has_gap) {
        return error_set(error, ERR_CORRUPT,
            "%s/journal-%02u: the journal does not continue the archive: they are from different "
            "points in time",
            store->dir, (unsigned)end->slot);
    }
    if (!was_flushed && !end->has_failed_record) {
        return ERR_OK;
    }
    /* An older version may have run since the watermark was written. */
    store->watermark.is_closed &= watermark->sequence >= end->sequence;
    describe_entries(store, was_flushed ? watermark->last.index : end->header.last_index, entries,
        sizeof entries);
    (void)error_set(&cause, ERR_CORRUPT, "%s/journal-%02u: at byte %" PRIu64 ": %s, with %s",
        store->dir, (unsigned)end->slot, end->offset,
        was_flushed ? "flushed records are damaged or missing"
                    : "the last record is unfinished or damaged",
        entries);
    if (was_flushed && is_alone && !store->options.allows_loss) {
        return error_set(error, ERR_CORRUPT,
            "%s (reckon recover --allow-data-loss continues without them)", cause.text);
    }
    if (is_alone || store->options.allows_loss) {
        trace(TRACE_WARNING, "store", "%s; dropped", cause.text);
        return ERR_OK;
    }
    trace(TRACE_WARNING, "store",
        "%s; dropped: this server's vote is restricted until it has caught up", cause.text);
    add_loss(store, measure_loss(store, end), cause.text);
    store->watermark.sequence = end->sequence;
    store->watermark.is_closed = false;
    return store_watermark_save(store, error);
}

/* -- Planning ---------------------------------------------------------------------------------- */

/* Why the files cannot be rebuilt, or NULL. */
static const char *find_obstacle(const struct store *store)
{
    const struct watermark *watermark = &store->watermark;

    if (watermark->identity.server_id == 0 || watermark->term == 0) {
        return "restore the file or a backup, or move the data directory away and rejoin the "
               "cluster as a new server";
    }
    if (!watermark->repair.has_peers) {
        return "no other server has a copy: restore the file or a backup";
    }
    if (watermark->repair.quarantines >= QUARANTINES_MAX) {
        return "the store was damaged repeatedly during its repair: replace the disk, and rejoin "
               "the cluster as a new server";
    }
    return store->options.rebuilds ? NULL : "start the server to repair it from its peers";
}

bool store_plan_rebuild(struct store *store, enum rebuild_scope scope, struct error *error)
{
    const char *obstacle = find_obstacle(store);
    const struct error cause = *error;

    if (obstacle != NULL) {
        (void)error_set(error, ERR_CORRUPT, "%s; %s", cause.text, obstacle);
        return false;
    }
    store->watermark.rebuild = scope;
    store->watermark.is_set_aside = false;
    add_loss(store, (struct log_loss){0}, cause.text);
    return true;
}

void store_name_damaged_file(struct store *store, char out_name[STORE_FILE_NAME_SIZE])
{
    struct journal_place place = {0};

    if (store->ops->take_damaged_place != NULL) {
        place = store->ops->take_damaged_place(store->archive);
    }
    if (place.tome == 0) {
        snprintf(out_name, STORE_FILE_NAME_SIZE, "archive");
    } else {
        journal_slot_name_file(store->env, store->dir, &place, out_name, STORE_FILE_NAME_SIZE);
    }
}

void store_report_damage(struct store *store, const char *what, struct error *out_error)
{
    char name[STORE_FILE_NAME_SIZE];

    store_name_damaged_file(store, name);
    (void)error_set(out_error, ERR_CORRUPT, "%s/%s is damaged: %s failed", store->dir, name, what);
    (void)store_plan_rebuild(store, REBUILD_STORE, out_error);
}

bool store_is_rebuild_due(const struct store *store)
{
    return store->watermark.rebuild != REBUILD_NOTHING;
}

const struct error *store_damage(const struct store *store)
{
    return &store->damage;
}

uint64_t store_take_damaged_index(struct store *store)
{
    uint64_t index = store->damaged_index;

    store->damaged_index = 0;
    return index;
}

const char *store_dir(const struct store *store)
{
    return store->dir;
}

/* -- Rebuilding -------------------------------------------------------------------------------- */

/* Journal files that hold archived entries become segments, and are not set aside. */
static enum err keep_segments(struct store *store)
{
    for (uint32_t slot = 0; slot < JOURNAL_SLOTS_MAX; slot++) {
        uint64_t sequence = journal_slot_first_sequence(store->env, store->dir, slot);
        bool is_taken = false;

        if (sequence != 0) {
            TRY(store->ops->take_slot(store->archive, slot, sequence, &is_taken));
        }
    }
    return ERR_OK;
}

static enum err set_aside(struct store *store, struct error *error)
{
    struct watermark *watermark = &store->watermark;
    struct repair_state *repair = &watermark->repair;
    uint32_t number = repair->quarantines + 1;

    repair->loss.least = log_position_max(repair->loss.least, watermark->last);
    repair->loss.most = log_position_max(repair->loss.most, upper_bound(store));
    /* The plan must be durable first, or a crash would leave files missing without a reason. */
    TRY(store_watermark_save(store, error));
    if (watermark->rebuild == REBUILD_JOURNAL) {
        TRY(keep_segments(store));
    }
    TRY(quarantine_move(store->env, store->dir, watermark->rebuild, number));
    trace(TRACE_WARNING, "store",
        "%s; moved the %s to %s/" QUARANTINE_PREFIX "%u, to be fetched from the other servers",
        repair->cause,
        watermark->rebuild == REBUILD_JOURNAL ? "journal" : "archive and the journal", store->dir,
        (unsigned)number);
    repair->quarantines = number;
    watermark->is_set_aside = true;
    return store_watermark_save(store, error);
}

static enum err refuse_run(void *data, const struct journal_position *position, struct run *run)
{
    (void)data;
    (void)position;
    (void)run;
    return ERR_CORRUPT;
}

/* Create a journal whose only record has the term and the vote, and start the replay there. */
static enum err create_journal(struct store *store, struct error *error)
{
    AUTO(journal_close) struct journal *journal = NULL;
    struct watermark *watermark = &store->watermark;
    const struct journal_options options = {.dir = store->dir,
        .size = store->options.journal_size,
        .first_sequence = watermark->sequence + SEQUENCE_GAP};
    struct journal_position position = {0};
    struct archive_mark mark;
    uint64_t sync_ns;
    enum err err;

    TRY(journal_open(store->env, &options, &position, refuse_run, NULL, &journal, error));
    journal_batch_vote(journal, watermark->term, watermark->voted_for);
    TRY(journal_batch_place(journal));
    err = journal_batch_write(journal, &sync_ns);
    journal_batch_done(journal, err);
    TRY(err);
    position = journal_last(journal);
    watermark->sequence = position.sequence;
    return store->ops->append(store->archive, NULL, 0, &position, &mark);
}

static enum err replace_files(struct store *store, struct error *error)
{
    struct watermark *watermark = &store->watermark;
    bool keeps_archive = watermark->rebuild == REBUILD_JOURNAL;

    if (keeps_archive) {
        TRY(store->ops->open(store->env, store->dir, false, &store->archive, error));
    }
    TRY(watermark->is_set_aside ? quarantine_discard(store->env, store->dir, watermark->rebuild)
                                : set_aside(store, error));
    if (!keeps_archive) {
        TRY(store->ops->open(store->env, store->dir, false, &store->archive, error));
    }
    TRY(store->ops->set_identity(store->archive, &watermark->identity));
    TRY(create_journal(store, error));
    watermark->rebuild = REBUILD_NOTHING;
    watermark->is_set_aside = false;
    return store_watermark_save(store, error);
}

enum err store_rebuild(struct store *store, struct error *error)
{
    enum err err;

    if (!store->options.rebuilds) {
        return error_set(error, ERR_CORRUPT, "%s; start the server to repair it from its peers",
            store->watermark.repair.cause);
    }
    err = replace_files(store, error);
    if (store->archive != NULL) {
        store->ops->close(&store->archive);
    }
    return err;
}
