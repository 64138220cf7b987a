/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Shipping snapshots, and retention at the destination.
 *
 * A snapshot is the archive's Raft snapshot. It is copied into memory first, because the next one
 * may replace it before a slow upload ends.
 */
#include "server/backup/backup_shipper_impl.h"

#include <inttypes.h>

#include "base/auto.h"
#include "base/crash/activity.h"
#include "base/memory_budget.h"
#include "base/trace.h"
#include "base/try.h"
#include "log/retention/running_time.h"
#include "security/pki.h"
#include "server/backup/backup_hashes.h"
#include "server/backup/backup_image.h"

enum {
    /* The retry delay for retention after a persistent error, such as a missing permission. */
    CLEANUP_RETRY_MS = 60000,
    /* How long a snapshot upload waits for the log upload to reach its index. A snapshot ahead of
     * the log would look like a gap in the backup. */
    LOG_WAIT_MS = 3000
};

static struct backup_shipper *shipper_of(struct env_job *job)
{
    return LIST_ITEM(job, struct backup_shipper, snapshots.task.job);
}

/* -- Copying ----------------------------------------------------------------------------------- */

static enum err add_object(
    struct backup_shipper *shipper, const struct backup_name *name, struct bytes content)
{
    struct buffer *objects = &shipper->snapshots.objects;
    size_t start = objects->size;
    uint8_t size[4] = {0};

    TRY(buffer_append(objects, size, sizeof size));
    TRY(backup_object_encode(shipper->key, name, content, objects));
    bytes_put_u32(objects->base + start, (uint32_t)(objects->size - start - sizeof size));
    return ERR_OK;
}

static enum err on_part_encoded(void *data, struct bytes content)
{
    struct backup_shipper *shipper = data;
    const uint64_t position = shipper->snapshots.name.number++;
    const struct backup_name part = backup_name_part(&shipper->snapshots.name, position);

    return backup_shipper_is_closed(shipper) ? ERR_SHUTDOWN : add_object(shipper, &part, content);
}

static enum err add_parts(struct backup_shipper *shipper, const struct archive_ops *ops,
    struct archive *archive, const struct archive_image *image)
{
    AUTO(buffer_deinit) struct buffer piece = {.size_max = BACKUP_PIECE_SIZE + ARCHIVE_IMAGE_CHUNK};
    enum err err = ERR_OK;

    for (uint64_t offset = 0; err == ERR_OK && offset < image->size;) {
        size_t before = piece.size;

        if (backup_shipper_is_closed(shipper)) {
            return ERR_SHUTDOWN;
        }
        TRY(ops->image_read(archive, image->index, offset, &piece));
        if (piece.size == before) {
            return ERR_CORRUPT;
        }
        offset += piece.size - before;
        if (piece.size >= BACKUP_PIECE_SIZE || offset >= image->size) {
            err = on_part_encoded(shipper, buffer_bytes(&piece));
            buffer_clear(&piece);
        }
    }
    return err;
}

struct hash_parts {
    struct backup_shipper *shipper;
    uint64_t position;
    struct memory_account account;
};

static enum err interrupt(struct memory_account *account)
{
    return backup_shipper_is_closed(LIST_ITEM(account, struct hash_parts, account)->shipper)
               ? ERR_SHUTDOWN
               : ERR_OK;
}

static enum err on_hashes_encoded(void *data, struct bytes content)
{
    struct hash_parts *parts = data;
    struct backup_name name = backup_name_part(&parts->shipper->snapshots.name, parts->position++);

    return add_object(parts->shipper, &name, content);
}

/* A snapshot without hashes is better than none. */
static void add_hashes(
    struct backup_shipper *shipper, const struct archive_ops *ops, struct archive *archive)
{
    AUTO(past_cache_deinit) struct past_cache cache = {0};
    struct backup_snapshots *snapshots = &shipper->snapshots;
    const struct past_log log = {
        .ops = ops, .archive = archive, .last_index = snapshots->name.index, .cache = &cache};
    struct hash_parts parts = {.shipper = shipper,
        .position = snapshots->name.number,
        .account = {.interrupt = interrupt, .is_exempt = true}};
    size_t size = snapshots->objects.size;
    enum err err;

