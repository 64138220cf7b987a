/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Suspends a reconcile that needs admission webhooks. Its input is saved while the webhooks are
 * called, and other tasks continue. It then runs again with the same view, time and seed, so it
 * makes the same requests and finds their cached results.
 *
 * If its command conflicts, the next run takes the newest view but keeps the seed, the time and the
 * results, so that only changed requests are sent again. They are discarded once a command may have
 * been applied, because reusing the seed would give two objects the same name and UID.
 */
#include "controllers/crew_impl.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/try.h"
#include "controllers/cache/key_cache.h"

enum { RESULTS_KEPT_MS = 60000 };

static void release_view(struct frozen_run *run)
{
    view_release(&run->view);
    if (run->key_cache != NULL) {
        key_cache_forget(run->key_cache);
        run->key_cache = NULL;
    }
}

static void destroy_run(struct frozen_run *run)
{
    crew_evaluation_destroy(&run->evaluation);
    webhook_cache_deinit(&run->cache);
    release_view(run);
    buffer_deinit(&run->measured);
    free(run);
}

void crew_thaw(struct task *task)
{
    if (task->frozen != NULL && !task->frozen->is_calling) {
        destroy_run(task->frozen);
    }
    task->frozen = NULL;
}

struct frozen_run *crew_begin_run(struct crew_job *job)
{
    struct task *task = job->task;
    struct crew *crew = task->station->crew;
    struct frozen_run *run = task->frozen;

    if (run != NULL && run->view == NULL &&
        crew->ops->now(crew->data) >= run->first_ms + RESULTS_KEPT_MS) {
        crew_thaw(task);
    }
    if (task->frozen == NULL) {
        return &job->own_run;
    }
    task->frozen->is_pending = false;
    return task->frozen;
}

/* A repeated run does not use the controller's memory, which may already reflect a newer view. */
enum err crew_run_frozen(const struct frozen_run *run, struct reconcile *reconcile)
{
    struct reactor_input *input = &reconcile->input;
    void *memory = key_cache_copy(run->key_cache, input->key);
    enum err err;

    input->view = run->view;
    input->now_ms = run->look.now_ms;
    input->silent_ms = run->look.silent_ms;
    input->measured = buffer_bytes(&run->measured);
    input->memory = &memory;
    reconcile->is_over_quota = run->look.trigger == ORIGIN_QUOTA;
    err = reconcile_run(reconcile);
    if (memory != NULL) {
        reconcile->reactor->forget(memory);
    }
    input->memory = NULL;
    return err;
}

enum err crew_run_again(struct crew_job *job)
{
    const struct frozen_run *run = job->run;

    TRY(run->result);
    if (run->measured.size > 0) {
        TRY(buffer_append(&job->measured, run->measured.base, run->measured.size));
    }
    return crew_run_frozen(run, &job->reconcile);
}

bool crew_skips_command(struct frozen_run *run, uint32_t place, enum err result)
{
    uint8_t *byte = &run->is_handled[place / CHAR_BIT], bit = (uint8_t)(1U << place % CHAR_BIT);
    bool was_handled = place != 0 && (*byte & bit) != 0;

    if (result == ERR_PENDING) {
        run->is_pending = true;
        return true;
    }
    *byte |= bit;
    return was_handled;
}

/* Keep the input of the run that has just ended. */
static enum err freeze(struct crew_job *job)
{
    struct task *task = job->task;
    struct crew *crew = task->station->crew;
    struct frozen_run *run = task->frozen;

    if (run == NULL) {
        run = task->frozen = malloc(sizeof *run);
        if (run == NULL) {
            webhook_cache_deinit(&job->own_run.cache);
            return ERR_NO_MEMORY;
        }
        *run = job->own_run;
        run->first_ms = crew->ops->now(crew->data);
    }
    if (run->view != NULL) {
        return ERR_OK;
    }
    run->view = view_ref(crew->seen);
    if (task->station->reactor->forget == key_cache_forget) {
        run->key_cache = key_cache_copy(task->station->memory, crew_task_key(task));
    }
    run->deadline_ms = crew->ops->now(crew->data) + WEBHOOK_DEADLINE_MS;
    run->look = job->look;
    run->causes_count = task->causes_count;
    memcpy(run->causes, task->causes, sizeof run->causes);
    buffer_deinit(&run->measured);
    buffer_init(&run->measured, job->measured.size);
    return job->measured.size == 0
               ? ERR_OK
               : buffer_append(&run->measured, job->measured.base, job->measured.size);
}

static enum err call(struct task *task, bool is_evaluation)
{
    struct crew *crew = task->station->crew;
    struct frozen_run *run = task->frozen;
    uint64_t now_ms = crew->ops->now(crew->data);
    struct crew_proposal *proposal;
    enum err err;

    if (!is_evaluation && now_ms >= run->deadline_ms) {
        return ERR_TIMEOUT;
    }
    if (!is_evaluation && crew->calls_size >= CREW_WEBHOOK_BYTES_MAX) {
        return ERR_BUSY;
    }
    proposal = calloc(1, sizeof *proposal);
    if (proposal == NULL) {
        return ERR_NO_MEMORY;
    }
    *proposal = (struct crew_proposal){
        .crew = crew, .station = task->station, .task = task, .run = run, .size = run->cache.size};
    err = is_evaluation ? crew_evaluation_begin(proposal)
                        : crew->ops->call_webhooks(
                              crew->data, proposal, &run->cache, run->deadline_ms - now_ms);
    if (err != ERR_OK) {
        free(proposal);
        return err;
    }
    list_push_back(&crew->flying, &proposal->link);
    crew->calls_size += proposal->size;
    run->is_calling = true;
    task->flying++;
    return ERR_OK;
}

enum err crew_end_run(struct crew_job *job)
{
    struct task *task = job->task;
    struct frozen_run *run = job->run;
    enum err err;

    /* Webhook results would invalidate the recorded CEL results. */
    crew_evaluation_destroy(&run->evaluation);
    if (!run->is_pending) {
        if (task->frozen == NULL) {
            webhook_cache_deinit(&run->cache);
        }
        return ERR_OK;
    }
    err = freeze(job);
    if (err == ERR_OK) {
        err = call(task, job->meter.is_stopped);
    }
    if (err != ERR_OK) {
        crew_thaw(task);
    }
    return err;
}

void crew_webhooks_called(struct crew_proposal *proposal)
{
    CHECK(proposal->run->is_calling);
    proposal->crew->calls_size -= proposal->size;
    proposal->run->is_calling = false;
    if (proposal->station == NULL) {
        destroy_run(proposal->run);
    }
}

bool crew_settle_run(struct task *task)
{
    struct frozen_run *run = task->frozen;

    if (run == NULL || run->is_pending) {
        return run != NULL;
    }
    if (task->is_conflict && !run->may_have_effect) {
        release_view(run);
        memset(run->is_handled, 0, sizeof run->is_handled);
    } else {
        crew_thaw(task);
    }
    return false;
}
