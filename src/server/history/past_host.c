/* SPDX-License-Identifier: Apache-2.0 */
#include "server/history/past_host.h"

#include <stdlib.h>

#include "base/check.h"

struct past_host {
    struct store *store;
    struct beacon stop;
    unsigned jobs; /* Under way. */
    struct past_views views;
    uint64_t purges;
    const struct state_machine *machine; /* NULL: none is followed. */
    struct state_machine_listener listener;
    struct effects effects;
};

enum err past_host_create(struct store *store, struct past_host **out_host)
{
    struct past_host *host = calloc(1, sizeof *host);

    if (host == NULL) {
        return ERR_NO_MEMORY;
    }
    host->store = store;
    *out_host = host;
    return ERR_OK;
}

static void on_changed(void *data, const struct change_list *changes)
{
    struct past_host *host = data;
    uint64_t index = state_stat(state_machine_state(host->machine)).index;

    if (changes == NULL) {
        effects_begin(&host->effects, index);
    } else {
        effects_note(&host->effects, index, changes->count > 0);
    }
}

void past_host_follow(struct past_host *host, struct state_machine *machine)
{
    host->machine = machine;
    host->listener = (struct state_machine_listener){.on_changed = on_changed, .data = host};
    state_machine_listen(machine, &host->listener);
    on_changed(host, NULL);
}

bool past_host_learn(struct past_host *host, const struct effects *earlier)
{
    uint64_t before = host->effects.after;

    effects_extend(&host->effects, earlier);
    return host->effects.after < before;
}

static void drop_log(struct past_job *job)
{
    effects_deinit(&job->effects);
    for (size_t i = 0; i < job->log.tail_count; i++) {
        run_unref(&job->tail[i]);
    }
    free(job->tail);
    job->tail = NULL;
    job->log.tail_count = 0;
}

/* Hold what was applied and is not archived yet: it leaves memory before the job has read it. */
static enum err keep_tail(struct past_job *job)
{
    struct store *store = job->host->store;
    uint64_t index = store_archived(store) + 1;
    size_t capacity = 0;

    while (index <= job->log.last_index) {
        uint32_t position;
        struct run *run;

        if (job->log.tail_count == capacity) {
            struct run **tail = realloc(job->tail, (2 * capacity + 16) * sizeof(struct run *));

            if (tail == NULL) {
                return ERR_NO_MEMORY;
            }
            job->tail = tail;
            capacity = 2 * capacity + 16;
        }
        run = store_find(store, index, &position);
        if (run == NULL) {
            return ERR_NO_MEMORY;
        }
        job->tail[job->log.tail_count++] = run;
        index = run_last_index(run) + 1;
    }
    return ERR_OK;
}

static enum err run_job(
    struct store_job *store_job, const struct archive_ops *ops, struct archive *archive)
{
    struct past_job *job = LIST_ITEM(store_job, struct past_job, job);

    job->log.ops = ops;
    job->log.archive = archive;
    job->log.tail = job->tail;
    return job->run(job, &job->log);
}

static void on_job_done(struct store_job *store_job, enum err result)
{
    struct past_job *job = LIST_ITEM(store_job, struct past_job, job);

    job->host->jobs--;
    drop_log(job);
    job->on_done(job, result);
}

enum err past_host_submit(struct past_host *host, struct past_job *job)
{
    enum err err;

    if (beacon_see(&host->stop) != 0) {
        return ERR_SHUTDOWN;
    }
    if (host->jobs >= PAST_JOBS_MAX) {
        return ERR_TOO_MANY;
    }
    job->host = host;
    job->tail = NULL;
    job->log = (struct past_log){.last_index = store_committed(host->store), .stop = &host->stop};
    job->log.effects = host->machine == NULL ? NULL : &job->effects;
    err = effects_copy(&host->effects, &job->effects);
    if (err == ERR_OK) {
        err = keep_tail(job);
    }
    if (err != ERR_OK) {
        drop_log(job);
        return err;
    }
    host->jobs++;
    job->job = (struct store_job){.run = run_job, .on_done = on_job_done};
    store_study(host->store, &job->job);
    return ERR_OK;
}

struct past_views *past_host_views(struct past_host *host)
{
    return &host->views;
}

void past_host_forget(struct past_host *host)
{
    host->purges++;
    past_views_deinit(&host->views);
}

uint64_t past_host_purges(const struct past_host *host)
{
    return host->purges;
}

void past_host_stop(struct past_host *host)
{
    beacon_show(&host->stop, 1);
}

void past_host_destroy(struct past_host **pointer)
{
    struct past_host *host = *pointer;

    *pointer = NULL;
    if (host != NULL) {
        CHECK(host->jobs == 0);
        state_machine_unlisten(&host->listener);
        effects_deinit(&host->effects);
        past_views_deinit(&host->views);
        free(host);
    }
}
