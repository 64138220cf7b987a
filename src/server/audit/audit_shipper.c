/* SPDX-License-Identifier: Apache-2.0 */
#include "server/audit/audit_shipper.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/auto.h"
#include "base/backoff.h"
#include "base/check.h"
#include "base/text.h"
#include "base/trace.h"
#include "base/try.h"
#include "history/audit/audit_reader.h"
#include "server/audit/audit_cursor.h"
#include "server/data_dir.h"
#include "server/history/secret_reader.h"
#include "server/record_writer.h"
#include "server/seal_file.h"

enum {
    PAUSE_MIN_MS = 500,
    PAUSE_MAX_MS = 10000,
    REMIND_MS = 600000, /* A lasting failure is logged this often. */
    /* Give up on missing entries if peers have sent none for this long. */
    HISTORY_WAIT_MS = 600000,
    FIRST_SERVER_ID = 1
};

enum phase { IDLE, STARTING, READING, SENDING, SAVING };

/* This process has delivered the entries in (`from`, `position`]. While a worker runs, it owns
 * `reader`, `batch` and `outcome`. */
struct audit_shipper {
    struct audit_shipper_options options;
    struct env_worker *worker;
    struct record_writer writer;
    enum phase phase;
    bool is_closed;
    struct beacon stop;

    bool has_position, has_cursor;
    uint64_t from, position;
    uint64_t saved; /* The saved cursor, or `from` if there is none. */
    uint64_t save_due_ms;

    struct seal_keys roots;
    struct audit_reader reader;
    struct audit_batch batch;
    size_t sent;     /* Bytes of the batch that were accepted. */
    uint64_t purges; /* past_host_purges() when the reader last began. */
    struct replica_read catching_up;
    struct past_job reading;
    struct env_job job;
    struct {
        enum err result;
        struct error error;
        size_t size;     /* Bytes sent. */
        uint64_t events; /* Events sent. */
        uint64_t floor;  /* After ERR_GONE: the oldest retained entry. */
        uint64_t base;   /* After ERR_GONE: the entry after which replay is possible. */
    } outcome;

    /* The oldest retained index and when it last changed, to detect that fetching old entries from
     * peers has stalled. */
    uint64_t floor, floor_ms;
    uint64_t behind_ms; /* Wall time of the oldest undelivered entry; 0: there is none. */
    struct error failure;
    uint64_t retry_ms, pause_ms, remind_ms;
    uint64_t events, errors, lost_entries, lost_last;
};

static const char *name_of(const struct audit_shipper *shipper)
{
    return shipper->options.sink->ops->name;
}

static bool is_shared(const struct audit_shipper *shipper)
{
    return shipper->options.sink->ops->is_shared;
}

/* -- Failures ---------------------------------------------------------------------------------- */

static void fail(struct audit_shipper *shipper, const struct error *error)
{
    uint64_t now_ms = env_now_ms(shipper->options.env);

    if (shipper->failure.code == ERR_OK || now_ms >= shipper->remind_ms) {
        trace(TRACE_WARNING, "audit",
            "%s: cannot deliver the events after entry %" PRIu64 ", will retry: %s",
            name_of(shipper), shipper->position, error->text);
        shipper->remind_ms = now_ms + REMIND_MS;
    }
    shipper->failure = *error;
    shipper->errors++;
    shipper->retry_ms =
        now_ms + backoff_next(shipper->options.env, &shipper->pause_ms, PAUSE_MIN_MS, PAUSE_MAX_MS);
}

static void clear_failure(struct audit_shipper *shipper)
{
    shipper->failure.code = ERR_OK;
    shipper->retry_ms = shipper->pause_ms = 0;
}

static void succeed(struct audit_shipper *shipper)
{
    if (shipper->failure.code != ERR_OK) {
        trace(TRACE_INFO, "audit", "%s: delivery has resumed after entry %" PRIu64,
            name_of(shipper), shipper->position);
    }
    clear_failure(shipper);
}

/* -- Batches ----------------------------------------------------------------------------------- */

