/* SPDX-License-Identifier: Apache-2.0 */
#include "server/backup/backup_shipper.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/auto.h"
#include "base/trace.h"
#include "base/try.h"
#include "history/audit/audit_event.h"
#include "log/retention/backup_hold.h"
#include "server/backup/backup_destination.h"
#include "server/backup/backup_shipper_impl.h"

#define LAG_NAME "current"

enum {
    TICK_MS = 200,
    RETRIES = 4,
    LAG_MS = 10000,     /* A larger lag is recorded in the state for the next leader. */
    LAG_STEP_MS = 60000 /* The record is updated when the backup has advanced this much. */
};

static bool is_ready(const struct backup_shipper *shipper, const struct backup_task *task)
{
    return !task->is_busy && env_now_ms(shipper->options.env) >= task->next_ms;
}

static void reset_task(struct backup_task *task)
{
    task->failure = (struct error){0};
    task->next_ms = task->backoff_ms = 0;
}

/* Forget the upload progress, because another leader may have written to the destination
 * meanwhile. */
static void reset(struct backup_shipper *shipper, uint64_t term, const struct backup_name *timeline)
{
    shipper->term = term;
    shipper->timeline = *timeline;
    shipper->is_resumed = shipper->has_lost_objects = shipper->snapshots.wants_oldest = false;
    shipper->shipped = shipper->behind_ms = 0;
    shipper->snapshot_index = shipper->snapshot_wanted = shipper->snapshot_needed = 0;
    shipper->unusable_ms = 0;
    shipper->snapshots.cleanup_ms = 0;
    buffer_deinit(&shipper->snapshots.objects);
    reset_task(&shipper->log.task);
    reset_task(&shipper->snapshots.task);
}

/* The wall time of the oldest write that cannot be restored; 0: there is none. */
static uint64_t behind_since_ms(const struct backup_shipper *shipper)
{
    return shipper->unusable_ms != 0 &&
                   (shipper->behind_ms == 0 || shipper->unusable_ms < shipper->behind_ms)
               ? shipper->unusable_ms
               : shipper->behind_ms;
}

/* Zeros if `record` is NULL, or not the lag of the current timeline. */
static struct backup_lag read_lag(const struct backup_shipper *shipper, const struct object *record)
{
    struct backup_lag lag;

    return record != NULL && backup_lag_decode(object_body(record), &lag) == ERR_OK &&
                   lag.timeline == shipper->timeline.timeline
               ? lag
               : (struct backup_lag){0};
}

/* Any server may become the leader that has to ship the entries. Without a recorded lag, a follower
 * keeps nothing for the backup, which is then at most LAG_MS behind. */
static void hold_retention(
    const struct backup_shipper *shipper, const struct replica_status *status)
{
    const struct object *record = record_writer_find(&shipper->writer, AUDIT_BACKUP_LAGS, LAG_NAME);
    struct store *store = shipper->options.store;

    if (shipper->is_resumed) {
        store_hold_for_backup(store, shipper->shipped + 1);
    } else if (record != NULL || status->role == REPLICA_LEADER || status->leader_id == 0) {
        store_hold_for_backup(store, read_lag(shipper, record).shipped + 1);
    } else {
        store_hold_for_backup(store, 0);
    }
}

/* Keep the backup's lag in the replicated state, so that followers keep the entries, and a new
 * leader knows it even if the destination is unreachable. */
static void share_lag(struct backup_shipper *shipper)
{
    AUTO(buffer_deinit) struct buffer body = {.size_max = BACKUP_NAME_SIZE};
    const struct object *record = record_writer_find(&shipper->writer, AUDIT_BACKUP_LAGS, LAG_NAME);
    const struct backup_lag stored = read_lag(shipper, record);
    struct backup_lag lag = {.timeline = shipper->timeline.timeline,
        .shipped = shipper->is_resumed ? shipper->shipped : stored.shipped};
    bool is_lagging, has_changed;

    if (!shipper->is_resumed && stored.since_ms != 0 && stored.since_ms < shipper->behind_ms) {
        shipper->behind_ms = shipper->unusable_ms = stored.since_ms;
    }
    lag.since_ms = behind_since_ms(shipper);
    is_lagging =
        lag.since_ms != 0 && (shipper->log.task.failure.code != ERR_OK ||
                                 lag.since_ms + LAG_MS < env_wall_ms(shipper->options.env));
    has_changed = lag.since_ms < stored.since_ms || lag.since_ms > stored.since_ms + LAG_STEP_MS ||
                  lag.shipped < stored.shipped;
    if (shipper->writer.is_busy) {
        return;
    }
    if (!is_lagging && record != NULL && shipper->is_resumed) {
        record_writer_delete(&shipper->writer, record);
    } else if (is_lagging && has_changed && backup_lag_encode(&lag, &body) == ERR_OK) {
        record_writer_put(&shipper->writer, AUDIT_BACKUP_LAGS, LAG_NAME, buffer_bytes(&body));
    }
}

