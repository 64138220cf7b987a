/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A pod's part in its CSI volumes: publishing and unpublishing. Each volume is a task, and the
 * tasks of a call run in parallel.
 *
 *   acquire ─▶ wait until staged ─▶ publish ─▶ wait for a first attempt to expand
 */
#include "agent/volumes/volumes_host_impl.h"

#include <stdlib.h>

#include "base/check.h"

struct csi_task {
    struct list link;
    struct env_job job;
    struct csi_wait wait;
    bool is_waiting;
    struct volumes_call *call;
    struct volume_plan *plan; /* NULL when unpublishing. */
    const char *name;         /* When unpublishing. */
    struct csi_use *use;
    struct csi_access access;
    struct arena arena;
    struct error error;
};

static struct csi_task *create_task(struct volumes_call *call)
{
    struct csi_task *task = calloc(1, sizeof *task);

    CHECK(task != NULL);
    task->call = call;
    arena_init(&task->arena, VOLUMES_HOST_MEMORY_MAX);
    list_push_back(&call->tasks, &task->link);
    return task;
}

static void do_nothing(struct env_job *job)
{
    (void)job;
}

static void end_task(struct csi_task *task)
{
    struct volumes_call *call = task->call;

    if (task->error.code != ERR_OK && task->plan != NULL && task->error.code != ERR_CANCELED) {
        volumes_host_fail(call, task->plan, &task->error);
    } else if (task->error.code != ERR_OK && call->error.code == ERR_OK) {
        call->error = task->error;
    }
    list_remove(&task->link);
    arena_deinit(&task->arena);
    free(task);
    if (!list_is_empty(&call->tasks) || call->is_starting_tasks) {
        return;
    }
    /* The call is answered from a job, because this may run inside a step of the volume. */
    call->job.run = do_nothing;
    if (call->host->worker != NULL) {
        env_worker_submit(call->host->worker, &call->job);
    } else {
        call->job.on_done(&call->job); /* The volume manager is shutting down. */
    }
}

static void submit(
    struct csi_task *task, void (*run)(struct env_job *job), void (*on_done)(struct env_job *job))
{
    if (csi_use_access(task->use, &task->arena, &task->access) != ERR_OK) {
        error_set(&task->error, ERR_NO_MEMORY, "out of memory");
        end_task(task);
        return;
    }
    task->job = (struct env_job){.run = run, .on_done = on_done};
    csi_use_submit(task->use, &task->job);
}

/* -- Publishing -------------------------------------------------------------------------------- */

static struct csi_request request_of(const struct csi_task *task)
{
    return (struct csi_request){.plan = task->plan->parts[0].csi,
        .pod = &task->call->pod,
        .claim = task->plan->parts[0].claim,
        .is_read_only = task->plan->is_read_only};
}

static void on_expansion_tried(struct csi_wait *wait, const struct error *error)
{
    (void)error;
    end_task(LIST_ITEM(wait, struct csi_task, wait));
}

/* Runs on the volume's worker. */
static void run_publish(struct env_job *job)
{
    struct csi_task *task = LIST_ITEM(job, struct csi_task, job);
    struct volume_mount mount = volumes_host_mount_of(task->call, task->plan, &task->arena);

    mount.way = task->access.way;
    mount.staging = task->access.staging;
    mount.attachment = &task->access.attachment;
    task->error.code =
        task->plan->parts[0].is_mounted
            ? volume_mount_republish(&mount, &task->arena, &task->error)
            : volumes_host_mount(task->call, task->plan, &mount, &task->arena, &task->error);
}

static void on_published(struct env_job *job)
{
    struct csi_task *task = LIST_ITEM(job, struct csi_task, job);
    const struct csi_request request = request_of(task);
    bool was_mounted = task->plan->parts[0].is_mounted;

    if (!task->call->is_late && !task->call->host->is_ending &&
        (task->error.code == ERR_OK || was_mounted)) {
        csi_use_observe(task->use, &request);
        task->wait.on_ended = on_expansion_tried;
        task->is_waiting = !was_mounted && csi_use_await_expansion(task->use, &task->wait);
    }
    if (!task->is_waiting) {
        end_task(task);
    }
}