static void drop_batch(struct audit_shipper *shipper)
{
    buffer_deinit(&shipper->batch.lines);
    buffer_init(&shipper->batch.lines, AUDIT_EVENT_OUTPUT_MAX);
    shipper->sent = 0;
}

static void finish_batch(struct audit_shipper *shipper)
{
    shipper->position = shipper->batch.last;
    drop_batch(shipper);
}

static void send_batch(struct env_job *job)
{
    struct audit_shipper *shipper = LIST_ITEM(job, struct audit_shipper, job);
    struct audit_sink *sink = shipper->options.sink;
    struct bytes lines = buffer_rest(&shipper->batch.lines, shipper->sent, SIZE_MAX), line;

    shipper->outcome.result = sink->ops->send(
        sink, lines, &shipper->stop, &shipper->outcome.size, &shipper->outcome.error);
    lines.size = shipper->outcome.result == ERR_OK ? shipper->outcome.size : 0;
    for (shipper->outcome.events = 0; text_next(&lines, '\n', &line);) {
        shipper->outcome.events++;
    }
}

static void on_batch_sent(struct env_job *job)
{
    struct audit_shipper *shipper = LIST_ITEM(job, struct audit_shipper, job);

    shipper->phase = IDLE;
    if (shipper->outcome.result != ERR_OK) {
        if (!shipper->is_closed) {
            fail(shipper, &shipper->outcome.error);
        }
        return;
    }
    succeed(shipper);
    shipper->events += shipper->outcome.events;
    shipper->sent += shipper->outcome.size;
    if (shipper->sent == shipper->batch.lines.size) {
        finish_batch(shipper);
    }
    /* Work off a backlog at once. A few new entries wait for the next tick, to share a batch. */
    if (!shipper->is_closed && (shipper->sent > 0 || store_committed(shipper->options.store) >
                                                         shipper->position + ARCHIVE_GROUP_MAX)) {
        audit_shipper_tick(shipper);
    }
}

static enum err read_batch(struct past_job *job, const struct past_log *log)
{
    struct audit_shipper *shipper = LIST_ITEM(job, struct audit_shipper, reading);
    struct archive_floor floor;
    struct secret_reader secrets;
    enum err err;

    secret_reader_init(&secrets, log, &shipper->roots);
    shipper->reader.keys = secret_reader_keys(&secrets);
    err = audit_reader_read(&shipper->reader, log, shipper->position, &shipper->batch);
    shipper->reader.keys = (struct secret_keys){0};
    secret_reader_deinit(&secrets);
    if (err != ERR_GONE) {
        return err;
    }
    TRY(log->ops->get_floor(log->archive, &floor));
    shipper->outcome.floor = floor.index;
    TRY(replay_find_base(log, &shipper->outcome.base));
    return ERR_GONE;
}

/* Whether missing entries may still arrive. After installing a Raft snapshot, a server fetches the
 * earlier entries from its peers. */
static bool expects_history(struct audit_shipper *shipper)
{
    uint64_t now_ms = env_now_ms(shipper->options.env);
    struct replica_status status;

    replica_status(shipper->options.replica, &status);
    if (shipper->outcome.floor != shipper->floor) {
        shipper->floor = shipper->outcome.floor;
        shipper->floor_ms = now_ms;
    }
    return (status.is_fetching_history || status.is_installing) &&
           now_ms - shipper->floor_ms < HISTORY_WAIT_MS;
}

/* Create a batch with one event, which reports the entries up to outcome.base as lost. */
static enum err report_gap(struct audit_shipper *shipper)
{
    uint64_t first = shipper->position + 1, last = shipper->outcome.base;
    uint64_t counted = shipper->lost_last >= first ? shipper->lost_last : first - 1;

    if (last > counted) {
        trace(TRACE_ERROR, "audit",
            "%s: the events of entries %" PRIu64 " to %" PRIu64
            " are lost: this server no longer has these entries",
            name_of(shipper), first, last);
        shipper->lost_entries += last - counted;
        shipper->lost_last = last;
    }
    shipper->batch.last = last;
    shipper->batch.time_ms = 0;
    return audit_event_write_gap(
        first, last, env_wall_ms(shipper->options.env), &shipper->batch.lines);
}

