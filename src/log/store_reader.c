/* SPDX-License-Identifier: Apache-2.0 */
#include "log/store_impl.h"

#include "base/auto.h"
#include "base/check.h"

/* -- In memory ------------------------------------------------------------------------------- */

/* A place in a run, and how many of its entries from the beginning are still valid. */
struct place {
    struct run *run;
    uint32_t position;
    uint32_t valid;
};

/* Look through writes that are not answered yet, the newest first. `limit` is where newer ones
 * begin. True where the search is over, with or without a result. */
static bool find_waiting(
    const struct list *writes, uint64_t index, uint64_t *limit, struct place *out_place)
{
    for (struct list *link = writes->prev; link != writes; link = link->prev) {
        const struct store_write *write = LIST_ITEM(link, struct store_write, link);
        uint64_t first;

        if (write->result != ERR_OK || write->held == NULL) {
            continue;
        }
        first = run_first_index(write->held);
        if (index < first) {
            *limit = first < *limit ? first : *limit;
            continue;
        }
        if (index <= run_last_index(write->held)) {
            uint32_t count = run_count(write->held);

            out_place->run = write->held;
            out_place->position = (uint32_t)(index - first);
            out_place->valid = count < *limit - first ? count : (uint32_t)(*limit - first);
        }
        return true;
    }
    return false;
}

static bool find_place(struct store *store, uint64_t index, struct place *out_place)
{
    const struct store_tail_item *item;
    uint64_t limit = UINT64_MAX;

    *out_place = (struct place){0};
    if (find_waiting(&store->queue, index, &limit, out_place) ||
        find_waiting(&store->flush.writes, index, &limit, out_place)) {
        return out_place->run != NULL;
    }
    item = store_tail_find(&store->tail, index);
    if (item == NULL ||
        index < store->retention.floor) { /* A run may begin with dropped entries. */
        return false;
    }
    out_place->run = item->run;
    out_place->position = (uint32_t)(index - item->first);
    out_place->valid =
        item->count < limit - item->first ? item->count : (uint32_t)(limit - item->first);
    return true;
}

struct run *store_find(struct store *store, uint64_t index, uint32_t *out_position)
{
    struct place place;
    struct run *run;

    if (!find_place(store, index, &place)) {
        return NULL;
    }
    /* The caller may use all that follows in the run: hand out no entry that was replaced. */
    run = place.valid == run_count(place.run) ? run_ref(place.run)
                                              : store_slice(place.run, 0, place.valid);
    if (run != NULL) {
        *out_position = place.position;
    }
    return run;
}

/* How many entries from the place on stay within what the read asked for; at least one. */
static uint32_t fit(const struct place *place, const struct store_read *read)
{
    uint32_t count = 1;

    while (place->position + count < place->valid && count < read->count_max &&
           run_packed(place->run, place->position, count + 1).size <= read->size_max) {
        count++;
    }
    return count;
}

static void read_memory(struct store_read *read, const struct place *place)
{
    uint32_t count = fit(place, read);

    if (place->position == 0 && count == run_count(place->run)) {
        read->run = run_ref(place->run);
    } else {
        read->run = store_slice(place->run, place->position, count);
    }
    read->request.result = read->run == NULL ? ERR_NO_MEMORY : ERR_OK;
}

/* -- In the archive -------------------------------------------------------------------------- */

static enum err take_entry(void *data, const struct archive_entry *entry)
{
    struct store_read *read = data;
    size_t size = run_packed(read->run, 0, run_count(read->run)).size;
    enum err err;

    if (run_count(read->run) > 0 &&
        size + RUN_ENTRY_OVERHEAD + entry->entry.header.size + entry->entry.body.size >
            read->size_max) {
        return ERR_CANCELED;
    }
    err = run_append(read->run, &entry->entry);
    return err == ERR_TOO_BIG && run_count(read->run) > 0 ? ERR_CANCELED : err;
}

static void read_archive(struct store *store, struct store_read *read)
{
    enum err err;

    read->run = run_create(read->size_max < RUN_SIZE_MAX ? read->size_max : RUN_SIZE_MAX);
    if (read->run == NULL) {
        read->request.result = ERR_NO_MEMORY;
        return;
    }
    run_set_first_index(read->run, read->index);
    err = store->ops->read(
        store->archive, read->index, read->count_max == 0 ? 1 : read->count_max, take_entry, read);
    if (err == ERR_CANCELED) {
        err = ERR_OK;
    }
    if (err == ERR_OK && run_count(read->run) == 0) {
        err = ERR_NOT_FOUND;
    }
    if (err != ERR_OK) {
        run_unref(&read->run);
    }
    read->request.result = err;
}

static void read_run(struct env_job *job)
{
    struct store_read *read = LIST_ITEM(job, struct store_read, request.job);

    if (!read->is_ready) {
        read_archive(read->request.store, read);
    }
}

static void read_done(struct env_job *job)
{
    struct store_read *read = LIST_ITEM(job, struct store_read, request.job);

    list_remove(&read->request.link);
    if (read->request.result == ERR_CORRUPT) {
        read->request.store->damaged_index = read->index;
    } else if (read->request.result == ERR_IO) {
        store_fail(read->request.store, "reading the archive", read->request.result);
    }
    read->on_read(read, read->request.result);
}

void store_read(struct store *store, struct store_read *read)
{
    struct place place;

    read->run = NULL;
    read->is_ready = true;
    if (find_place(store, read->index, &place)) {
        read_memory(read, &place);
    } else if (read->index > store->mark.index) {
        read->request.result = ERR_NOT_FOUND;
    } else {
        read->is_ready = false;
    }
    store_send(store, store->reader_worker, &read->request, read_run, read_done);
}

/* -- Jobs of others -------------------------------------------------------------------------- */

static void job_run(struct env_job *env_job)
{
    struct store_job *job = LIST_ITEM(env_job, struct store_job, request.job);

    job->request.result = job->run(job, job->request.store->ops, job->request.store->archive);
}

static void job_done(struct env_job *env_job)
{
    struct store_job *job = LIST_ITEM(env_job, struct store_job, request.job);

    list_remove(&job->request.link);
    job->on_done(job, job->request.result);
}

void store_submit(struct store *store, struct store_job *job, bool is_writer)
{
    store_send(store, is_writer ? store->archive_worker : store->reader_worker, &job->request,
        job_run, job_done);
}

static void study_done(struct env_job *env_job)
{
    struct store_job *job = LIST_ITEM(env_job, struct store_job, request.job);

    job->request.store->studies[job->worker]--;
    job_done(env_job);
}

void store_study(struct store *store, struct store_job *job)
{
    struct env_worker **worker;

    job->worker = 0;
    for (unsigned i = 1; i < STORE_STUDIES_MAX; i++) {
        job->worker = store->studies[i] < store->studies[job->worker] ? i : job->worker;
    }
    worker = &store->study_workers[job->worker];
    if (*worker == NULL && env_worker_create(store->env, "study", worker) != ERR_OK) {
        worker = &store->reader_worker;
    }
    store->studies[job->worker]++;
    store_send(store, *worker, &job->request, job_run, study_done);
}
