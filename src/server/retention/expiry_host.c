/* SPDX-License-Identifier: Apache-2.0 */
#include "server/retention/expiry_host.h"

#include <sys/param.h>

#include "base/trace.h"
#include "base/try.h"

enum { FIRST_MS = 1000, TICK_MS = 10000, RETRY_MS = 600000, WARNING_TICKS = 12 };

static enum err examine(struct past_job *job, const struct past_log *log)
{
    struct expiry_host *host = LIST_ITEM(job, struct expiry_host, job);

    TRY(coverage_start_find(log, &host->start));
    TRY(log->ops->stat(log->archive, &host->archive));
    TRY(expiry_find(log->ops, log->archive, &host->bounds, &host->point));
    if (host->may_build && host->point.wanted > host->attempted) {
        host->draft_result = snapshot_writer_replay(&host->draft, log, host->point.wanted);
    } else {
        host->point.wanted = 0;
    }
    return ERR_OK;
}

/* Retention leaves only the rest of a group before the oldest snapshot. */
static bool has_unreadable_states(const struct expiry_host *host)
{
    struct replica_status status;

    replica_status(host->replica, &status);
    return host->start.is_truncated && host->start.index >= host->archive.index_next &&
           host->bounds.now_ms - MIN(host->start.time_ms, host->bounds.now_ms) <
               host->bounds.retention_ms &&
           !status.repair.lacks_history;
}

static void update_status(struct expiry_host *host)
{
    host->status = (struct status_history){.oldest_revision = host->start.revision,
        .oldest_ms = host->start.time_ms,
        .retention_ms = host->bounds.retention_ms,
        .retention_bytes = host->bounds.bytes_max,
        .has_unreadable_states = has_unreadable_states(host)};
    /* The log of a new or restored server is short too, but retention has not trimmed it. */
    host->status.is_cut_by_size =
        store_repair_state(host->store)->first > 1 &&
        expiry_is_cut_by_size(&host->bounds, host->archive.used_bytes, host->start.time_ms);
}

/* A draft may have data that was purged while it was built. */
static void store_draft(struct expiry_host *host)
{
    /* A part of a snapshot would only use up the reserve. The other half is for its bookkeeping,
     * the Raft snapshot and the cut. */
    if (host->draft_result == ERR_OK && host->draft.pieces.size > host->bounds.snapshot_room / 2) {
        host->draft_result = ERR_NO_SPACE;
    }
    if (host->draft_result != ERR_OK) {
        host->retry_ms = env_now_ms(host->env) + RETRY_MS;
        trace(TRACE_WARNING, "history",
            "cannot build the snapshot at entry %llu, so expired entries remain for now: %s",
            (unsigned long long)host->point.wanted, err_text(host->draft_result));
    } else if (host->draft.head.index == 0) {
        host->attempted = host->point.wanted;
    } else if (past_host_purges(host->past_read) == host->purges) {
        const uint64_t index = host->draft.head.index;

        /* If it ends before that entry, the next attempt would give the same snapshot. */
        if (snapshot_writer_host_take(host->snapshot_writer, &host->draft) &&
            index < host->point.wanted) {
            host->attempted = host->point.wanted;
        }
    }
}

/* Retention keeps the entries from the Raft snapshot on, which also has the data of its time. */
static void request_raft_snapshot(struct expiry_host *host)
{
    const uint64_t index = host->point.snapshot + 1;
    struct replica_status status;

    replica_status(host->replica, &status);
    replica_want_image(host->replica, index < status.applied_index ? index : status.applied_index);
}

static void on_examined(struct past_job *job, enum err result)
{
    struct expiry_host *host = LIST_ITEM(job, struct expiry_host, job);

    if (host->timer != NULL && result == ERR_OK) {
        update_status(host);
        if (host->point.wanted != 0) {
            store_draft(host);
        }
        if (host->point.snapshot != 0) {
            request_raft_snapshot(host);
        }
        if (host->start.is_truncated) {
            space_eraser_note_start(&host->eraser, host->archive.index_first, host->start.index);
        }
    }
    host->status.has_unreadable_states |= result == ERR_CORRUPT || result == ERR_IO;
    snapshot_writer_draft_deinit(&host->draft);
    if (host->timer != NULL) {
        env_timer_start(host->timer, host->status.oldest_revision == 0 ? FIRST_MS : TICK_MS, 0);
    }
}

/* A snapshot must not be replayed from one that may still have a purged value. */
static bool waits_for_purges(struct expiry_host *host)
{
    host->waits = snapshot_writer_host_is_redacted(host->snapshot_writer) ? 0 : host->waits + 1;
    if (host->waits == WARNING_TICKS) {
        trace(TRACE_WARNING, "history",
            "cannot check the snapshots for purged data, so expired entries may remain: "
            "run `reckon doctor`");
    }
    return host->waits > 0;
}

static void on_timer(void *data)
{
    struct expiry_host *host = data;
    struct replica_status status;

    replica_status(host->replica, &status);
    host->bounds = store_retention_bounds(host->store);
    host->purges = past_host_purges(host->past_read);
    host->may_build = !waits_for_purges(host) && host->bounds.snapshot_room > 0 &&
                      !status.is_installing &&
                      !(status.is_fetching_history && status.repair.lacks_history) &&
                      env_now_ms(host->env) >= host->retry_ms;
    host->job = (struct past_job){.name = "expiry", .run = examine, .on_done = on_examined};
    if (past_host_submit(host->past_read, &host->job) != ERR_OK) {
        env_timer_start(host->timer, TICK_MS, 0);
    }
}

enum err expiry_host_open(struct expiry_host *host)
{
    host->eraser = (struct space_eraser){.env = host->env, .store = host->store};
    TRY(space_eraser_open(&host->eraser));
    TRY(env_timer_create(host->env, on_timer, host, &host->timer));
    env_timer_start(host->timer, 0, 0);
    return ERR_OK;
}

void expiry_host_close(struct expiry_host *host)
{
    env_timer_destroy(&host->timer);
    space_eraser_close(&host->eraser);
}

void expiry_host_deinit(struct expiry_host *host)
{
    snapshot_writer_draft_deinit(&host->draft);
}