static void fail_reading(struct audit_shipper *shipper, enum err err)
{
    struct error error = {0};

    drop_batch(shipper);
    (void)error_set(&error, err, "cannot read the log: %s",
        err == ERR_GONE ? "waiting for older entries from other servers" : err_text(err));
    fail(shipper, &error);
}

static void on_batch_read(struct past_job *job, enum err result)
{
    struct audit_shipper *shipper = LIST_ITEM(job, struct audit_shipper, reading);
    bool is_backlog = shipper->batch.last > shipper->position + ARCHIVE_GROUP_MAX;

    shipper->phase = IDLE;
    if (shipper->is_closed) {
        return;
    }
    if (result == ERR_GONE && shipper->outcome.base > shipper->position &&
        !expects_history(shipper)) {
        drop_batch(shipper);
        result = report_gap(shipper);
    }
    if (result != ERR_OK) {
        fail_reading(shipper, result);
        return;
    }
    if (shipper->batch.time_ms != 0) {
        shipper->behind_ms = shipper->batch.time_ms;
    }
    if (shipper->batch.lines.size == 0) {
        succeed(shipper);
        finish_batch(shipper);
    }
    if (shipper->batch.lines.size > 0 || is_backlog) {
        audit_shipper_tick(shipper);
    }
}

static void submit(struct audit_shipper *shipper, enum phase phase, struct env_job job)
{
    shipper->phase = phase;
    shipper->job = job;
    env_worker_submit(shipper->worker, &shipper->job);
}

static void deliver(struct audit_shipper *shipper)
{
    enum err err;

    if (shipper->batch.lines.size > 0) {
        submit(shipper, SENDING, (struct env_job){.run = send_batch, .on_done = on_batch_sent});
    } else if (store_committed(shipper->options.store) > shipper->position) {
        shipper->reading =
            (struct past_job){.name = "audit-events", .run = read_batch, .on_done = on_batch_read};
        err = past_host_submit(shipper->options.past_read, &shipper->reading);
        if (err == ERR_OK) {
            shipper->phase = READING;
        } else {
            fail_reading(shipper, err);
        }
    }
}

/* -- The cursor -------------------------------------------------------------------------------- */

static void start_at(struct audit_shipper *shipper, uint64_t index)
{
    shipper->has_position = true;
    shipper->from = shipper->position = shipper->saved = index;
}

static void write_cursor_file(struct env_job *job)
{
    AUTO(buffer_deinit) struct buffer cursor = {.size_max = AUDIT_CURSOR_SIZE_MAX};
    struct audit_shipper *shipper = LIST_ITEM(job, struct audit_shipper, job);
    struct error error = {.code = ERR_NO_MEMORY, .text = "out of memory"};
    enum err err = audit_cursor_encode(shipper->position, &cursor);

    if (err == ERR_OK) {
        err = data_dir_write(shipper->options.env, shipper->options.dir, DATA_FILE_AUDIT_CURSOR,
            buffer_bytes(&cursor), &error);
    }
    if (err != ERR_OK) {
        trace(TRACE_WARNING, "audit", "cannot save the cursor: %s", error.text);
    }
    shipper->outcome.result = err;
}

static void on_cursor_written(struct env_job *job)
{
    struct audit_shipper *shipper = LIST_ITEM(job, struct audit_shipper, job);

    shipper->phase = IDLE;
    if (shipper->outcome.result == ERR_OK) {
        shipper->has_cursor = true;
        shipper->saved = shipper->position;
    }
}

static enum err read_cursor_file(struct audit_shipper *shipper, struct error *error)
{
    AUTO(buffer_deinit) struct buffer cursor = {.size_max = AUDIT_CURSOR_SIZE_MAX};
    const struct audit_shipper_options *options = &shipper->options;
    struct replica_status status;
    struct error cause = {0};
    uint64_t index;
    enum err err =
        data_dir_read(options->env, options->dir, DATA_FILE_AUDIT_CURSOR, &cursor, &cause);