static void on_timer_expired(void *data)
{
    struct backup_shipper *shipper = data;
    const struct backup_name timeline = backup_shipper_timeline(shipper->options.machine);
    struct replica_status status;
    uint64_t term;

    replica_status(shipper->options.replica, &status);
    term = status.role == REPLICA_LEADER ? status.term : 0;
    if (term != shipper->term || shipper->has_lost_objects ||
        timeline.timeline != shipper->timeline.timeline) {
        if (shipper->log.task.is_busy || shipper->snapshots.task.is_busy) {
            return;
        }
        reset(shipper, term, &timeline);
    }
    hold_retention(shipper, &status);
    if (term == 0) {
        return;
    }
    if (shipper->behind_ms == 0 && status.applied_index > shipper->shipped) {
        shipper->behind_ms = env_wall_ms(shipper->options.env);
    }
    if (shipper->snapshot_needed <= shipper->snapshot_index && shipper->snapshot_index != 0) {
        shipper->unusable_ms = 0;
    } else if (shipper->unusable_ms == 0) {
        shipper->unusable_ms = env_wall_ms(shipper->options.env);
    }
    share_lag(shipper);
    if (is_ready(shipper, &shipper->log.task)) {
        backup_log_step(shipper, &status);
    }
    if (shipper->is_resumed && is_ready(shipper, &shipper->snapshots.task)) {
        backup_snapshots_step(shipper, &status);
    }
}

static enum err open_task(
    struct backup_shipper *shipper, struct backup_task *task, const char *name, struct error *error)
{
    struct backup_store_options options = shipper->options.settings.store;

    options.retries = RETRIES;
    TRY(backup_store_open(shipper->options.env, &options, &shipper->stop, &task->store, error));
    return env_worker_create(shipper->options.env, name, &task->worker);
}

static enum err prepare(struct backup_shipper *shipper, struct error *error)
{
    const struct backup_shipper_options *options = &shipper->options;

    TRY(backup_key_derive(buffer_bytes(&options->authority->key), &shipper->key, error));
    memcpy(shipper->owner.cluster_id, options->authority->cluster_id,
        sizeof shipper->owner.cluster_id);
    memcpy(shipper->owner.key_id, seal_key_id(shipper->key), sizeof shipper->owner.key_id);
    buffer_init(&shipper->log.entries, BACKUP_OBJECT_MAX);
    TRY(open_task(shipper, &shipper->log.task, "backup-log", error));
    TRY(open_task(shipper, &shipper->snapshots.task, "backup-snapshot", error));
    TRY(record_writer_init(&shipper->writer, options->env, options->replica, options->machine));
    return env_timer_create(options->env, on_timer_expired, shipper, &shipper->timer);
}

enum err backup_shipper_create(const struct backup_shipper_options *options,
    struct backup_shipper **out_shipper, struct error *error)
{
    struct backup_shipper *shipper = calloc(1, sizeof *shipper);
    struct error failure = {0};
    enum err err = ERR_NO_MEMORY;

    if (shipper != NULL) {
        shipper->options = *options;
        err = prepare(shipper, &failure);
    }
    if (err != ERR_OK) {
        backup_shipper_destroy(&shipper);
        return error_set(
            error, err, "--backup-to: %s", failure.code != ERR_OK ? failure.text : err_text(err));
    }
    trace(TRACE_INFO, "backup",
        "the backup is encrypted and cannot be restored without its key: keep the output of "
        "\"reckon backup key\" outside the cluster");
    if (backup_destination_save(options->env, options->dir, &options->settings.store, &failure) !=
        ERR_OK) {
        trace(TRACE_WARNING, "backup", "reckon redact will need --backup-to: %s", failure.text);
    }
    env_timer_start(shipper->timer, 0, TICK_MS);
    *out_shipper = shipper;
    return ERR_OK;
}

struct status_backup backup_shipper_status(const struct backup_shipper *shipper)
{
    struct status_backup status = {0};
    const struct error *failure;
    uint64_t now_ms, since_ms;

    if (shipper == NULL || shipper->term == 0) {
        status.state = shipper == NULL ? STATUS_BACKUP_NONE : STATUS_BACKUP_STANDBY;
        return status;
    }
    failure = shipper->log.task.failure.code != ERR_OK ? &shipper->log.task.failure
                                                       : &shipper->snapshots.task.failure;
    now_ms = env_wall_ms(shipper->options.env);
    since_ms = behind_since_ms(shipper);
    if (failure->code != ERR_OK) {
        status.state = STATUS_BACKUP_FAILING;
    } else if (shipper->unusable_ms != 0 || shipper->has_lost_objects) {
        status.state = STATUS_BACKUP_STARTING;
    } else {
        status.state = STATUS_BACKUP_OK;
    }
    status.index = shipper->unusable_ms == 0 ? shipper->shipped : 0;
    status.age_ms = since_ms != 0 && now_ms > since_ms ? now_ms - since_ms : 0;
    status.gaps = shipper->gaps;
    snprintf(status.error, sizeof status.error, "%s", failure->text);
    return status;
}

void backup_shipper_close(struct backup_shipper *shipper)
{
    if (shipper != NULL && shipper->timer != NULL) {
        beacon_show(&shipper->stop, 1);
        env_timer_stop(shipper->timer);
    }
}

void backup_shipper_destroy(struct backup_shipper **pointer)
{
    struct backup_shipper *shipper = *pointer;

    *pointer = NULL;
    if (shipper == NULL) {
        return;
    }
    backup_shipper_close(shipper);
    env_worker_destroy(&shipper->log.task.worker);
    env_worker_destroy(&shipper->snapshots.task.worker);
    backup_store_close(&shipper->log.task.store);
    backup_store_close(&shipper->snapshots.task.store);
    log_cursor_deinit(&shipper->log.cursor);
    buffer_deinit(&shipper->log.entries);
    buffer_deinit(&shipper->snapshots.objects);
    record_writer_deinit(&shipper->writer);
    env_timer_destroy(&shipper->timer);
    seal_key_destroy(&shipper->key);
    free(shipper);
}
