/* SPDX-License-Identifier: Apache-2.0 */
#include "server/history/snapshot_writer_host.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/trace.h"
#include "history/redact/snapshot_redactor.h"
#include "server/history/write_load.h"

enum { LOOK_MS = 1000, REST_TICKS = 60, RUSH_TICKS = 10 /* Between two drafts under high load. */ };

/* What a draft is for. */
enum errand { ERRAND_PRESENT, ERRAND_GAP, ERRAND_SNAPSHOT_REDACTOR, ERRAND_GIVEN };

struct snapshot_writer_host {
    struct snapshot_writer_host_options options;
    struct env_timer *timer;
    struct write_load write_load;
    struct past_job drafting;
    struct store_job shelving;
    struct store_job bundling;
    struct snapshot_writer_draft draft;
    enum errand errand;
    struct view *view;  /* Of the present, for the draft. */
    uint64_t redacted;  /* Entry up to which no snapshot has redacted data, */
    bool is_redacted;   /* and none behind it has. */
    unsigned rest;      /* Ticks until a failed snapshot redaction is retried. */
    unsigned rushed;    /* Ticks of high write load since the last draft. */
    uint64_t filled;    /* Entry up to which there are no gaps. */
    uint64_t filling;   /* The same when a gap was last looked for, */
    bool is_filled;     /* and then no more were found. */
    bool is_busy;       /* A draft is under way. */
    bool is_bundling;   /* So is the packing of old entries; */
    bool is_bundled;    /* all are packed that can be. */
    uint64_t revision;  /* Of the latest snapshot. */
    uint64_t looked_at; /* Revision of the last view that was drafted, */
    uint64_t written;   /* and bytes that the journal had written by then. */
    bool is_spoiled;
    bool is_closed;
    bool is_done; /* The head of the draft is on the shelf. */
};

static void end_draft(struct snapshot_writer_host *host, enum err result)
{
    if (result != ERR_OK && result != ERR_SHUTDOWN && result != ERR_GONE) {
        trace(TRACE_WARNING, "history",
            "cannot write the historical snapshot at revision %llu, will write a later one: %s",
            (unsigned long long)host->looked_at, err_text(result));
    }
    snapshot_writer_draft_deinit(&host->draft);
    view_release(&host->view);
    host->is_busy = false;
}

static enum err shelve(
    struct store_job *job, const struct archive_ops *ops, struct archive *archive)
{
    struct snapshot_writer_host *host = LIST_ITEM(job, struct snapshot_writer_host, shelving);

    return snapshot_writer_store(&host->draft, ops, archive, &host->is_done);
}

static void on_shelved(struct store_job *job, enum err result)
{
    struct snapshot_writer_host *host = LIST_ITEM(job, struct snapshot_writer_host, shelving);

    if (result == ERR_OK && host->is_done && host->revision < host->draft.head.revision) {
        host->revision = host->draft.head.revision;
        host->is_filled = false; /* There may be a gap before it. */
        host->is_bundled = false;
    }
    if (result == ERR_OK && host->is_done && !host->is_closed && host->options.on_shelved != NULL) {
        host->options.on_shelved(host->options.data, &host->draft);
    }
    if (result != ERR_OK && host->errand == ERRAND_SNAPSHOT_REDACTOR) {
        host->redacted = 0;
    }
    if (host->is_done && host->errand == ERRAND_GIVEN) {
        host->is_spoiled = true; /* All is looked at again, from it on. */
    }
    if (result != ERR_OK || host->is_done || host->is_spoiled || host->is_closed) {
        end_draft(host, result);
        return;
    }
    store_submit(host->options.store, &host->shelving, true);
}

static enum err draft(struct past_job *job, const struct past_log *log)
{
    struct snapshot_writer_host *host = LIST_ITEM(job, struct snapshot_writer_host, drafting);

    return host->errand == ERRAND_PRESENT ? snapshot_writer_draft(&host->draft, log, host->view)
           : host->errand == ERRAND_GAP
               ? snapshot_writer_fill(&host->draft, log, &host->filling)
               : snapshot_redactor_draft(&host->draft, log, &host->redacted);
}

static void begin_shelving(struct snapshot_writer_host *host)
{
    host->is_done = false;
    host->shelving = (struct store_job){.run = shelve, .on_done = on_shelved};
    store_submit(host->options.store, &host->shelving, true);
}

static void on_drafted(struct past_job *job, enum err result)
{
    struct snapshot_writer_host *host = LIST_ITEM(job, struct snapshot_writer_host, drafting);

    if (host->errand == ERRAND_SNAPSHOT_REDACTOR) {
        host->is_redacted = result == ERR_OK && host->draft.head.index == 0;
        host->redacted = result == ERR_OK ? host->redacted : 0;
        host->rest = result == ERR_OK ? 0 : REST_TICKS;
    } else if (host->errand == ERRAND_GAP) {
        host->is_filled = host->filling == host->filled;
        host->filled = host->filling;
    } else if (result == ERR_OK && host->draft.head.index == 0) {
        /* It was too early: after a start only the archive knows when the last one was written. */
        host->revision = host->draft.before;
        if (host->looked_at - host->revision < SNAPSHOT_WRITER_CHANGES) {
            host->looked_at = host->revision;
        }
    }
    if (result != ERR_OK || host->draft.head.index == 0 || host->is_spoiled || host->is_closed) {
        end_draft(host, result);
        return;
    }
    begin_shelving(host);
}

