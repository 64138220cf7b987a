/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Declarations shared by the backup shipper's source files. While a task is busy, its worker owns
 * the task's fields, and `timeline` does not change.
 *
 * Owner    backup_shipper.c; only the files backup_shipper*.c include this.
 */
#ifndef SERVER_BACKUP_BACKUP_SHIPPER_IMPL_H
#define SERVER_BACKUP_BACKUP_SHIPPER_IMPL_H

#include "log/log_cursor.h"
#include "server/backup/backup_fence.h"
#include "server/backup/backup_shipper.h"
#include "server/record_writer.h"

#define BACKUP_PROBE_MS 15000

/* A worker with its own connection to the destination. */
struct backup_task {
    struct env_worker *worker;
    struct backup_store *store;
    struct env_job job;
    bool is_busy;
    enum err result;
    struct error error;   /* Set by the running job. */
    struct error failure; /* Loop thread: why the last attempt failed. */
    uint64_t next_ms;     /* The earliest time of the next attempt. */
    uint64_t backoff_ms;
};

/* The log is uploaded every few seconds in small segments. The entries also accumulate here, and
 * are finally uploaded as one large segment that supersedes the small ones. */
struct backup_log {
    struct backup_task task;
    struct replica_read read;
    struct log_cursor cursor;
    struct backup_name tip;    /* The timeline's newest object at the destination. */
    struct backup_name latest; /* The timeline's newest snapshot. */
    uint64_t stored;           /* The last entry in an uploaded segment. */
    uint64_t newest_timeline;
    uint64_t after_gap; /* Where the uploaded log ends, if a gap before that is being filled. */
    uint64_t skipped;   /* An entry after the last gap that could not be filled, or 0. */
    bool is_fenced;     /* A later timeline of this same cluster has closed this one. */
    bool lacks_base;    /* The destination has no snapshot to replay the retained log from. */
    struct backup_name segment;        /* The newest uploaded segment. */
    struct backup_name probed_segment; /* The same at the last probe. */
    struct backup_name probed_snapshot;
    uint64_t probe_ms;     /* When the next probe is due. */
    struct buffer entries; /* The entries of the large segment so far. */
    size_t sent;           /* Bytes of `entries` already uploaded. */
    uint64_t opened_ms;
    bool is_closing;         /* The upload covers all of `entries`. */
    bool has_timeline;       /* The timeline's object was uploaded. */
    struct backup_name name; /* The name of the current upload. */
    uint64_t first_ms;       /* The time of the upload's oldest new entry. */
    bool has_purge;          /* The upload has a new purge or redaction entry. */
    uint64_t erased;         /* The upload's last entry whose body was erased, or 0. */
    uint64_t covered;        /* The shipper's `snapshot_index` when this upload started. */
};

struct backup_snapshots {
    struct backup_task task;
    struct store_job copy;
    struct backup_name name; /* The name of the snapshot in `objects`. */
    struct buffer objects;   /* u32 size and bytes of each part, then of the snapshot object. */
    size_t offset;           /* Where the next object to upload starts in `objects`. */
    uint64_t position;       /* The number of the next object to upload. */
    uint64_t copied_ms;
    uint64_t progress_ms; /* When the upload last advanced, or the copy was made. */
    uint64_t progress;    /* `position` at that time. */
    bool wants_oldest;    /* The log waits for a copy of the oldest retained state. */
    bool is_oldest;       /* That is being copied. */
    uint64_t cleanup_ms;  /* When retention runs next. */
    uint64_t cleaned_ms;  /* When it last ended. */
    bool is_making_room;  /* It runs because uploads are refused. */
    uint64_t expected;    /* The entry that must be restorable before retention deletes anything. */
    uint64_t cutoff_ms;   /* Retention keeps every point since then. */
    bool is_intact;       /* The entry `expected` can be restored. */
    struct status_backup_gaps gaps; /* Before that entry. */
};

struct backup_shipper {
    struct backup_shipper_options options;
    struct seal_key *key;
    struct backup_owner owner;
    struct env_timer *timer;
    struct record_writer writer;
    struct beacon stop;
    uint64_t term; /* The Raft term of this leader; 0 on a follower. */
    struct backup_name timeline;
    bool has_lost_objects;       /* The destination must be listed again. */
    bool is_resumed;             /* The position at the destination is known. */
    uint64_t shipped;            /* The last uploaded entry. */
    uint64_t behind_ms;          /* Wall time of the oldest write not yet uploaded, or 0. */
    uint64_t snapshot_index;     /* The index of the newest uploaded snapshot, or 0. */
    struct backup_name snapshot; /* That snapshot. */
    uint64_t snapshot_wanted;    /* A snapshot at or after this entry is due. */
    /* The uploaded log is unusable without a snapshot at or after this entry. */
    uint64_t snapshot_needed;
    uint64_t unusable_ms;           /* Wall time since which the backup is unusable, or 0. */
    struct status_backup_gaps gaps; /* As of the last retention run. */
    struct backup_log log;
    struct backup_snapshots snapshots;
};

static inline bool backup_shipper_is_closed(const struct backup_shipper *shipper)
{
    return beacon_see(&shipper->stop) != 0;
}

/* The longest time for which a segment accumulates, and the interval between retention runs. */
static inline uint64_t backup_shipper_period_ms(const struct backup_shipper *shipper)
{
    const uint64_t hour_ms = UINT64_C(3600) * 1000;

    return shipper->options.settings.snapshot_ms < hour_ms ? shipper->options.settings.snapshot_ms
                                                           : hour_ms;
}

/* Run `run` on the task's worker. */
void backup_task_submit(
    struct backup_task *task, void (*run)(struct env_job *), void (*on_done)(struct env_job *));

/* End an attempt, log a change between success and failure, and back off after a failure. Returns
 * whether it succeeded and the shipper is still open. */
bool backup_task_finish(struct backup_shipper *shipper, struct backup_task *task, enum err result);

/* Check with a few requests that the destination still has the backup. The log task must be idle.
 */
void backup_probe_start(struct backup_shipper *shipper);

/* Start any work that is due. The task must be idle. */
void backup_log_step(struct backup_shipper *shipper, const struct replica_status *status);
void backup_snapshots_step(struct backup_shipper *shipper, const struct replica_status *status);

#endif
