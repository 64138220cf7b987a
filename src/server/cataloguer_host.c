/* SPDX-License-Identifier: Apache-2.0 */
#include "server/cataloguer_host.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/trace.h"
#include "record/cataloguer.h"
#include "server/lull.h"

enum {
    LOOK_MS = 1000,
    REST_TICKS = 60 /* Until older entries are looked for, or after a failure. */
};

struct cataloguer_host {
    struct store *store;
    struct recall_host *recall;
    struct env_timer *timer;
    struct lull lull;
    struct cataloguer cataloguer;
    struct recall_job drafting;
    struct store_job shelving;
    uint64_t due;  /* Entry that ends the next catalog. */
    unsigned rest; /* Ticks in which nothing else is begun. */
    bool is_busy;
    bool is_spoiled;
    bool is_closed;
};

static void begin_draft(struct cataloguer_host *host);

/* `has_more`: something was done, and more may be missing. */
static void end_draft(struct cataloguer_host *host, enum err result, bool has_more)
{
    host->is_busy = false;
    if (result != ERR_OK) {
        host->is_spoiled = true;
    }
    if (result != ERR_OK && result != ERR_SHUTDOWN && result != ERR_GONE) {
        trace(TRACE_WARNING, "record", "no catalog for now, the past is slower to read: %s",
            err_text(result));
    }
    host->rest = result == ERR_OK && has_more ? 0 : REST_TICKS;
    if (host->rest == 0 && lull_is_on(&host->lull, host->store)) {
        begin_draft(host);
    }
}

static enum err shelve(
    struct store_job *job, const struct archive_ops *ops, struct archive *archive)
{
    return cataloguer_shelve(
        &LIST_ITEM(job, struct cataloguer_host, shelving)->cataloguer, ops, archive);
}

static void on_shelved(struct store_job *job, enum err result)
{
    end_draft(LIST_ITEM(job, struct cataloguer_host, shelving), result, true);
}

static enum err draft(struct recall_job *job, const struct recall_log *log)
{
    return cataloguer_draft(&LIST_ITEM(job, struct cataloguer_host, drafting)->cataloguer, log);
}

static void on_drafted(struct recall_job *job, enum err result)
{
    struct cataloguer_host *host = LIST_ITEM(job, struct cataloguer_host, drafting);
    const struct cataloguer *cataloguer = &host->cataloguer;

    if (result != ERR_OK || host->is_spoiled || host->is_closed) {
        end_draft(host, result, true);
    } else if (cataloguer->last == 0) {
        end_draft(host, result, recall_host_learn(host->recall, &cataloguer->learnt));
    } else {
        host->shelving = (struct store_job){.run = shelve, .on_done = on_shelved};
        store_submit(host->store, &host->shelving, true);
    }
}

static void begin_draft(struct cataloguer_host *host)
{
    if (host->is_closed || host->is_busy) {
        return;
    }
    if (host->is_spoiled) {
        cataloguer_deinit(&host->cataloguer);
        host->is_spoiled = false;
    }
    host->due = catalog_last(store_committed(host->store) + 1);
    host->drafting = (struct recall_job){.run = draft, .on_done = on_drafted};
    host->is_busy = recall_host_submit(host->recall, &host->drafting) == ERR_OK;
    host->rest = 0;
}

static void on_timer(void *data)
{
    struct cataloguer_host *host = data;

    lull_tick(&host->lull, host->store);
    host->rest -= host->rest > 0;
    if (host->rest == 0 || store_committed(host->store) >= host->due) {
        begin_draft(host);
    }
}

enum err cataloguer_host_create(struct env *env, struct store *store, struct recall_host *recall,
    struct cataloguer_host **out_host)
{
    struct cataloguer_host *host = calloc(1, sizeof *host);
    enum err err =
        host == NULL ? ERR_NO_MEMORY : env_timer_create(env, on_timer, host, &host->timer);

    if (err != ERR_OK) {
        free(host);
        return err;
    }
    host->store = store;
    host->recall = recall;
    env_timer_start(host->timer, LOOK_MS, LOOK_MS);
    *out_host = host;
    return ERR_OK;
}

void cataloguer_host_spoil(struct cataloguer_host *host)
{
    host->is_spoiled = true;
}

void cataloguer_host_close(struct cataloguer_host *host)
{
    if (host != NULL) {
        host->is_closed = true;
        env_timer_stop(host->timer);
    }
}

void cataloguer_host_destroy(struct cataloguer_host **pointer)
{
    struct cataloguer_host *host = *pointer;

    *pointer = NULL;
    if (host != NULL) {
        CHECK(!host->is_busy);
        env_timer_destroy(&host->timer);
        cataloguer_deinit(&host->cataloguer);
        free(host);
    }
}