static enum err bundle(
    struct store_job *job, const struct archive_ops *ops, struct archive *archive)
{
    return snapshot_writer_bundle(
        ops, archive, &LIST_ITEM(job, struct snapshot_writer_host, bundling)->is_bundled);
}

static void bundle_some(struct snapshot_writer_host *host);

static void on_bundled(struct store_job *job, enum err result)
{
    struct snapshot_writer_host *host = LIST_ITEM(job, struct snapshot_writer_host, bundling);

    host->is_bundling = false;
    if (result != ERR_OK && result != ERR_SHUTDOWN) {
        host->is_bundled = true; /* Until there is another snapshot. */
        trace(TRACE_WARNING, "history", "cannot compress old entries, leaving them as they are: %s",
            err_text(result));
    }
    if (result == ERR_OK && write_load_is_low(&host->write_load, host->options.store)) {
        bundle_some(host);
    }
}

/* A thousand entries a second while much is written: that comes first. */
static void bundle_some(struct snapshot_writer_host *host)
{
    if (!host->is_closed && !host->is_bundling && !host->is_bundled) {
        host->is_bundling = true;
        host->bundling = (struct store_job){.run = bundle, .on_done = on_bundled};
        store_submit(host->options.store, &host->bundling, true);
    }
}

static void on_timer(void *data)
{
    struct snapshot_writer_host *host = data;
    const struct state *state = state_machine_state(host->options.machine);
    uint64_t revision = state_stat(state).revision;
    struct store_stat stat;
    bool is_due;
    enum err err;

    past_views_tick(past_host_views(host->options.past_read));
    write_load_tick(&host->write_load, host->options.store);
    bundle_some(host);
    store_stat(host->options.store, &stat);
    if (host->is_spoiled && !host->is_busy) {
        /* The purge has deleted snapshots. */
        host->redacted = host->filled = host->filling = host->revision = host->looked_at = 0;
        host->is_redacted = host->is_filled = host->is_spoiled = false;
    }
    is_due = revision - host->looked_at >= SNAPSHOT_WRITER_CHANGES ||
             stat.write_bytes - host->written >= SNAPSHOT_WRITER_BYTES;
    host->rest -= host->rest > 0;
    if (host->is_closed || host->is_busy) {
        return;
    }
    host->errand = !host->is_redacted && host->rest == 0 ? ERRAND_SNAPSHOT_REDACTOR
                   : is_due                              ? ERRAND_PRESENT
                                                         : ERRAND_GAP;
    if ((host->errand == ERRAND_GAP && host->is_filled) ||
        (host->errand != ERRAND_SNAPSHOT_REDACTOR && write_load_is_high(&host->write_load) &&
            ++host->rushed < RUSH_TICKS)) {
        return;
    }
    host->rushed = 0;
    if (host->errand == ERRAND_PRESENT) {
        host->view = view_forget_heard(state_view(state));
        host->looked_at = revision;
        host->written = stat.write_bytes;
    }
    host->is_busy = true;
    host->drafting = (struct past_job){.run = draft, .on_done = on_drafted};
    err = past_host_submit(host->options.past_read, &host->drafting);
    if (err != ERR_OK) {
        end_draft(host, err);
    }
}

enum err snapshot_writer_host_create(
    const struct snapshot_writer_host_options *options, struct snapshot_writer_host **out_host)
{
    struct snapshot_writer_host *host = calloc(1, sizeof *host);
    enum err err;

    if (host == NULL) {
        return ERR_NO_MEMORY;
    }
    host->options = *options;
    err = env_timer_create(options->env, on_timer, host, &host->timer);
    if (err != ERR_OK) {
        free(host);
        return err;
    }
    env_timer_start(host->timer, LOOK_MS, LOOK_MS);
    *out_host = host;
    return ERR_OK;
}

void snapshot_writer_host_spoil(struct snapshot_writer_host *host)
{
    host->is_spoiled = true;
}

bool snapshot_writer_host_take(
    struct snapshot_writer_host *host, struct snapshot_writer_draft *draft)
{
    if (host->is_closed || host->is_busy || host->is_spoiled) {
        return false;
    }
    host->is_busy = true;
    host->errand = ERRAND_GIVEN;
    host->draft = *draft;
    *draft = (struct snapshot_writer_draft){0};
    begin_shelving(host);
    return true;
}

uint64_t snapshot_writer_host_revision(const struct snapshot_writer_host *host)
{
    return host->revision;
}

void snapshot_writer_host_close(struct snapshot_writer_host *host)
{
    if (host != NULL) {
        host->is_closed = true;
        env_timer_stop(host->timer);
    }
}

void snapshot_writer_host_destroy(struct snapshot_writer_host **pointer)
{
    struct snapshot_writer_host *host = *pointer;

    *pointer = NULL;
    if (host != NULL) {
        CHECK(!host->is_busy);
        CHECK(!host->is_bundling);
        env_timer_destroy(&host->timer);
        free(host);
    }
}