    if (err != ERR_OK) {
        return err == ERR_NOT_FOUND ? ERR_OK : error_set(error, err, "%s", cause.text);
    }
    replica_status(options->replica, &status);
    if (audit_cursor_decode(buffer_bytes(&cursor), &index) != ERR_OK || index > status.last_index) {
        trace(TRACE_WARNING, "audit",
            "%s/audit-cursor is damaged or belongs to another log: starting at the first entry",
            options->dir);
        index = 0;
    }
    shipper->has_cursor = true;
    start_at(shipper, index);
    return ERR_OK;
}

/* Resume delivery at the cursor in the replicated state. Keep the current position instead if the
 * cursor lies within the range that this process has already delivered. */
static void follow_cursor(struct audit_shipper *shipper)
{
    const struct object *object =
        record_writer_find(&shipper->writer, AUDIT_CURSORS, name_of(shipper));
    uint64_t index;

    shipper->has_cursor =
        object != NULL && audit_cursor_decode(object_body(object), &index) == ERR_OK;
    if (!shipper->has_cursor) {
        return;
    }
    if (!shipper->has_position || index < shipper->from || index > shipper->position) {
        start_at(shipper, index);
        drop_batch(shipper);
        shipper->behind_ms = 0;
    }
    shipper->saved = index;
}

/* Whether the cursor needs saving at `index`. A replicated cursor may lag by one entry, because
 * saving it adds a log entry, which would otherwise trigger another save. */
static bool is_unsaved(const struct audit_shipper *shipper, uint64_t index)
{
    return !shipper->has_cursor || index > shipper->saved + (is_shared(shipper) ? 1 : 0);
}

static void save_cursor(struct audit_shipper *shipper)
{
    AUTO(buffer_deinit) struct buffer cursor = {.size_max = AUDIT_CURSOR_SIZE_MAX};
    uint64_t now_ms = env_now_ms(shipper->options.env);

    if (!is_unsaved(shipper, shipper->position) || now_ms < shipper->save_due_ms ||
        shipper->writer.is_busy) {
        return;
    }
    shipper->save_due_ms = now_ms + (shipper->has_cursor ? AUDIT_SHIPPER_SAVE_MS : PAUSE_MIN_MS);
    if (!is_shared(shipper)) {
        submit(shipper, SAVING,
            (struct env_job){.run = write_cursor_file, .on_done = on_cursor_written});
    } else if (audit_cursor_encode(shipper->position, &cursor) == ERR_OK) {
        record_writer_put(&shipper->writer, AUDIT_CURSORS, name_of(shipper), buffer_bytes(&cursor));
    }
}

/* -- Steps ------------------------------------------------------------------------------------- */

static void on_caught_up(struct replica_read *read, enum err result)
{
    struct audit_shipper *shipper = LIST_ITEM(read, struct audit_shipper, catching_up);

    shipper->phase = IDLE;
    if (result == ERR_OK && !shipper->is_closed) {
        start_at(shipper, store_committed(shipper->options.store));
    }
}

static void catch_up(struct audit_shipper *shipper)
{
    shipper->catching_up = (struct replica_read){.on_done = on_caught_up};
    if (replica_read(shipper->options.replica, &shipper->catching_up) == ERR_OK) {
        shipper->phase = STARTING;
    }
}

/* Drop the buffered events and the reader's state. They may contain purged data, and a follower
 * does not need them. */
static void reset_reader(struct audit_shipper *shipper)
{
    audit_reader_deinit(&shipper->reader);
    drop_batch(shipper);
    shipper->purges = past_host_purges(shipper->options.past_read);
}

static void update_lag(struct audit_shipper *shipper, bool is_behind)
{
    if (!is_behind) {
        shipper->behind_ms = 0;
    } else if (shipper->behind_ms == 0) {
        shipper->behind_ms = env_wall_ms(shipper->options.env);
    }
}

