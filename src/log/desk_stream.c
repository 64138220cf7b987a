/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Requests that are answered by many replies, no faster than the client reads them: entries of the
 * log, and a backup.
 */
#include "log/desk_impl.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/auto.h"
#include "base/trace.h"
#include "log/log_cursor.h"
#include "log/transfer/bundle_batch.h"

/* -- Entries ----------------------------------------------------------------------------------- */

enum { ENTRIES_FOLLOW = 1, ENTRIES_BODIES = 2, ENTRIES_LAST = 4, ENTRIES_BUNDLES = 8 };

struct entries_call {
    struct desk_call call;
    struct log_cursor cursor;
    uint64_t left; /* Entries still to be given. */
    bool is_following;
    struct store_job job; /* Reads bundles into the cursor's buffer. */
};

static uint64_t applied_index(const struct desk *desk)
{
    struct replica_status status;

    replica_status(desk->options.replica, &status);
    return status.applied_index;
}

static void go_on(struct entries_call *entries);

/* Damage that somebody's reading has met does not end the server, as damage of what it needs itself
 * does: who looks for the first bad entry is to hear of it. */
static void end_entries(struct entries_call *entries, enum err result)
{
    char text[REQUEST_TEXT_MAX];

    if (result == ERR_CORRUPT) {
        snprintf(text, sizeof text,
            "entry %" PRIu64 ", or one in the same record: %s on this server; remove it from the "
            "cluster and join it as a new one with an empty directory, or restore a backup",
            entries->cursor.index, err_text(result));
        trace(TRACE_ERROR, "service", "%s", text);
    } else {
        snprintf(
            text, sizeof text, "entry %" PRIu64 ": %s", entries->cursor.index, err_text(result));
    }
    desk_end(&entries->call, result, text, bytes_of(NULL, 0));
}

static void on_log_cursor_read(struct log_cursor *cursor, enum err result)
{
    struct entries_call *entries = LIST_ITEM(cursor, struct entries_call, cursor);

    if (!desk_returned(&entries->call)) {
        return;
    }
    if (result != ERR_OK) {
        end_entries(entries, result);
        return;
    }
    entries->left -= cursor->count < entries->left ? cursor->count : entries->left;
    if (cursor->count > 0 && !desk_reply(&entries->call, buffer_bytes(&cursor->out))) {
        return;
    }
    go_on(entries);
}

static void go_on(struct entries_call *entries)
{
    uint64_t applied = applied_index(entries->call.desk);
    bool is_at_end = entries->cursor.index > applied;

    if (entries->left == 0 || (is_at_end && !entries->is_following)) {
        desk_end_err(&entries->call, ERR_OK);
        return;
    }
    if (is_at_end || desk_is_stalled(&entries->call)) {
        return; /* Until advance(). */
    }
    entries->call.is_pending = true;
    log_cursor_read(&entries->cursor, applied,
        entries->left < LOG_CURSOR_COUNT_MAX ? (uint32_t)entries->left : LOG_CURSOR_COUNT_MAX,
        on_log_cursor_read);
}

static void advance_entries(struct desk_call *call)
{
    go_on(LIST_ITEM(call, struct entries_call, call));
}

static enum err read_bundles(
    struct store_job *job, const struct archive_ops *ops, struct archive *archive)
{
    struct entries_call *entries = LIST_ITEM(job, struct entries_call, job);

    return bundle_batch_read(
        ops, archive, entries->cursor.index, entries->left, &entries->cursor.out);
}

static void on_bundles_read(struct store_job *job, enum err result)
{
    struct entries_call *entries = LIST_ITEM(job, struct entries_call, job);

    if (!desk_returned(&entries->call)) {
        return;
    }
    /* The bundles before a damaged one are sent first, so that the error names the right entry. */
    if (result == ERR_OK || (result == ERR_CORRUPT && entries->cursor.out.size > 0)) {
        desk_end(&entries->call, ERR_OK, "", buffer_bytes(&entries->cursor.out));
    } else {
        end_entries(entries, result);
    }
}

/* Arguments: first index (or, with ENTRIES_LAST, how many from the end), how many (0: all), flags.
 */
