/* SPDX-License-Identifier: Apache-2.0 */
#include "server/backup/backup_shipper_impl.h"

#include "api/history/timeline.h"
#include "base/backoff.h"
#include "base/trace.h"

enum { BACKOFF_FIRST_MS = 1000, BACKOFF_MAX_MS = 5000 };

void backup_task_submit(
    struct backup_task *task, void (*run)(struct env_job *), void (*on_done)(struct env_job *))
{
    task->is_busy = true;
    task->job = (struct env_job){.run = run, .on_done = on_done};
    env_worker_submit(task->worker, &task->job);
}

bool backup_task_finish(struct backup_shipper *shipper, struct backup_task *task, enum err result)
{
    struct error error = task->error;

    task->is_busy = false;
    task->error = (struct error){0};
    if (backup_shipper_is_closed(shipper)) {
        return false;
    }
    if (result == ERR_OK) {
        if (task->failure.code != ERR_OK) {
            trace(TRACE_INFO, "backup", "the backup to %s works again", task->store->options.url);
        }
        task->failure = (struct error){0};
        task->backoff_ms = 0;
        return true;
    }
    if (error.code == ERR_OK) {
        (void)error_set(&error, result, "%s", err_text(result));
    }
    if (task->failure.code != error.code) {
        trace(TRACE_ERROR, "backup", "the backup failed, will retry: %s", error.text);
    }
    task->failure = error;
    task->next_ms =
        env_now_ms(shipper->options.env) +
        backoff_next(shipper->options.env, &task->backoff_ms, BACKOFF_FIRST_MS, BACKOFF_MAX_MS);
    return false;
}

struct backup_name backup_shipper_timeline(const struct state_machine *machine)
{
    const struct object_key key = timeline_key();
    const struct object *object = state_get(state_machine_state(machine), &key);
    struct backup_name timeline = {.kind = BACKUP_TIMELINE, .timeline = BACKUP_TIMELINE_FIRST};

    if (object != NULL && backup_timeline_decode(object_body(object), &timeline) == ERR_OK) {
        timeline.revision = object_revision(object);
    }
    return timeline;
}
