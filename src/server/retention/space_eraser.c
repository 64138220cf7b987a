/* SPDX-License-Identifier: Apache-2.0 */
#include "server/retention/space_eraser.h"

#include "base/auto.h"
#include "base/crash/activity.h"
#include "base/trace.h"
#include "log/store_scrub.h"

enum {
    STEP_MS = 100,
    FULL_MS = 10000,
    WINDOW_MS = 3600000,
    QUIET_BYTES_PER_MS = 1, /* About 82 MiB a day. */
    PAUSE_FACTOR = 100,
    PAUSE_MAX_MS = 7 * 24 * 3600000,
    RETRY_MS = 3600000
};

static enum err erase_some(
    struct store_job *job, const struct archive_ops *ops, struct archive *archive)
{
    struct space_eraser *eraser = LIST_ITEM(job, struct space_eraser, job);
    AUTO(activity_end) struct activity activity;

    return activity_begin_job(&activity, "erasure") ? ops->erase(archive, &eraser->erasure)
                                                    : ERR_UNAVAILABLE;
}

static void on_erased(struct store_job *job, enum err result)
{
    struct space_eraser *eraser = LIST_ITEM(job, struct space_eraser, job);
    const uint64_t now_ms = env_now_ms(eraser->env);

    if (eraser->timer == NULL) {
        return;
    }
    if (result == ERR_BUSY || (result == ERR_OK && !eraser->erasure.is_done)) {
        env_timer_start(eraser->timer, STEP_MS, 0);
        return;
    }
    eraser->phase = SPACE_ERASER_IDLE;
    if (result == ERR_OK) {
        const uint64_t pause_ms = PAUSE_FACTOR * (now_ms - eraser->begun_ms);

        eraser->next_ms = now_ms + (pause_ms < PAUSE_MAX_MS ? pause_ms : PAUSE_MAX_MS);
        trace(TRACE_INFO, "store", "overwrote the data of expired entries");
    } else {
        eraser->first = 0;
        eraser->next_ms = now_ms + RETRY_MS;
        trace(TRACE_WARNING, "store", "cannot overwrite the data of expired entries yet: %s",
            err_text(result));
    }
}

/* The journal comes first, because the archive may take over its files. */
static void on_timer(void *data)
{
    struct space_eraser *eraser = data;

    if (store_is_full(eraser->store)) { /* Both phases would use up the disk reserve. */
        env_timer_start(eraser->timer, FULL_MS, 0);
        return;
    }
    if (eraser->phase == SPACE_ERASER_JOURNAL && !store_scrub_step(eraser->store)) {
        env_timer_start(eraser->timer, STEP_MS, 0);
        return;
    }
    eraser->phase = SPACE_ERASER_ARCHIVE;
    eraser->job = (struct store_job){.run = erase_some, .on_done = on_erased};
    store_submit(eraser->store, &eraser->job, true);
}

enum err space_eraser_open(struct space_eraser *eraser)
{
    eraser->window_ms = env_now_ms(eraser->env);
    return env_timer_create(eraser->env, on_timer, eraser, &eraser->timer);
}

static void measure_writes(struct space_eraser *eraser, uint64_t now_ms)
{
    const uint64_t elapsed_ms = now_ms - eraser->window_ms;
    struct store_stat stat;

    if (elapsed_ms < WINDOW_MS) {
        return;
    }
    store_stat(eraser->store, &stat);
    eraser->is_quiet = stat.write_bytes - eraser->window_size <= elapsed_ms * QUIET_BYTES_PER_MS;
    eraser->window_ms = now_ms;
    eraser->window_size = stat.write_bytes;
}

void space_eraser_note_start(struct space_eraser *eraser, uint64_t first, uint64_t snapshot)
{
    const uint64_t now_ms = env_now_ms(eraser->env);

    measure_writes(eraser, now_ms);
    if (eraser->timer == NULL || eraser->phase != SPACE_ERASER_IDLE || !eraser->is_quiet ||
        now_ms < eraser->next_ms || (first == eraser->first && snapshot == eraser->snapshot)) {
        return;
    }
    eraser->first = first;
    eraser->snapshot = snapshot;
    eraser->begun_ms = now_ms;
    eraser->erasure = (struct archive_erasure){.keeps_snapshots = true};
    eraser->phase = SPACE_ERASER_JOURNAL;
    store_scrub_begin(eraser->store);
    env_timer_start(eraser->timer, STEP_MS, 0);
}

void space_eraser_close(struct space_eraser *eraser)
{
    env_timer_destroy(&eraser->timer);
}