static void begin_entries(struct desk_call *call, struct pack_reader *arguments)
{
    struct entries_call *entries = LIST_ITEM(call, struct entries_call, call);
    uint64_t applied = applied_index(call->desk);
    uint64_t index;
    unsigned flags;

    pack_read_array_of(arguments, 3);
    index = pack_read_uint(arguments, UINT64_MAX);
    entries->left = pack_read_uint(arguments, UINT64_MAX);
    flags = (unsigned)pack_read_uint(arguments, ENTRIES_BUNDLES);
    if (pack_reader_end(arguments) != ERR_OK) {
        desk_end_err(call, ERR_MALFORMED);
        return;
    }
    if (flags & ENTRIES_LAST) {
        index = index <= applied ? applied + 1 - index : 1;
    }
    if (entries->left == 0) {
        entries->left = UINT64_MAX;
    }
    entries->is_following = (flags & ENTRIES_FOLLOW) != 0;
    log_cursor_init(&entries->cursor, call->desk->options.store, index != 0 ? index : 1);
    entries->cursor.has_bodies = (flags & ENTRIES_BODIES) != 0;
    if (flags == ENTRIES_BUNDLES) {
        call->is_pending = true;
        entries->job = (struct store_job){.run = read_bundles, .on_done = on_bundles_read};
        store_submit(call->desk->options.store, &entries->job, false);
        return;
    }
    go_on(entries);
}

static void release_entries(struct desk_call *call)
{
    log_cursor_deinit(&LIST_ITEM(call, struct entries_call, call)->cursor);
}

const struct call_ops desk_entries_ops = {.size = sizeof(struct entries_call),
    .begin = begin_entries,
    .advance = advance_entries,
    .release = release_entries};

/* -- Backup ------------------------------------------------------------------------------------ */

enum { BACKUP_CHUNK = 256 << 10, BACKUP_WAIT_MS = 30000, BACKUP_STALL_MS = 120000 };

/* The copy of the archive: a file without a name, whose space is given back when it is closed. That
 * takes the longer the larger it is, so the last job of all does it. */
struct backup_copy {
    struct store_job job;
    struct env_file *file; /* NULL before the copy is made. */
};

struct backup_call {
    struct desk_call call;
    struct store_job job;
    char *path;
    uint64_t index; /* Everything up to here must be in it. */
    uint64_t deadline_ms;
    struct backup_copy *copy;
    uint64_t offset;
    bool is_streamed; /* The records are sent instead of a copy. */
    const struct archive_ops *ops;
    struct archive_export *export;
    uint8_t *chunk;
    size_t chunk_size;
    struct error error;
};

static void begin_backup_chunk(struct backup_call *backup);

static void end_backup(struct backup_call *backup, enum err result)
{
    const char *text = backup->error.code != ERR_OK ? backup->error.text : err_text(result);

    desk_end(&backup->call, result, result == ERR_OK ? "" : text, bytes_of(NULL, 0));
}

static enum err read_chunk(
    struct store_job *job, const struct archive_ops *ops, struct archive *archive)
{
    struct backup_call *backup = LIST_ITEM(job, struct backup_call, job);

    (void)archive;
    if (backup->is_streamed) {
        return ops->export_read(backup->export, backup->chunk, BACKUP_CHUNK, &backup->chunk_size);
    }
    return env_file_read(
        backup->copy->file, backup->offset, backup->chunk, BACKUP_CHUNK, &backup->chunk_size);
}

static void on_chunk_read(struct store_job *job, enum err result)
{
    struct backup_call *backup = LIST_ITEM(job, struct backup_call, job);

    if (!desk_returned(&backup->call)) {
        return;
    }
    if (result != ERR_OK || backup->chunk_size == 0) {
        end_backup(backup, result);
        return;
    }
    backup->offset += backup->chunk_size;
    if (desk_reply(&backup->call, bytes_of(backup->chunk, backup->chunk_size))) {
        begin_backup_chunk(backup);
    }
}

static void begin_backup_chunk(struct backup_call *backup)
{
    uint64_t now_ms = env_now_ms(backup->call.desk->options.env);

    if (desk_is_stalled(&backup->call)) {
        /* An export delays the erasure of redacted data, and makes the archive grow. */
        if (backup->is_streamed && now_ms >= backup->deadline_ms) {
            error_set(&backup->error, ERR_TIMEOUT, "the client has stopped reading the backup");
            end_backup(backup, ERR_TIMEOUT);
        }
        return; /* Until advance(). */
    }
    backup->deadline_ms = now_ms + BACKUP_STALL_MS;
    backup->call.is_pending = true;
    backup->job = (struct store_job){.run = read_chunk, .on_done = on_chunk_read};
    store_submit(backup->call.desk->options.store, &backup->job, false);
}

static enum err copy_archive(
    struct store_job *job, const struct archive_ops *ops, struct archive *archive)
{
    struct backup_call *backup = LIST_ITEM(job, struct backup_call, job);
    const struct desk_options *options = &backup->call.desk->options;
    struct env *env = options->env;
    struct archive_stat stat = {0};
    enum err err = ops->stat(archive, &stat);
    enum err removed;