void audit_shipper_tick(struct audit_shipper *shipper)
{
    uint64_t committed = store_committed(shipper->options.store);
    struct replica_status status;

    CHECK(!shipper->is_closed);
    if (shipper->phase != IDLE) {
        return;
    }
    if (is_shared(shipper)) {
        follow_cursor(shipper);
    }
    if (!shipper->has_position) {
        catch_up(shipper);
        return;
    }
    replica_status(shipper->options.replica, &status);
    if (is_shared(shipper) && status.role != REPLICA_LEADER) {
        reset_reader(shipper);
        clear_failure(shipper);
        update_lag(shipper, is_unsaved(shipper, committed));
        return;
    }
    if (shipper->purges != past_host_purges(shipper->options.past_read)) {
        reset_reader(shipper);
    }
    update_lag(shipper, committed > shipper->position);
    save_cursor(shipper);
    if (shipper->phase == IDLE && env_now_ms(shipper->options.env) >= shipper->retry_ms) {
        deliver(shipper);
    }
}

struct audit_shipper_stat audit_shipper_stat(const struct audit_shipper *shipper)
{
    uint64_t now_ms = env_wall_ms(shipper->options.env), behind_ms = shipper->behind_ms;

    return (struct audit_shipper_stat){.index = shipper->position,
        .saved = shipper->saved,
        .lag_ms = behind_ms != 0 && behind_ms < now_ms ? now_ms - behind_ms : 0,
        .events = shipper->events,
        .errors = shipper->errors,
        .lost_entries = shipper->lost_entries,
        .failure = shipper->failure.code != ERR_OK ? &shipper->failure : NULL};
}

/* -- Lifecycle --------------------------------------------------------------------------------- */

/* Without a cursor, delivery starts with the next entry. */
static enum err find_start(struct audit_shipper *shipper, struct error *error)
{
    struct replica_status status;
    enum err err = ERR_OK;

    if (is_shared(shipper)) {
        follow_cursor(shipper);
    } else {
        err = read_cursor_file(shipper, error);
    }
    replica_status(shipper->options.replica, &status);
    if (err != ERR_OK || shipper->has_position ||
        (status.applied_index == 0 && status.id != FIRST_SERVER_ID)) {
        return err;
    }
    start_at(shipper, status.applied_index);
    if (!is_shared(shipper)) { /* Save now, or a crash could skip the first events. */
        write_cursor_file(&shipper->job);
        on_cursor_written(&shipper->job);
    }
    return ERR_OK;
}

static enum err start(
    struct audit_shipper *shipper, const struct audit_shipper_options *options, struct error *error)
{
    TRY(record_writer_init(&shipper->writer, options->env, options->replica, options->machine));
    TRY(env_worker_create(options->env, "audit", &shipper->worker));
    return find_start(shipper, error);
}

enum err audit_shipper_create(const struct audit_shipper_options *options,
    struct audit_shipper **out_shipper, struct error *error)
{
    struct audit_shipper *shipper = calloc(1, sizeof *shipper);
    enum err err;

    if (shipper == NULL) {
        return ERR_NO_MEMORY;
    }
    shipper->options = *options;
    shipper->reader.policy = options->policy;
    reset_reader(shipper);
    /* The server reports a missing key elsewhere. Events then have masks in place of arguments. */
    (void)!seal_file_load(options->env, options->dir, &shipper->roots, &(struct error){0});
    err = start(shipper, options, error);
    if (err != ERR_OK) {
        audit_shipper_destroy(&shipper);
        return err;
    }
    *out_shipper = shipper;
    return ERR_OK;
}

void audit_shipper_close(struct audit_shipper *shipper)
{
    shipper->is_closed = true;
    beacon_show(&shipper->stop, 1);
}

void audit_shipper_destroy(struct audit_shipper **pointer)
{
    struct audit_shipper *shipper = *pointer;

    *pointer = NULL;
    if (shipper == NULL) {
        return;
    }
    audit_shipper_close(shipper);
    env_worker_destroy(&shipper->worker);
    CHECK(shipper->phase == IDLE);
    if (!is_shared(shipper) && shipper->has_position && is_unsaved(shipper, shipper->position)) {
        write_cursor_file(&shipper->job);
    }
    record_writer_deinit(&shipper->writer);
    audit_reader_deinit(&shipper->reader);
    seal_keys_deinit(&shipper->roots);
    buffer_deinit(&shipper->batch.lines);
    free(shipper);
}