    memory_account_enter(&parts.account);
    err = backup_hashes_encode(&log, on_hashes_encoded, &parts);
    memory_account_leave();
    memory_account_release(&parts.account);
    if (err != ERR_OK) {
        snapshots->objects.size = size;
        trace(TRACE_WARNING, "backup",
            "cannot add the Merkle hashes to the snapshot at entry %" PRIu64 ": %s", log.last_index,
            err_text(err));
    }
}

static enum err add_snapshot(struct backup_shipper *shipper, struct backup_snapshot *snapshot)
{
    AUTO(pki_secret_deinit) struct buffer files = {.size_max = BACKUP_FILES * DATA_FILE_SIZE_MAX};
    AUTO(pki_secret_deinit) struct buffer content = {.size_max = BACKUP_OBJECT_MAX};
    enum err err;

    if (buffer_reserve(&files, files.size_max) == NULL) {
        return ERR_NO_MEMORY;
    }
    for (size_t i = 0; i < BACKUP_FILES; i++) {
        bool is_optional = backup_files[i] != DATA_FILE_AUTHORITY_CERTIFICATE &&
                           backup_files[i] != DATA_FILE_AUTHORITY_KEY;
        size_t start = files.size;
        struct error error = {0};

        err = data_dir_read(
            shipper->options.env, shipper->options.dir, backup_files[i], &files, &error);
        if (err != ERR_OK && (err != ERR_NOT_FOUND || !is_optional)) {
            shipper->snapshots.task.error = error;
            return err;
        }
        snapshot->files[i] = bytes_of(files.base + start, files.size - start);
    }
    TRY(backup_snapshot_encode(snapshot, &content));
    return add_object(shipper, &shipper->snapshots.name, buffer_bytes(&content));
}

static enum err copy(struct store_job *job, const struct archive_ops *ops, struct archive *archive)
{
    AUTO(buffer_deinit) struct buffer configuration = {.size_max = ARCHIVE_CONFIGURATION_MAX};
    struct backup_shipper *shipper = LIST_ITEM(job, struct backup_shipper, snapshots.copy);
    struct backup_snapshot snapshot = {0};
    uint64_t time_ms = env_wall_ms(shipper->options.env);
    AUTO(view_release) struct view *oldest = NULL;
    AUTO(activity_end) struct activity activity;

    if (!activity_begin_job(&activity, "backup-snapshot")) {
        return ERR_UNAVAILABLE;
    }
    TRY(ops->image_get(archive, &snapshot.image, &configuration));
    if (shipper->snapshots.is_oldest) {
        TRY(backup_image_read_oldest(&(struct past_log){.ops = ops, .archive = archive},
            &snapshot.image, &time_ms, &oldest));
    }
    snapshot.configuration = buffer_bytes(&configuration);
    shipper->snapshots.name = (struct backup_name){.kind = BACKUP_SNAPSHOT,
        .timeline = shipper->timeline.timeline,
        .index = snapshot.image.index,
        .revision = snapshot.image.revision_next - 1,
        .time_ms = time_ms,
        .link = backup_link(&snapshot.image.chain)};
    TRY(oldest != NULL ? backup_image_encode(oldest, on_part_encoded, shipper, &snapshot.image.size)
                       : add_parts(shipper, ops, archive, &snapshot.image));
    add_hashes(shipper, ops, archive);
    return backup_shipper_is_closed(shipper) ? ERR_SHUTDOWN : add_snapshot(shipper, &snapshot);
}

static void on_copied(struct store_job *job, enum err result)
{
    struct backup_shipper *shipper = LIST_ITEM(job, struct backup_shipper, snapshots.copy);
    struct backup_snapshots *snapshots = &shipper->snapshots;

    snapshots->task.is_busy = false;
    snapshots->offset = 0;
    snapshots->position = 0;
    snapshots->progress = 0;
    snapshots->copied_ms = snapshots->progress_ms = env_now_ms(shipper->options.env);
    if (shipper->log.task.failure.code == ERR_OK) {
        shipper->log.task.next_ms = 0;
    }
    if (result != ERR_OK) {
        buffer_deinit(&snapshots->objects);
    }
    if (snapshots->is_oldest) {
        snapshots->wants_oldest = false;
        snapshots->task.error = (struct error){0};
        if (result == ERR_OK) { /* Otherwise the log continues from the present. */
            shipper->shipped = shipper->log.stored = snapshots->name.index;
            log_cursor_deinit(&shipper->log.cursor);
            log_cursor_init(&shipper->log.cursor, shipper->options.store, shipper->shipped + 1);
        }
    } else if (result != ERR_OK && result != ERR_GONE) { /* ERR_GONE: a newer snapshot exists. */
        (void)backup_task_finish(shipper, &snapshots->task, result);
    }
}