static void on_staging_ended(struct csi_wait *wait, const struct error *error)
{
    struct csi_task *task = LIST_ITEM(wait, struct csi_task, wait);

    task->is_waiting = false;
    task->error = *error;
    if (error->code == ERR_OK) {
        submit(task, run_publish, on_published);
    } else {
        end_task(task);
    }
}

static enum err acquire(struct csi_task *task)
{
    struct volumes_call *call = task->call;
    const struct csi_request request = request_of(task);
    const char *name = volume_text(request.plan->volume, "metadata.name", &task->arena);

    if (!call->is_refresh) {
        return csi_volumes_acquire(call->host->csi, &request, &task->use, &task->error);
    }
    if (name != NULL && task->plan->parts[0].is_mounted) {
        task->use = csi_volumes_find(call->host->csi, call->pod_uid, name);
    }
    return ERR_OK;
}

static void start_publishing(struct volumes_call *call, struct volume_plan *plan)
{
    struct csi_task *task = create_task(call);
    const struct volume_part *part = &plan->parts[0];
    bool is_ready;

    task->plan = plan;
    if (acquire(task) != ERR_OK || task->use == NULL) {
        end_task(task);
        return;
    }
    is_ready = csi_use_is_ready(task->use);
    if (call->is_refresh && !is_ready) {
        task->error = *csi_use_error(task->use);
    }
    if (part->is_mounted && !(is_ready && csi_plan_is_repeated(part->csi))) {
        on_published(&task->job); /* A pod that has its volume does not wait for the driver. */
    } else if (is_ready) {
        submit(task, run_publish, on_published);
    } else {
        task->wait.on_ended = on_staging_ended;
        task->is_waiting = csi_use_await_staging(task->use, &task->wait, &task->error) == ERR_OK;
        if (!task->is_waiting) {
            end_task(task);
        }
    }
}

/* -- Unpublishing ------------------------------------------------------------------------------ */

/* Runs on the volume's worker. */
static void run_unpublish(struct env_job *job)
{
    struct csi_task *task = LIST_ITEM(job, struct csi_task, job);

    task->error.code = csi_unpublish(
        &task->access.way, task->name, task->call->pod_uid, &task->arena, &task->error);
}

static void on_unpublished(struct env_job *job)
{
    struct csi_task *task = LIST_ITEM(job, struct csi_task, job);
    /* Another removal of the pod may have released the use meanwhile. */
    struct csi_use *use = csi_volumes_find(task->call->host->csi, task->call->pod_uid, task->name);

    if (task->error.code == ERR_OK && use != NULL) {
        csi_use_release(use);
    }
    end_task(task);
}

static void start_unpublishing(struct volumes_call *call)
{
    for (size_t i = 0; i < call->published_count; i++) {
        struct csi_task *task = create_task(call);

        task->name = call->published[i].name;
        task->use = csi_volumes_restore(call->host->csi, call->pod_uid, &call->published[i]);
        csi_use_leave(task->use);
        submit(task, run_unpublish, on_unpublished);
    }
    csi_volumes_release_pod(call->host->csi, call->pod_uid);
}

/* -- Calls ------------------------------------------------------------------------------------- */

bool volumes_host_start_tasks(struct volumes_call *call)
{
    size_t count = 0;

    call->is_starting_tasks = true;
    if (call->kind == VOLUMES_CALL_REMOVE) {
        start_unpublishing(call);
    }
    for (size_t i = 0; i < call->plans_count; i++) {
        struct volume_plan *plan = &call->plans[i];

        if (plan->has_failed || !volumes_host_is_csi(plan)) {
            continue;
        }
        if (++count > CSI_VOLUMES_MAX) {
            error_set(&call->error, ERR_TOO_MANY, "more than %d CSI volumes", CSI_VOLUMES_MAX);
            break;
        }
        start_publishing(call, plan);
    }
    call->is_starting_tasks = false;
    return !list_is_empty(&call->tasks);
}

void volumes_host_cancel_tasks(struct volumes_call *call, const char *reason)
{
    for (struct list *link = call->tasks.next; link != &call->tasks;) {
        struct csi_task *task = LIST_ITEM(link, struct csi_task, link);

        link = link->next;
        if (task->is_waiting) {
            csi_wait_cancel(&task->wait);
            error_set(&task->error, ERR_CANCELED, "%s", reason);
            end_task(task);
        }
    }
}