    if (err == ERR_OK) {
        err = env_path_check_room(env, options->dir, stat.used_bytes, &backup->error);
    }
    if (err != ERR_OK) {
        return err;
    }
    err = ops->backup(archive, backup->path, &backup->error);
    if (err == ERR_OK) {
        err = env_file_open(
            env, backup->path, ENV_FILE_READ_ONLY, &backup->copy->file, &backup->error);
    }
    removed = env_path_remove(env, backup->path);
    if (removed != ERR_OK && removed != ERR_NOT_FOUND) {
        trace(TRACE_WARNING, "service", "cannot remove %s: %s", backup->path, err_text(removed));
    }
    return err;
}

static enum err export_archive(
    struct store_job *job, const struct archive_ops *ops, struct archive *archive)
{
    struct backup_call *backup = LIST_ITEM(job, struct backup_call, job);

    backup->ops = ops;
    return ops->export_begin == NULL ? ERR_MALFORMED : ops->export_begin(archive, &backup->export);
}

static void on_archive_copied(struct store_job *job, enum err result)
{
    struct backup_call *backup = LIST_ITEM(job, struct backup_call, job);

    if (!desk_returned(&backup->call)) {
        return;
    }
    if (result != ERR_OK) {
        end_backup(backup, result);
        return;
    }
    begin_backup_chunk(backup);
}

/* What was acknowledged before the request is in the backup: wait for the archive. */
static void advance_backup(struct desk_call *call)
{
    struct backup_call *backup = LIST_ITEM(call, struct backup_call, call);
    const struct desk_options *options = &call->desk->options;

    if (backup->copy->file != NULL || backup->export != NULL) {
        begin_backup_chunk(backup);
    } else if (store_archived(options->store) >= backup->index) {
        call->is_pending = true;
        backup->job = (struct store_job){.run = backup->is_streamed ? export_archive : copy_archive,
            .on_done = on_archive_copied};
        store_submit(options->store, &backup->job, false);
    } else if (env_now_ms(options->env) >= backup->deadline_ms) {
        error_set(&backup->error, ERR_TIMEOUT,
            "timed out waiting for the archive to catch up with the log");
        end_backup(backup, ERR_TIMEOUT);
    } else {
        desk_poll(call->desk);
    }
}

static void begin_backup(struct desk_call *call, struct pack_reader *arguments)
{
    struct backup_call *backup = LIST_ITEM(call, struct backup_call, call);
    const struct desk_options *options = &call->desk->options;
    uint64_t number;

    backup->is_streamed = pack_read_array(arguments, 1) == 1 && pack_read_bool(arguments);
    if (pack_reader_end(arguments) != ERR_OK) {
        desk_end_err(call, ERR_MALFORMED);
        return;
    }
    env_random(options->env, &number, sizeof number);
    backup->chunk = malloc(BACKUP_CHUNK);
    backup->copy = calloc(1, sizeof *backup->copy);
    if (backup->chunk == NULL || backup->copy == NULL ||
        asprintf(&backup->path, "%s/backup-%016" PRIx64 ".tmp", options->dir, number) < 0) {
        backup->path = NULL;
        desk_end_err(call, ERR_NO_MEMORY);
        return;
    }
    backup->index = applied_index(call->desk);
    backup->deadline_ms = env_now_ms(options->env) + BACKUP_WAIT_MS;
    advance_backup(call);
}

static enum err close_copy(
    struct store_job *job, const struct archive_ops *ops, struct archive *archive)
{
    (void)ops;
    (void)archive;
    env_file_close(&LIST_ITEM(job, struct backup_copy, job)->file);
    return ERR_OK;
}

static void on_copy_closed(struct store_job *job, enum err result)
{
    (void)result;
    free(LIST_ITEM(job, struct backup_copy, job));
}

static void release_backup(struct desk_call *call)
{
    struct backup_call *backup = LIST_ITEM(call, struct backup_call, call);
    struct backup_copy *copy = backup->copy;

    /* A server that ends has no store to ask any more, and nobody who would wait. */
    if (copy != NULL && copy->file != NULL && !call->desk->is_stopped) {
        copy->job = (struct store_job){.run = close_copy, .on_done = on_copy_closed};
        store_submit(call->desk->options.store, &copy->job, false);
    } else {
        if (copy != NULL && copy->file != NULL) {
            env_file_close(&copy->file);
        }
        free(copy);
    }
    if (backup->export != NULL) {
        backup->ops->export_end(&backup->export);
    }
    free(backup->path);
    free(backup->chunk);
}

const struct call_ops desk_backup_ops = {.size = sizeof(struct backup_call),
    .begin = begin_backup,
    .advance = advance_backup,
    .release = release_backup};