/* -- Uploading --------------------------------------------------------------------------------- */

/* After a failure, the next attempt continues with the same part. */
static void upload(struct env_job *job)
{
    struct backup_snapshots *snapshots = &shipper_of(job)->snapshots;
    struct backup_task *task = &snapshots->task;

    task->result = backup_fence_check(task->store, snapshots->name.timeline, &task->error);
    while (task->result == ERR_OK && snapshots->offset < snapshots->objects.size) {
        const uint8_t *at = snapshots->objects.base + snapshots->offset;
        struct bytes object = bytes_of(at + 4, bytes_get_u32(at));
        struct backup_name part = backup_name_part(&snapshots->name, snapshots->position);
        bool is_last = snapshots->offset + 4 + object.size == snapshots->objects.size;
        char text[BACKUP_NAME_SIZE];

        backup_name_write(is_last ? &snapshots->name : &part, text);
        task->result = task->store->ops->put(task->store, text, object, &task->error);
        if (task->result == ERR_OK) {
            snapshots->offset += 4 + object.size;
            snapshots->position++;
        }
    }
}

static void on_uploaded(struct env_job *job)
{
    struct backup_shipper *shipper = shipper_of(job);
    struct backup_snapshots *snapshots = &shipper->snapshots;

    if (snapshots->position != snapshots->progress) {
        snapshots->progress = snapshots->position;
        snapshots->progress_ms = env_now_ms(shipper->options.env);
    }
    if (backup_task_finish(shipper, &snapshots->task, snapshots->task.result)) {
        trace(TRACE_INFO, "backup", "uploaded a snapshot at entry %" PRIu64 " (%zu bytes)",
            snapshots->name.index, snapshots->objects.size);
        if (snapshots->name.index >= shipper->snapshot_index) {
            shipper->snapshot_index = snapshots->name.index;
            shipper->snapshot = snapshots->name;
        }
        buffer_deinit(&snapshots->objects);
    }
}

/* -- Retention --------------------------------------------------------------------------------- */

/* The parts of an unfinished upload look like leftovers if a snapshot is dated later. */
static enum err on_name_expired(void *data, const char *text)
{
    struct backup_snapshots *snapshots = data;
    struct backup_task *task = &snapshots->task;
    struct backup_name name;

    if (snapshots->objects.size > 0 && backup_name_parse(bytes_of_string(text), &name) == ERR_OK &&
        name.kind == BACKUP_PART && name.index == snapshots->name.index &&
        name.time_ms == snapshots->name.time_ms) {
        return ERR_OK;
    }
    return task->store->ops->remove(task->store, text, &task->error);
}

static enum err load_history(
    struct backup_shipper *shipper, struct backup_catalog *catalog, struct backup_history *history)
{
    struct backup_task *task = &shipper->snapshots.task;
    uint64_t timeline = shipper->timeline.timeline;

    TRY(backup_catalog_claim(catalog, task->store, &shipper->owner, &task->error));
    TRY(backup_fence_check(task->store, timeline, &task->error));
    return backup_history_init(history, catalog, timeline);
}

static bool has_snapshot_at(const struct backup_catalog *catalog, const struct backup_name *part)
{
    for (size_t i = 0; i < catalog->count; i++) {
        const struct backup_name *name = &catalog->names[i];

        if (name->kind == BACKUP_SNAPSHOT && name->timeline == part->timeline &&
            name->index == part->index) {
            return true;
        }
    }
    return false;
}

/* Delete the parts of uploads that this or an earlier leader has given up. Retention would wait for
 * a later snapshot. A redaction's unfinished copy has the index of an existing snapshot. */
static enum err remove_unfinished(
    struct backup_snapshots *snapshots, const struct backup_catalog *catalog, uint64_t timeline)
{
    char text[BACKUP_NAME_SIZE];

    for (size_t i = 0; i < catalog->count; i++) {
        const struct backup_name *name = &catalog->names[i];

        if (name->kind == BACKUP_PART && name->timeline == timeline &&
            !has_snapshot_at(catalog, name)) {
            backup_name_write(name, text);
            TRY(on_name_expired(snapshots, text));
        }
    }
    return ERR_OK;
}

