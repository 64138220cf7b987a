/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/retry/crew_retry.h"

#include <stdio.h>

#include "base/backoff.h"
#include "base/siphash.h"
#include "controllers/crew_impl.h"

enum {
    BACKOFF_MIN_MS = 20,
    BACKOFF_MAX_MS = 30000,
    CONFLICTS_PARALLEL = 2,
    CONFLICTS_FREE = 4,
    CONFLICT_WAIT_MAX_MS = 1000,
    CONFLICTS_STALLED = 12, /* With fewer, the minute has passed in queues. */
    EXAMPLE_KEY_MAX = 140,
};

uint64_t crew_retry_backoff_ms(uint32_t failures)
{
    return backoff_exact(BACKOFF_MIN_MS, BACKOFF_MAX_MS, failures > 0 ? failures - 1 : 0);
}

/* A time from 1 to `max_ms` that differs between keys and attempts, but not between runs. */
static uint64_t jitter_ms(const struct task *task, uint64_t max_ms)
{
    uint8_t seed[SIPHASH_KEY_SIZE] = {0};

    bytes_put_u64(seed, task->failures);
    bytes_put_u64(
        seed + sizeof(uint64_t), (uint64_t)(task->station - task->station->crew->stations));
    return 1 + siphash(seed, crew_task_key(task)) % max_ms;
}

static uint64_t conflict_wait_ms(const struct task *task)
{
    uint64_t max_ms = crew_retry_backoff_ms(task->failures);

    /* A simulation may have a stopped clock. With these errors, another command has succeeded. */
    if (task->failures <= CONFLICTS_FREE ||
        (task->station->crew->is_dry_run &&
            (task->error == ERR_CONFLICT || task->error == ERR_STALE))) {
        return 0;
    }
    return jitter_ms(task, max_ms < CONFLICT_WAIT_MAX_MS ? max_ms : CONFLICT_WAIT_MAX_MS);
}

static void mark_stalled(struct task *task)
{
    if (list_is_empty(&task->stalled_link)) {
        list_push_back(&task->station->stalled, &task->stalled_link);
        task->station->stalled_count++;
    }
}

/* Call it before the failure or refusal is counted. */
static bool has_failed_long(struct task *task)
{
    const struct crew *crew = task->station->crew;
    uint64_t running_ms = crew->ops->now(crew->data);

    if (task->failures == 0 && task->refusals == 0) {
        task->failing_ms = running_ms;
    }
    return running_ms - task->failing_ms >= CREW_RETRY_STALLED_MS;
}

uint64_t crew_retry_failed(struct task *task, uint64_t now_ms)
{
    bool is_long =
        has_failed_long(task) && (!task->is_conflict || task->failures >= CONFLICTS_STALLED);
    struct note *warning;

    task->failures++;
    task->station->conflicts += task->is_conflict;
    /* Without an event, ERR_FORBIDDEN means that a terminating namespace accepts no creations. */
    if (is_long && (task->is_warned || task->error != ERR_FORBIDDEN)) {
        mark_stalled(task);
        warning = task->is_warned ? NULL : crew_stall_warning(task);
        if (warning != NULL) {
            recorder_put(task->station->recorder, warning, 0, now_ms);
        }
    }
    return task->is_conflict && !is_long ? conflict_wait_ms(task)
                                         : crew_retry_backoff_ms(task->failures);
}

void crew_retry_refused(struct task *task)
{
    if (has_failed_long(task)) {
        mark_stalled(task);
    }
    task->error = ERR_FORBIDDEN;
    task->failures = 0;
    task->refusals++;
}

bool crew_retry_takes_turns(const struct task *task)
{
    return task->is_conflict && task->failures > CONFLICTS_PARALLEL;
}

void crew_retry_reset(struct task *task)
{
    task->failures = task->refusals = 0;
    if (!list_is_empty(&task->stalled_link)) {
        list_remove(&task->stalled_link);
        task->station->stalled_count--;
    }
}

void crew_retry_report(const struct crew *crew, struct crew_retry_report *out_report)
{
    out_report->controllers_count = crew->stations_count;
    out_report->stalled = 0;
    out_report->example[0] = '\0';
    for (uint32_t i = 0; i < crew->stations_count; i++) {
        const struct station *station = &crew->stations[i];

        out_report->controllers[i].name = station->reactor->name;
        out_report->controllers[i].conflicts = station->conflicts;
        out_report->controllers[i].stalled = station->stalled_count;
        if (out_report->stalled == 0 && station->stalled_count > 0) {
            const struct task *task = LIST_ITEM(station->stalled.next, struct task, stalled_link);
            char name[CREW_RETRY_TEXT_MAX];

            crew_retry_name(crew_task_key(task), name);
            (void)snprintf(out_report->example, sizeof out_report->example, "%s: %.*s: %s",
                station->reactor->name, EXAMPLE_KEY_MAX, name,
                task->error == ERR_FORBIDDEN ? "a write is refused" : err_text(task->error));
        }
        out_report->stalled += station->stalled_count;
    }
}

void crew_retry_name(struct bytes key, char out_name[CREW_RETRY_TEXT_MAX])
{
    size_t size = key.size < CREW_RETRY_TEXT_MAX ? key.size : CREW_RETRY_TEXT_MAX - 1;

    for (size_t i = 0; i < size; i++) {
        out_name[i] = (char)(key.base[i] == '\0' ? '/' : key.base[i]);
    }
    out_name[size] = '\0';
}