/* The log upload may still fill a gap that it has not passed. */
static void find_gaps(struct backup_snapshots *snapshots, const struct backup_history *history)
{
    struct backup_range range = {0};
    struct backup_name end = {0};

    snapshots->gaps = (struct status_backup_gaps){0};
    while (backup_history_next(history, &range) && range.base.index <= snapshots->expected) {
        if (end.index != 0 && range.base.time_ms > snapshots->cutoff_ms) {
            snapshots->gaps = (struct status_backup_gaps){.count = snapshots->gaps.count + 1,
                .first_revision = end.revision + 1,
                .last_revision = range.base.revision,
                .from_ms = end.time_ms,
                .to_ms = range.base.time_ms};
        }
        end = range.end;
    }
}

/* Nothing that a restore can use is deleted unless the newest entry can be restored. */
static void clean_up(struct env_job *job)
{
    AUTO(backup_catalog_deinit) struct backup_catalog catalog = {0};
    AUTO(backup_history_deinit) struct backup_history history = {0};
    struct backup_shipper *shipper = shipper_of(job);
    struct backup_snapshots *snapshots = &shipper->snapshots;
    struct backup_task *task = &snapshots->task;
    uint64_t timeline = shipper->timeline.timeline;
    uint64_t now_ms = env_wall_ms(shipper->options.env);
    struct backup_range range;
    enum err err = load_history(shipper, &catalog, &history);

    if (err == ERR_OK && snapshots->is_making_room) {
        err = remove_unfinished(snapshots, &catalog, timeline);
    }
    snapshots->is_intact =
        err == ERR_OK && backup_history_find(&history, NULL, &range) &&
        range.end.index >= snapshots->expected &&
        backup_catalog_has_parts(&catalog, backup_history_snapshot(&history, NULL));
    if (snapshots->is_intact) {
        find_gaps(snapshots, &history);
        err = backup_catalog_expire(
            &catalog, timeline, snapshots->cutoff_ms, now_ms, on_name_expired, snapshots);
    }
    task->result = err;
}

static void on_cleaned_up(struct env_job *job)
{
    struct backup_shipper *shipper = shipper_of(job);
    struct backup_snapshots *snapshots = &shipper->snapshots;
    enum err result = snapshots->task.result;
    uint64_t delay_ms = backup_shipper_period_ms(shipper);

    if (result != ERR_OK && delay_ms > CLEANUP_RETRY_MS) {
        delay_ms = result == ERR_UNAVAILABLE ? 0 : CLEANUP_RETRY_MS;
    }
    snapshots->cleaned_ms = env_now_ms(shipper->options.env);
    snapshots->cleanup_ms = snapshots->cleaned_ms + delay_ms;
    shipper->gaps = snapshots->gaps;
    if (backup_task_finish(shipper, &snapshots->task, result) && !snapshots->is_intact) {
        trace(TRACE_ERROR, "backup", "objects are missing from %s; uploading them again",
            snapshots->task.store->options.url);
        shipper->has_lost_objects = true;
    }
}

static void set_cutoff(struct backup_shipper *shipper)
{
    struct env *env = shipper->options.env;

    shipper->snapshots.cutoff_ms = running_time_cutoff(shipper->options.clock, env_now_ms(env),
        env_wall_ms(env), shipper->options.settings.retention_ms);
}

/* -- Making room ------------------------------------------------------------------------------- */

/* S3 has no status for a full bucket, so every refusal counts. */
static bool is_refused(const struct backup_task *task)
{
    return task->failure.code != ERR_OK && task->failure.code != ERR_UNAVAILABLE;
}

static bool is_room_wanted(const struct backup_shipper *shipper)
{
    const uint64_t period_ms = backup_shipper_period_ms(shipper);

    return (is_refused(&shipper->log.task) || is_refused(&shipper->snapshots.task)) &&
           env_now_ms(shipper->options.env) - shipper->snapshots.cleaned_ms >=
               (period_ms < CLEANUP_RETRY_MS ? period_ms : CLEANUP_RETRY_MS);
}

/* The failure of the upload stays until one succeeds. */
static void on_room_made(struct env_job *job)
{
    struct backup_shipper *shipper = shipper_of(job);
    struct backup_snapshots *snapshots = &shipper->snapshots;

    if (snapshots->task.result != ERR_OK && !backup_shipper_is_closed(shipper)) {
        trace(TRACE_WARNING, "backup", "cannot apply retention: %s", snapshots->task.error.text);
    }
    snapshots->is_making_room = false;
    snapshots->task.is_busy = false;
    snapshots->task.error = (struct error){0};
    snapshots->cleaned_ms = env_now_ms(shipper->options.env);
}

/* Retention normally waits for a snapshot that is due, which may itself wait for room. A copy that
 * is stuck is given up, because the state may have become smaller since. */
static void start_making_room(struct backup_shipper *shipper, uint64_t applied)
{
    struct backup_snapshots *snapshots = &shipper->snapshots;

    if (snapshots->objects.size > 0 && !snapshots->is_oldest && is_refused(&snapshots->task) &&
        env_now_ms(shipper->options.env) - snapshots->progress_ms >=
            backup_shipper_period_ms(shipper)) {
        buffer_deinit(&snapshots->objects);
        shipper->snapshot_wanted = applied;
    }
    snapshots->is_making_room = true;
    /* After a gap in the log, only the newest snapshot itself can be restored. */
    snapshots->expected = shipper->snapshot_needed > shipper->snapshot_index
                              ? shipper->snapshot_index
                              : shipper->shipped;
    set_cutoff(shipper);
    backup_task_submit(&snapshots->task, clean_up, on_room_made);
}

/* -- Scheduling -------------------------------------------------------------------------------- */

static void start_copy(struct backup_shipper *shipper)
{
    struct backup_snapshots *snapshots = &shipper->snapshots;

    snapshots->task.is_busy = true;
    snapshots->is_oldest = snapshots->wants_oldest;
    snapshots->copy = (struct store_job){.run = copy, .on_done = on_copied};
    buffer_init(&snapshots->objects, SIZE_MAX / 2);
    store_study(shipper->options.store, &snapshots->copy);
}

void backup_snapshots_step(struct backup_shipper *shipper, const struct replica_status *status)
{
    struct backup_snapshots *snapshots = &shipper->snapshots;
    struct env *env = shipper->options.env;
    const struct backup_settings *settings = &shipper->options.settings;
    uint64_t wall_ms = env_wall_ms(env);
    /* The last snapshot may be from a time when the clock was ahead. */
    bool is_due = shipper->snapshot_index == 0 ||
                  wall_ms >= shipper->snapshot.time_ms + settings->snapshot_ms ||
                  wall_ms + settings->snapshot_ms <= shipper->snapshot.time_ms;

    /* Request the periodic snapshot. If a retention run is due too, let it go first, unless the
     * last attempt failed or there is no snapshot yet. */
    if (is_due && shipper->snapshot_wanted <= shipper->snapshot_index &&
        (shipper->snapshot_index == 0 || env_now_ms(env) < snapshots->cleanup_ms ||
            snapshots->task.failure.code != ERR_OK)) {
        shipper->snapshot_wanted = status->applied_index;
    }
    /* A retention run finds the gap, once the backup has the log and a snapshot after it. */
    if (shipper->log.skipped != 0 && shipper->shipped >= shipper->log.skipped &&
        shipper->shipped >= shipper->snapshot_index &&
        shipper->snapshot_needed <= shipper->snapshot_index) {
        shipper->log.skipped = snapshots->cleanup_ms = 0;
    }
    if (is_room_wanted(shipper)) {
        start_making_room(shipper, status->applied_index);
    } else if (snapshots->objects.size > 0) {
        if (shipper->shipped >= snapshots->name.index ||
            env_now_ms(env) - snapshots->copied_ms >= LOG_WAIT_MS) {
            backup_task_submit(&snapshots->task, upload, on_uploaded);
        }
    } else if (!snapshots->wants_oldest && shipper->snapshot_wanted <= shipper->snapshot_index) {
        if (env_now_ms(env) >= snapshots->cleanup_ms) {
            snapshots->expected = shipper->shipped;
            set_cutoff(shipper);
            backup_task_submit(&snapshots->task, clean_up, on_cleaned_up);
        }
    } else if (!snapshots->wants_oldest && status->image_index < shipper->snapshot_wanted) {
        replica_want_image(shipper->options.replica, shipper->snapshot_wanted);
    } else {
        start_copy(shipper);
    }
}
